import { connect } from 'skein/tasks';
import { db } from '../../db.js';

const skein = connect();

export async function POST(request) {
  const { id, kind, user, requestedAt, dueAt } = await request.json();
  const options = {
    remind: { delay: dueAt === undefined ? '5s' : new Date(dueAt) },
    reindex: { delay: '5s', debounce: user },
    sync: { mutex: `user-${user}` },
    contact: { mutex: `user-${user}` },
  }[kind];
  const run = await skein.trigger(kind, { id, user }, { ...options, key: id });
  await db.job.create({ data: { id, kind, user, runId: run.id, requestedAt } });
  return new Response(run.id);
}

export async function GET() {
  return Response.json({
    jobs: await db.job.findMany(),
    calls: await db.call.findMany({ orderBy: { startedAt: 'asc' } }),
  });
}

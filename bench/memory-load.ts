/** The runs of the memory benchmark, which it submits over HTTP and follows to their end. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import type { AcceptedJson } from '../src/http/views/runs.ts';
import type { TestNode } from '../test/e2e/support/test-node.ts';
import { spec } from './specs.ts';

const RUNS_AT_ONCE = 64;
const ANSWER_MS = 120_000;
/** Of every this many runs, one is a command, one fails and one is cancelled. The rest succeed. */
const MIX = 50;
const SOURCE = 'export const echo = ({ params }) => params;';
const bundle = hash('sha256', SOURCE);
const FUNCTION = spec(1, { type: 'bundle', bundle, export: 'echo', sourceName: 'echo.ts' }, 0, {
  [bundle]: SOURCE,
});

/** Completes the runs numbered `from` up to `to`, and sends them to the nodes in turn. */
export async function completeRuns(
  nodes: readonly TestNode[],
  from: number,
  to: number,
): Promise<void> {
  let next = from;
  const lane = async (): Promise<void> => {
    for (let index = next++; index < to; index = next++)
      await complete(nodes[index % nodes.length]!, index);
  };
  await Promise.all(Array.from({ length: RUNS_AT_ONCE }, lane));
}

async function complete(node: TestNode, index: number): Promise<void> {
  const ask = async (method: string, path: string, body?: unknown): Promise<unknown> => {
    const headers = method === 'POST' ? { 'idempotency-key': `run-${index}` } : {};
    const answer = await node.ask(method, `/api/v1/runs${path}`, body, headers, ANSWER_MS);
    assert.ok(answer.status < 300, `${method} ${path}: ${JSON.stringify(answer.body)}`);
    return answer.body;
  };
  const { body, phase } = submissionOf(index);
  const { runId } = (await ask('POST', '', body)) as AcceptedJson;
  if (phase === 'cancelled') await ask('POST', `/${runId}:cancel`, {});
  const events = String(await ask('GET', `/${runId}/events?final=summary`));
  assert.match(events, new RegExp(`event: final\n.*"phase":"${phase}"`, 's'));
  if (phase === 'failed') await ask('GET', `/${runId}/modules/work/log`);
}

function submissionOf(index: number): { readonly body: unknown; readonly phase: string } {
  const command = (run: string): unknown => ({
    pipeline: `name: job-${index}\nmodules:\n  work:\n    run: echo ${index}; ${run}\n`,
  });
  switch (index % MIX) {
    case 0:
      // This log is longer than the tail in the result, so it is stored as a blob.
      return { body: command('seq 1000'), phase: 'succeeded' };
    case 1:
      return { body: command('exit 1'), phase: 'failed' };
    case 2:
      return { body: command('sleep 600'), phase: 'cancelled' };
    default:
      return { body: { spec: { ...FUNCTION, params: { index } } }, phase: 'succeeded' };
  }
}

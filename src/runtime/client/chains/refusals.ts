/** Words the refusal of a rerun or a resume, with the command that continues the chain. */
import { refuse } from '../../../core/cell/spec/reply.ts';
import type { Reply } from '../../../core/cell/spec/types.ts';
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { moduleTitle } from '../../../core/cell/state/item-names.ts';
import { isSkippedOffline } from '../../../core/cell/state/lists/node-lists.ts';
import { countOf, type ModuleRecord, type RunRecord } from '../../../core/cell/state/state.ts';
import { newestFirst, othersOf, type Member } from './chain.ts';
import type { Obstacle } from './obstacles.ts';

/** How a user continues a run. */
export type Continuation = 'rerun' | 'resume';

export function hasFailures(run: RunRecord): boolean {
  return (
    run.phase !== 'succeeded' || countOf(run, 'failed') > 0 || run.modules.some(isSkippedOffline)
  );
}

/** @param base The run that the user named. */
export function refusalOf(obstacle: Obstacle, base: Member, how: Continuation): Reply {
  const id = base.shortId;
  const command = ({ shortId }: Member): string =>
    how === 'rerun'
      ? `\`skein runs rerun ${shortId} --failed\``
      : `\`skein run FILE --resume ${shortId}\``;
  const repeat = (success?: ModuleRecord): string =>
    how === 'rerun'
      ? `\`skein runs rerun ${id} --module ${success ? `'${moduleName(success)}'` : 'MODULE'}\``
      : `\`skein run FILE --resume ${id} --rerun ${success ? specOf(success).name : 'MODULE'}\``;
  if (obstacle.type === 'partition')
    return refuse(
      'RUN_OUTDATED',
      `run ${id} may have been rerun on the other side of a partition; run ${command(base)} there, or here once \`skein status\` shows no partition, or accept a repeat with ${repeat()}`,
    );
  const { member } = obstacle;
  if (obstacle.type === 'live')
    return refuse(
      'RUN_LIVE',
      `run ${member.shortId} is still doing the work of run ${id}; if it fails, run ${command(member)}`,
    );
  if (obstacle.type === 'dropped')
    return refuse(
      'RUN_OUTDATED',
      `${moduleTitle(obstacle.success)} has succeeded in run ${member.shortId}, but run ${id} does not have that result; continue with ${command(member)}, or repeat it with ${repeat(obstacle.success)}`,
    );
  const success = obstacle.type === 'executed' ? obstacle.success : undefined;
  const cause = success
    ? `${moduleTitle(success)} has already succeeded in run ${member.shortId}, so continuing from run ${id} could repeat it`
    : `run ${member.shortId} has been removed, so continuing from run ${id} could repeat its side effects`;
  const newest = othersOf(base).find(({ run }) => run !== undefined);
  if (newest === undefined || newestFirst(base, newest) < 0)
    return refuse('RUN_OUTDATED', `${cause}; to accept that, run ${repeat(success)}`);
  if (how === 'rerun' && !hasFailures(newest.run!))
    return refuse(
      'RUN_SUCCEEDED',
      `run ${id} has no failed modules left, because run ${newest.shortId} has succeeded since`,
    );
  return refuse('RUN_OUTDATED', `${cause}; continue from the newest run with ${command(newest)}`);
}

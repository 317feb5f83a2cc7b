/** Words the refusal of a rerun or a resume, with the command that continues the chain. */
import { refuse } from '../../../core/cell/spec/reply.ts';
import type { Reply, RunSpec } from '../../../core/cell/spec/types.ts';
import { moduleTitle } from '../../../core/cell/state/names/item-names.ts';
import { shellQuote, singleQuote } from '../../../core/text/shell-quote.ts';
import { repeatedIn, type Advice, type Continuation, type RefusedRequest } from './advice.ts';
import type { Member } from './chain.ts';
import type { Obstacle } from './obstacles.ts';

/** A command names at most this many modules. */
const NAMES_SHOWN_MAX = 10;

export function refusalOf(
  obstacle: Obstacle,
  { how, base, spec }: RefusedRequest,
  { next, repeats }: Advice,
): Reply {
  const id = base.shortId;
  const reused = how === 'resume' ? reusedIn(spec) : [];
  const named: readonly string[] = how === 'resume' ? repeatedIn(spec) : [];
  // An advised resume keeps the user's `--rerun` and `--reuse`. No module may be in both options.
  const overrides = (rerun = named, reuse: readonly string[] = []): string => {
    const repeated = new Set(rerun);
    const kept = new Set([...reused, ...reuse].filter((name) => !repeated.has(name)));
    return options('--rerun', rerun) + options('--reuse', [...kept]);
  };
  if (obstacle.type === 'live')
    return refuse(
      'RUN_LIVE',
      `run ${obstacle.member.shortId} is still doing the work of run ${id}; if it fails, run ${command(how, obstacle.member, overrides())}`,
    );
  if (next?.type === 'done')
    return refuse(
      'RUN_SUCCEEDED',
      `run ${id} has no failed modules left, because run ${next.member.shortId} has succeeded since`,
    );
  const module = repeats[0] === undefined ? 'MODULE' : singleQuote(repeats[0]);
  const repeat =
    how === 'rerun'
      ? `\`skein runs rerun ${id} --module ${module}\``
      : command(how, base, overrides(repeats));
  if (obstacle.type === 'partition')
    return refuse(
      'RUN_OUTDATED',
      `run ${id} may have been rerun on the other side of a partition; run ${command(how, base, overrides())} there, or here once \`skein status\` shows no partition, or accept a repeat with ${repeat}`,
    );
  const cause = causeOf(obstacle, id);
  if (next === undefined)
    return refuse(
      'RUN_OUTDATED',
      `${cause}; no run has all the results, so to accept a repeat, run ${repeat}`,
    );
  const more = next.type === 'resume' ? overrides(next.rerun, next.reuse) : '';
  const alternative =
    obstacle.type === 'dropped' || obstacle.type === 'unkept'
      ? `, or repeat it with ${repeat}`
      : '';
  return refuse(
    'RUN_OUTDATED',
    `${cause}; continue with ${command(next.type, next.member, more)}${alternative}`,
  );
}

/** Returns the modules whose results a resume keeps because the user named them in `--reuse`. */
function reusedIn({ resumes, modules }: RunSpec): string[] {
  return (resumes?.modules ?? []).flatMap(({ module, forced }) =>
    forced ? (modules[module]?.name ?? []) : [],
  );
}

/** @param id The short ID of the run that the user named. */
function causeOf(obstacle: Exclude<Obstacle, { type: 'live' | 'partition' }>, id: string): string {
  const other = obstacle.member.shortId;
  if (obstacle.type === 'removed')
    return `run ${other} has been removed, so continuing from run ${id} could repeat its side effects`;
  const title = moduleTitle(obstacle.success);
  return {
    dropped: `${title} has succeeded in run ${other}, but run ${id} does not have that result`,
    executed: `${title} has already succeeded in run ${other}, so continuing from run ${id} could repeat it`,
    unkept: `${title} has succeeded in run ${id}, and could run again because it or a dependency is not reused`,
  }[obstacle.type];
}

function command(how: Continuation, { shortId }: Member, more = ''): string {
  return how === 'rerun'
    ? `\`skein runs rerun ${shortId} --failed\``
    : `\`skein run FILE --resume ${shortId}${more}\``;
}

function options(option: string, modules: readonly string[]): string {
  const shown = modules.slice(0, NAMES_SHOWN_MAX).map((name) => ` ${option} ${shellQuote(name)}`);
  return shown.join('') + (modules.length > shown.length ? ` ${option} …` : '');
}

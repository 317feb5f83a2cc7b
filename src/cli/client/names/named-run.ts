/**
 * Lets the name of a pipeline or trigger stand for one of its runs. The command line resolves the
 * name from the list of runs, so this works with nodes of every version.
 */
import { formatCount } from '../../../core/text/count.ts';
import { firstLines } from '../../../core/text/list.ts';
import { runTitle } from '../../../core/text/run-title.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { PAGE_LIMIT_MAX } from '../../../http/limits.ts';
import type { RunSummaryJson } from '../../../http/views/runs.ts';
import { parseDay, type Day } from '../../days.ts';
import { line, type CliIo } from '../../io.ts';
import { localTime, oneLine, timeOf } from '../../output/format.ts';
import type { Client } from '../../../client/client.ts';

/**
 * Which run a name stands for. Only a command that changes nothing may take the `newest`. The other
 * rules require that exactly one run fits.
 */
export type NameRule = 'newest' | 'only' | 'unfinished' | 'kept';

interface Lookup {
  readonly io: CliIo;
  readonly client: Client;
  readonly flags: { readonly requestKey?: string | undefined };
}

/** `NAME` or `NAME@DAY`. */
interface Reference {
  readonly text: string;
  readonly name: string;
  readonly day?: Day;
}

/** A name that is shorter than a short ID, such as `ci`, often begins an unrelated run's ID. */
const SHORT_ID_LENGTH_MIN = 4;
const RUNS_SHOWN_MAX = 5;
/** For this long after a run was cancelled, a repeated command must not reach the next run. */
const REPEAT_WINDOW_MS = 10 * 60_000;
const HTTP_FORBIDDEN = 403;

const candidates: Record<NameRule, { noun: string; fits: (run: RunSummaryJson) => boolean }> = {
  newest: { noun: 'run', fits: () => true },
  only: { noun: 'run', fits: () => true },
  unfinished: { noun: 'unfinished run', fits: ({ finishedAt }) => finishedAt === null },
  kept: { noun: 'kept run', fits: ({ kept }) => kept !== undefined },
};

/**
 * Calls `work` with the text that the user typed, so that IDs take precedence. If no run has that
 * ID, calls it again with the ID of the run that the text names.
 * @param work Must have no effect before it has found its run.
 * @throws SkeinError RUN_NOT_FOUND
 */
export async function withNamedRun<T>(
  lookup: Lookup,
  text: string,
  rule: NameRule,
  work: (run: string) => T | Promise<T>,
): Promise<T> {
  if (text !== '' && text.length < SHORT_ID_LENGTH_MIN) await checkPrefix(lookup, text, rule);
  try {
    return await work(text);
  } catch (error) {
    if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
    const run = await findByName(lookup, text, rule);
    if (run === undefined) throw error;
    return work(run.runId);
  }
}

/** Warns if a name also begins the ID of one run, and refuses to change that run. */
async function checkPrefix({ io, client }: Lookup, text: string, rule: NameRule): Promise<void> {
  const runs = await listRuns(client, rule).catch((error: unknown) => {
    // A command that only reads reports its own errors.
    if (rule === 'newest' && isSkeinError(error)) return [];
    throw error;
  });
  const named = runs.find((run) => hasName(run, text));
  const [prefixed, another] = runs.filter(({ shortId }) => shortId.startsWith(text.toLowerCase()));
  if (named === undefined || prefixed === undefined || another !== undefined) return;
  if (rule !== 'newest')
    throw needsId(`${text} is both a name and the start of a run ID`, [named, prefixed]);
  line(
    io.stderr,
    `warning: using run ${describe(prefixed)}, whose ID begins with ${text}. The newest run named ${text} is ${named.shortId}.`,
  );
}

/** Says which run it has chosen. Returns undefined if no run has the name. */
async function findByName(
  lookup: Lookup,
  text: string,
  rule: NameRule,
): Promise<RunSummaryJson | undefined> {
  const { io, client } = lookup;
  const reference = parseReference(text, io.now());
  const { name, day } = reference;
  const all = await listRuns(client, rule, (run) => rule === 'newest' && matches(run, reference));
  const runs = all.filter((run) => matches(run, reference));
  if (runs.length === 0) {
    const others = all.filter((run) => hasName(run, name));
    if (others.length === 0) return undefined;
    throw noRunOnDay(reference, others);
  }
  const run = rule === 'newest' ? runs[0]! : onlyRun(lookup, oneLine(text), rule, runs);
  const isOneOfMany = rule === 'newest' && runs.length > 1;
  const which = isOneOfMany ? 'newest run' : `only ${candidates[rule].noun}`;
  // The search for the newest run stops early, so it cannot tell that there is no other.
  const why = rule === 'newest' && !isOneOfMany ? '' : `, the ${which} of ${oneLine(text)}`;
  line(io.stderr, `Using run ${describe(run)}${why}.`);
  const success = runs.find(({ phase }) => phase === 'succeeded');
  if (rule === 'newest' && success !== undefined && success !== run)
    line(io.stderr, `For the last successful run, repeat the command with ${describe(success)}.`);
  if (isOneOfMany && day === undefined)
    line(
      io.stderr,
      `For another day, write ${oneLine(shellQuote(`${text}@yesterday`))} or a date.`,
    );
  return run;
}

/** Returns the run that a command may change, and refuses to choose between several. */
function onlyRun(
  { io, flags }: Lookup,
  name: string,
  rule: NameRule,
  runs: readonly RunSummaryJson[],
): RunSummaryJson {
  const { noun, fits } = candidates[rule];
  const fitting = runs.filter(fits);
  const [run] = fitting;
  if (run === undefined) throw listingError(`${name} has no ${noun}. Its runs are`, runs, '');
  if (fitting.length > 1)
    throw needsId(`${name} has ${formatCount(fitting.length, noun)}`, fitting);
  if (flags.requestKey !== undefined)
    throw needsId(`${name} may mean another run when the request key is used again`, fitting);
  const justCancelled = runs.filter(
    ({ phase, finishedAt }) =>
      phase === 'cancelled' && io.now() - timeOf(finishedAt) < REPEAT_WINDOW_MS,
  );
  if (rule === 'unfinished' && justCancelled.length > 0)
    throw needsId(`${name} may also mean a run that was just cancelled`, [run, ...justCancelled]);
  return run;
}

function parseReference(text: string, now: number): Reference {
  const at = text.lastIndexOf('@');
  if (at === -1) return { text, name: text };
  const day = parseDay(text.slice(at + 1))?.(now);
  return { text, name: text.slice(0, at), ...(day && { day }) };
}

function hasName(run: RunSummaryJson, name: string): boolean {
  return run.name === name || run.trigger?.name === name;
}

function matches(run: RunSummaryJson, { text, name, day }: Reference): boolean {
  // A pipeline's own name may contain an @.
  if (hasName(run, text)) return true;
  const time = timeOf(scheduledTime(run) ?? run.submittedAt);
  const isOnDay = day !== undefined && day.start <= time && time <= day.end;
  return isOnDay && hasName(run, name);
}

/** A late, backfilled or repeated run keeps the time for which it was scheduled. */
function scheduledTime({ trigger }: RunSummaryJson): string | null {
  return trigger?.kind === 'schedule' ? trigger.time : null;
}

/**
 * Lists the retained runs, newest first. A token that may not list them gets none.
 * @param isEnough Ends the list with the page that has such a run.
 */
async function listRuns(
  client: Client,
  rule: NameRule,
  isEnough: (run: RunSummaryJson) => boolean = () => false,
): Promise<RunSummaryJson[]> {
  // A node that lags behind could lack the run that makes a name ambiguous.
  const consistency = rule === 'newest' ? undefined : 'strong';
  const runs: RunSummaryJson[] = [];
  try {
    for (let cursor: string | undefined; ;) {
      const query = { limit: PAGE_LIMIT_MAX, cursor, consistency } as const;
      const page = await client.call('GET /api/v1/runs', { query });
      runs.push(...page.runs);
      if (page.nextCursor === null || page.runs.some(isEnough)) break;
      cursor = page.nextCursor;
    }
  } catch (error) {
    if (isSkeinError(error) && error.data['status'] === HTTP_FORBIDDEN) return [];
    throw error;
  }
  // After a merge, the order of the list is not that of submission.
  return runs.sort((a, b) => timeOf(b.submittedAt) - timeOf(a.submittedAt));
}

function describe(run: RunSummaryJson): string {
  const { shortId, phase, submittedAt } = run;
  const scheduled = scheduledTime(run);
  const when =
    scheduled === null
      ? `submitted ${localTime(submittedAt)}`
      : `scheduled for ${localTime(scheduled)}`;
  return `${shortId} (${oneLine(runTitle(run))}, ${phase}, ${when})`;
}

function noRunOnDay({ text, name, day }: Reference, runs: readonly RunSummaryJson[]): SkeinError {
  const problem =
    day === undefined
      ? 'the day must be today, yesterday or a date such as 2026-03-01'
      : 'no retained run was scheduled or submitted on that day';
  return listingError(
    oneLine(`${text}: ${problem}. The runs of ${name} are`),
    runs,
    `Use one of these IDs, or search all runs with \`skein runs history --find ${oneLine(shellQuote(name))}\`.`,
  );
}

function needsId(problem: string, runs: readonly RunSummaryJson[]): SkeinError {
  const hint = `Nothing was changed. Repeat the command with the ID of the run that you mean, such as ${runs[0]!.shortId}.`;
  return listingError(problem, runs, hint);
}

function listingError(heading: string, runs: readonly RunSummaryJson[], hint: string): SkeinError {
  const lines = firstLines(runs.map(describe), RUNS_SHOWN_MAX, { indent: '  ' });
  return new SkeinError('RUN_NOT_FOUND', [`${heading}:`, ...lines].join('\n'), { hint });
}

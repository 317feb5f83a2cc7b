/**
 * `skein logs --grep`. The command line reads the logs and matches them itself, so a costly pattern
 * cannot slow a node down.
 */
import { SUMMARY_TAILS_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { formatCount } from '../../../core/text/count.ts';
import { isSkeinError } from '../../../errors.ts';
import { PAGE_LIMIT_MAX } from '../../../http/limits.ts';
import type { RunJson, RunSummaryJson } from '../../../http/views/runs.ts';
import type { Client } from '../../../client/client.ts';
import { LogReader, logsOf } from '../../client/following/run-logs.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { GREP_MATCHES_DEFAULT } from '../../limits.ts';
import { oneLine, titleOf } from '../../output/format.ts';
import { printData } from '../../output/output.ts';
import type { Find } from './line-matcher.ts';
import { ModuleSearch, type Match } from './search-module.ts';
import { hasStoredStdout } from './stored-stdout.ts';
import { availableRun } from '../../client/available.ts';
import type { LogsFlags } from './flags.ts';

const grepCodes = { match: 0, noMatch: 1, error: 2 } as const;
/** The most gaps that are described. The rest are counted. */
const GAPS_SHOWN_MAX = 20;
/** An estimate of what a short log's timestamps add to its size in the run's record. */
const INDEX_LENGTH = 32;

export interface SearchInit {
  readonly io: CliIo;
  readonly client: Client;
  readonly find: Find;
  readonly flags: LogsFlags;
  readonly signal: AbortSignal;
}

export class LogSearch {
  readonly #init: SearchInit;
  readonly #limit: number;
  /** The number of matching lines. It exceeds the limit if some were not printed. */
  #matches = 0;
  #gaps = 0;
  #showsRuns = false;
  /** The runs whose standard output is not in their logs. */
  readonly #redirected: string[] = [];

  constructor(init: SearchInit) {
    this.#init = init;
    this.#limit = init.flags.limit ?? GREP_MATCHES_DEFAULT;
  }

  /** Searches the runs that were submitted since a time, newest first. */
  async searchRuns(since: number, name: string | undefined): Promise<void> {
    const { io, client, signal } = this.#init;
    this.#showsRuns = true;
    const runs = await this.#listRuns(since, name);
    if (runs.length === 0) line(io.stderr, 'No runs match, so no logs were searched.');
    for (const { runId, shortId } of runs) {
      if (this.#isOver) return;
      try {
        await this.searchRun(await availableRun(client, runId, { signal }));
      } catch (error) {
        if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
        this.#reportGap(shortId, 'the run was deleted during the search');
      }
    }
  }

  /**
   * Searches the logs of a run, in the order in which its modules started.
   * @param only Selects the modules. The default is all.
   */
  async searchRun(run: RunJson, only?: ReadonlySet<string>): Promise<void> {
    const { client, find, flags, signal } = this.#init;
    const { attempt, service } = flags;
    const reading = {
      follow: false,
      attempt,
      service,
      withServices: service === undefined,
      signal,
    };
    const reader = new LogReader(client, run.runId, reading);
    const logs = logsOf(run).filter(({ module }) => only?.has(module) ?? true);
    const titles = new Map(run.moduleList.map((module) => [module.name, titleOf(module)]));
    if (hasStoredStdout(run)) this.#redirected.push(run.shortId);
    const dropped = possiblyDroppedLogs(run).filter((name) => only?.has(name) ?? true).length;
    if (dropped > 0)
      this.#reportGap(
        run.shortId,
        `the run printed more short logs than are kept, so those of up to ${dropped} modules may be missing`,
      );
    const report = (search: ModuleSearch): void => {
      const { matches, gaps } = search.finish();
      const title = oneLine(titles.get(search.module) ?? search.module);
      for (const match of matches) this.#print(run, search.module, title, match);
      for (const gap of gaps) this.#reportGap(`${run.shortId} ${title}`, gap);
    };
    let search: ModuleSearch | undefined;
    for await (const item of reader.inTurn(logs)) {
      if (search?.module !== item.module) {
        if (search !== undefined) report(search);
        search = new ModuleSearch(item.module, find, this.#limit + 1 - this.#matches);
      }
      if (!search.isFull) search.take(item);
      if (search.isFull) break;
    }
    if (search !== undefined) report(search);
  }

  /** Says what was left out, and returns the exit code that grep would. */
  finish(): ExitCode {
    const { io, signal } = this.#init;
    if (signal.aborted) return exitCodes.interrupted;
    if (this.#matches > this.#limit)
      line(
        io.stderr,
        `The search stopped at its limit of ${this.#limit}; use --limit to show more lines.`,
      );
    if (this.#redirected.length > 0)
      line(
        io.stderr,
        `The standard output of ${formatCount(this.#redirected.length, 'exec run')} was stored as a file, so it was not searched. To get ${this.#redirected.length === 1 ? 'it' : 'the newest'}: skein runs download ${this.#redirected[0]!}`,
      );
    if (this.#gaps > GAPS_SHOWN_MAX)
      line(io.stderr, `not searched: ${this.#gaps - GAPS_SHOWN_MAX} more logs`);
    if (this.#gaps === 0) return this.#matches > 0 ? grepCodes.match : grepCodes.noMatch;
    line(io.stderr, 'Some logs could not be searched, so matches may be missing.');
    return grepCodes.error;
  }

  get #isOver(): boolean {
    return this.#matches > this.#limit || this.#init.signal.aborted;
  }

  async #listRuns(since: number, name: string | undefined): Promise<RunSummaryJson[]> {
    const { client, signal } = this.#init;
    const runs: RunSummaryJson[] = [];
    for (let cursor: string | undefined; ;) {
      const query = { limit: PAGE_LIMIT_MAX, since: new Date(since).toISOString(), name, cursor };
      const page = await client.call('GET /api/v1/runs', { query, signal });
      runs.push(...page.runs);
      if (page.nextCursor === null) return runs;
      cursor = page.nextCursor;
    }
  }

  #print({ runId, shortId }: RunJson, module: string, title: string, match: Match): void {
    if (++this.#matches > this.#limit) return;
    const { io, flags } = this.#init;
    if (flags.output === 'jsonl') return printData(io, 'jsonl', { runId, module, ...match });
    const source = [
      this.#showsRuns ? `${shortId} ` : '',
      title,
      match.service === undefined ? '' : ` (service ${match.service})`,
      match.attempt > 1 ? ` (attempt ${match.attempt})` : '',
    ];
    line(io.stdout, `${source.join('')} | ${match.text}`);
  }

  #reportGap(where: string, why: string): void {
    if (++this.#gaps <= GAPS_SHOWN_MAX)
      line(this.#init.io.stderr, `not searched: ${where}: ${oneLine(why)}`);
  }
}

/**
 * Returns the modules that ran but have no log, if the run's short logs are near their budget. A
 * stored run may have lost the excess, and its record does not tell a dropped log from an empty one.
 */
function possiblyDroppedLogs({ moduleList, logsComplete }: RunJson): string[] {
  if (logsComplete === true) return [];
  const kept = moduleList.reduce(
    (sum, { tail }) => (tail === '' ? sum : sum + INDEX_LENGTH + tail.length),
    0,
  );
  if (kept < SUMMARY_TAILS_LENGTH_MAX / 2) return [];
  return moduleList
    .filter(
      ({ items, phase }) => items === null && ['succeeded', 'failed', 'cached'].includes(phase),
    )
    .filter(({ tail, tailOmitted, log }) => tail === '' && tailOmitted !== true && log === null)
    .map(({ name }) => name);
}

/** Applies a write to several runs in one request. A run that refuses it does not stop the others. */
import type { Client } from '../../../client/client.ts';
import { newRequestKey } from '../../../client/request-key.ts';
import { isWholeRunId } from '../../../core/cell/spec/run-id.ts';
import { isSkeinError, SkeinError, type ErrorCode } from '../../../errors.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import { withNamedRun, type NameRule } from '../../client/names/named-run.ts';
import { repeatAdvice } from '../../client/writes/write.ts';
import { exitCodeOf, exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { availableRun } from '../../client/available.ts';
import { concernsOneRun } from '../../../api/run-refusals.ts';
import { isNotUnderstood } from '../../../client/old-node.ts';
import { RUNS_NAMED_MAX } from '../../../http/limits.ts';

interface Session {
  readonly io: CliIo;
  readonly client: Client;
  readonly flags: { readonly requestKey?: string | undefined };
}

export type FoundRun = Pick<RunJson, 'runId' | 'submittedAt' | 'failureId'>;

/** The options of one run's write. A key identifies one write, so each run has its own. */
export interface RunWrite {
  readonly run: string;
  readonly requestKey?: string;
  readonly advice?: string;
}

interface ManyWrite {
  readonly runs: string[];
  readonly requestKey: string;
  readonly advice: string;
  readonly writeMs: number;
}

interface Outcome<Result> {
  readonly runs: readonly Result[];
  readonly skipped: number;
  readonly refusals: readonly Readonly<Record<'run' | 'code' | 'message', string>>[];
}

/** The node waits with a large repair until earlier reruns have finished. */
const WRITE_MS_MAX = 24 * 3_600_000;

export class SeveralRuns {
  readonly #session: Session;
  readonly #key: string;
  readonly #skipsRemoved: boolean;
  #exitCode: ExitCode = exitCodes.ok;
  #removed = 0;

  /** @param skipsRemoved Makes it no error if a run that is given by its whole ID is gone. */
  constructor(session: Session, { skipsRemoved = false } = {}) {
    this.#session = session;
    this.#skipsRemoved = skipsRemoved;
    this.#key = session.flags.requestKey ?? newRequestKey(session.io.now());
  }

  /** The exit code for the first run that was not found or refused its write. */
  get exitCode(): ExitCode {
    return this.#exitCode;
  }

  /** The number of runs that were skipped because they are gone. */
  get removed(): number {
    return this.#removed;
  }

  /**
   * Finds each run once. This comes before any write, after which `latest` or a name could stand
   * for another run.
   */
  async find(names: readonly string[], rule: NameRule): Promise<FoundRun[]> {
    const { client } = this.#session;
    const found = new Map<string, FoundRun>();
    for (const name of names)
      await this.#attempt(name, async () => {
        // The search for a name lists all runs, which is too slow for thousands of removed ones.
        const { runId, submittedAt, failureId } = await (this.#mayBeRemoved(name)
          ? availableRun(client, name)
          : withNamedRun(this.#session, name, rule, (run) => availableRun(client, run)));
        found.set(runId, { runId, submittedAt, ...(failureId !== undefined && { failureId }) });
      });
    return [...found.values()];
  }

  /**
   * Sends the runs to the node, and returns the results of those that did not refuse.
   * @param one Acts on one run, for a node of 0.7.0. It returns undefined if it skips the run.
   */
  async apply<Result>(
    found: readonly FoundRun[],
    many: (write: ManyWrite) => Promise<Outcome<Result>>,
    one: (write: RunWrite) => Promise<Result | undefined>,
  ): Promise<{ readonly results: Result[]; readonly skipped: number }> {
    const [requestKey, advice] = [this.#key, repeatAdvice(this.#key)];
    const results: Result[] = [];
    let skipped = 0;
    for (let at = 0; at < found.length; at += RUNS_NAMED_MAX) {
      const runs = found.slice(at, at + RUNS_NAMED_MAX).map(({ runId }) => runId);
      try {
        const outcome = await many({ runs, requestKey, advice, writeMs: WRITE_MS_MAX });
        results.push(...outcome.runs);
        skipped += outcome.skipped;
        for (const { run, code, message } of outcome.refusals)
          this.#report(run, new SkeinError(code as ErrorCode, message));
      } catch (error) {
        if (!isNotUnderstood(error)) throw error;
        for (const run of runs)
          await this.#attempt(run, async () => {
            const result = await one({ run, requestKey: `${requestKey}.${run}`, advice });
            if (result === undefined) skipped += 1;
            else results.push(result);
          });
      }
    }
    return { results, skipped };
  }

  #mayBeRemoved(run: string): boolean {
    return this.#skipsRemoved && isWholeRunId(run);
  }

  async #attempt(run: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!isSkeinError(error) || !concernsOneRun(error)) throw error;
      this.#report(run, error);
    }
  }

  #report(run: string, error: SkeinError): void {
    if (error.code === 'RUN_NOT_FOUND' && this.#mayBeRemoved(run)) {
      this.#removed += 1;
      return;
    }
    line(this.#session.io.stderr, `error: ${error.message.split('\n').map(oneLine).join('\n')}`);
    if (this.#exitCode === exitCodes.ok) this.#exitCode = exitCodeOf(error);
  }
}

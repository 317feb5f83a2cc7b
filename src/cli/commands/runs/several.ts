/** Applies a write to several runs. A run that refuses it does not stop the others. */
import type { Client } from '../../../client/client.ts';
import { newRequestKey } from '../../../client/request-key.ts';
import { isWholeRunId } from '../../../core/cell/spec/run-id.ts';
import { isSkeinError, type SkeinError } from '../../../errors.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import { withNamedRun, type NameRule } from '../../client/names/named-run.ts';
import { repeatAdvice } from '../../client/writes/write.ts';
import { exitCodeOf, exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { availableRun } from '../../client/available.ts';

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

  async each(runs: readonly FoundRun[], work: (write: RunWrite) => Promise<void>): Promise<void> {
    const advice = repeatAdvice(this.#key);
    for (const { runId } of runs)
      await this.#attempt(runId, () =>
        work({ run: runId, requestKey: `${this.#key}.${runId}`, advice }),
      );
  }

  #mayBeRemoved(run: string): boolean {
    return this.#skipsRemoved && isWholeRunId(run);
  }

  async #attempt(run: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!isSkeinError(error) || !concernsOneRun(error)) throw error;
      if (error.code === 'RUN_NOT_FOUND' && this.#mayBeRemoved(run)) {
        this.#removed += 1;
        return;
      }
      line(this.#session.io.stderr, `error: ${error.message.split('\n').map(oneLine).join('\n')}`);
      if (this.#exitCode === exitCodes.ok) this.#exitCode = exitCodeOf(error);
    }
  }
}

/** Any other error, such as a node that is unreachable, would recur for every run. */
function concernsOneRun({ code }: SkeinError): boolean {
  return code.startsWith('RUN_') || code === 'MODULE_NOT_FOUND' || code === 'SECRET_UNAVAILABLE';
}

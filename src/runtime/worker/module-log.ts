/**
 * Logs one line when a module starts on this node, and one when it ends. Beyond
 * `MODULES_LOGGED_PER_SECOND_MAX`, modules are only counted, so that logging does not limit
 * throughput.
 */
import { REUSE_REQUESTED } from '../../core/cell/images/pins.ts';
import { POSTPONED_OUTPUT } from '../../core/cell/spec/task-modules.ts';
import type { Outcome } from '../../core/cell/spec/types.ts';
import { rowNames, valueNames } from '../../core/cell/state/names/value-names.ts';
import type { Execution } from '../../ports/executor.ts';
import type { NodeContext } from '../context.ts';
import { MODULES_LOGGED_PER_SECOND_MAX } from '../limits.ts';
import { PROGRAM_MISSING } from './preparation/programs.ts';
import { SPACE_TAKEN } from './space-admission.ts';

const SUMMARY_MS = 10_000;
/** The end of a module that ran for this long is logged even if its start was only counted. */
const LONG_MS = 10_000;

/** Error codes with which a module is stopped, as opposed to failing by itself. */
const STOPS: ReadonlySet<string> = new Set([
  'MODULE_CANCELLED',
  'MODULE_FENCED',
  'NODE_EXHAUSTED',
  'NODE_STOPPING',
  'SUPERVISOR_LOST',
  PROGRAM_MISSING,
  SPACE_TAKEN,
]);

/** Logs often leave the cluster, so they do not show items such as URLs, which may hold credentials. */
const SHORT_WORDS = /^[\w.+-]{1,16}(?:,? [\w.+-]{1,16}){0,3}$/;

type Result = 'succeeded' | 'failed' | 'stopped' | 'postponed';
type Counts = Record<'started' | Result, number>;
type Logged = Pick<Execution, 'runId' | 'runName' | 'attempt' | 'item'> & {
  readonly spec: Pick<Execution['spec'], 'name' | 'rows'>;
};

export class ModuleLog {
  readonly #context: Pick<NodeContext, 'now' | 'note' | 'after'>;
  #secondEndsAt = -Infinity;
  #loggedThisSecond = 0;
  /** The starts and ends that the next summary reports; undefined if none is due. */
  #counts: Counts | undefined;

  constructor(context: Pick<NodeContext, 'now' | 'note' | 'after'>) {
    this.#context = context;
  }

  /**
   * Logs the start of an execution.
   * @returns The function that logs its end.
   */
  started({ runId, runName, spec, attempt, item }: Logged): (outcome: Outcome) => void {
    const startedAt = this.#context.now();
    const isLogged = this.#mayLog(startedAt);
    const module = spec.name;
    const subject = (): string =>
      `module ${titleOf(spec, item)} of ${runName}${attempt > 1 ? ` (attempt ${attempt})` : ''}`;
    if (isLogged)
      this.#context.note('info', 'module-started', `${subject()} started`, {
        runId,
        module,
        attempt,
      });
    else this.#count('started');
    return (outcome) => {
      const durationMs = Math.round(this.#context.now() - startedAt);
      const result = resultOf(outcome);
      if (!isLogged && durationMs < LONG_MS) return this.#count(result);
      // The error's message is omitted, because it can quote the module's output.
      const code = result === 'postponed' ? undefined : outcome.error?.code;
      const { exitCode } = outcome;
      this.#context.note(
        'info',
        'module-ended',
        `${subject()} ${result === 'postponed' ? 'was postponed' : result} after ${(durationMs / 1000).toFixed(1)} s`,
        {
          runId,
          module,
          attempt,
          result,
          durationMs,
          ...(code !== undefined && { code }),
          ...(exitCode !== null && exitCode !== 0 && { exitCode }),
        },
      );
    };
  }

  #mayLog(now: number): boolean {
    if (now >= this.#secondEndsAt) {
      this.#secondEndsAt = now + 1000;
      this.#loggedThisSecond = 0;
    }
    this.#loggedThisSecond += 1;
    return this.#loggedThisSecond <= MODULES_LOGGED_PER_SECOND_MAX;
  }

  #count(what: keyof Counts): void {
    if (this.#counts === undefined) {
      this.#counts = { started: 0, succeeded: 0, failed: 0, stopped: 0, postponed: 0 };
      this.#context.after(SUMMARY_MS, () => this.#summarise());
    }
    this.#counts[what] += 1;
  }

  #summarise(): void {
    const counts = this.#counts!;
    this.#counts = undefined;
    const { started, succeeded, failed, stopped, postponed } = counts;
    this.#context.note(
      'info',
      'modules-summarised',
      `modules not logged individually in the last ${SUMMARY_MS / 1000} s: ${started} started, ${succeeded} succeeded, ${failed} failed, ${stopped} stopped${postponed > 0 ? `, ${postponed} postponed` : ''}`,
      counts,
    );
  }
}

function resultOf({ ok, error, values }: Outcome): Result {
  if (ok || error?.code === REUSE_REQUESTED) return 'succeeded';
  if (POSTPONED_OUTPUT in values) return 'postponed';
  return STOPS.has(error?.code ?? '') ? 'stopped' : 'failed';
}

/**
 * Names an item after its value, as in `build (linux)`. A node is sent no other items and no names
 * of files, so a file keeps its number.
 */
function titleOf({ name, rows }: Logged['spec'], item: Logged['item']): string {
  const value = item?.written ?? item?.value ?? null;
  if (value === null) return name;
  const [itemName = ''] = rows === undefined ? valueNames([value]) : rowNames([value]);
  return SHORT_WORDS.test(itemName) ? `${name.replace(/\[\d+\]$/, '')} (${itemName})` : name;
}

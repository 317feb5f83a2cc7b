/**
 * Compiles the scheduled and backfilled runs of triggers that are compiled for each run. Nothing here
 * is replicated: a time stays due until its result is in the log, so a new leader starts over.
 */
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { decodeStoredRun, storedRunAt } from '../../../core/cell/occasions/stored-run.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { LEVEL } from '../../../core/cell/spec/level.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { backoffMs } from '../../../core/lib/backoff.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { formatDuration } from '../../../core/text/duration.ts';
import { fitWords } from '../../../core/text/phrase.ts';
import { errorMessage } from '../../../errors.ts';
import type { CompileTrigger } from '../../../ports/trigger-compiler.ts';
import {
  COMPILE_MS_MAX,
  COMPILE_RETRY_MS_MAX,
  FIRED_SPEC_LENGTH_MAX,
  OCCASION_LENGTH_MAX,
} from '../../../records/automation/trigger-limits.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { Duty, Holds } from '../../../runtime/leader/duties/duty.ts';
import { encodeRun } from './encode-run.ts';

const AT_ONCE_MAX = 8;
const PAUSE_MS = 1000;
const PAUSE_MS_MAX = 30_000;

/** A run, or the reason why there is none. */
type Compiled = NonNullable<CommandOf<'backfillStep'>['compiled']>;

interface Job {
  isWanted: boolean;
  failures: number;
  /** Infinity until the first failure. */
  givesUpAt: number;
  state:
    | { readonly type: 'waiting'; readonly until: number; readonly problem?: string }
    | { readonly type: 'running'; readonly until: number; readonly abandon: () => void }
    | { readonly type: 'done'; readonly spec: string };
}

export class Compilations implements Duty {
  /** It has no holds, because it only drops the work that other duties no longer poll. */
  readonly holds: Holds = {};
  readonly #context: Pick<NodeContext, 'now' | 'note'>;
  readonly #compile: CompileTrigger | undefined;
  readonly #jobs = new Map<string, Job>();
  readonly #running = new Set<Job>();

  constructor(context: Pick<NodeContext, 'now' | 'note'>, compile: CompileTrigger | undefined) {
    this.#context = context;
    this.#compile = compile;
  }

  /**
   * Starts or continues the work for an occasion. Call it in every tick until it returns a result.
   * @param level The level of the cell, whose members must all be able to read the run.
   * @param mayRetry Whether there is still time to repeat a failed attempt.
   */
  poll(
    name: string,
    row: Row,
    occasion: string,
    level: number,
    mayRetry = true,
  ): Compiled | undefined {
    const now = this.#context.now();
    const version = row.versions[0].id;
    const key = JSON.stringify([row.id, version, occasion]);
    const job = getOrCreate(this.#jobs, key, (): Job => {
      const state = { type: 'waiting', until: now } as const;
      return { isWanted: true, failures: 0, givesUpAt: Infinity, state };
    });
    job.isWanted = true;
    const end = (result: Omit<Compiled, 'version'>): Compiled => {
      this.#drop(key, job);
      return { version, ...result };
    };
    const { state } = job;
    if (state.type === 'done') return end(resultAt(level, state.spec));
    if (state.type === 'running')
      return now < state.until
        ? undefined
        : end(failure(`its files were not ready after ${formatDuration(COMPILE_MS_MAX)}`));
    if (state.problem !== undefined && (!mayRetry || now >= job.givesUpAt))
      return end(failure(state.problem));
    if (this.#compile === undefined) return end(failure('the leader cannot compile pipelines'));
    if (now >= state.until && this.#running.size < AT_ONCE_MAX)
      this.#start(this.#compile, name, row, job);
    return undefined;
  }

  /** Drops the work that was not polled since the last call, so that no result can grow old. */
  tick(): void {
    for (const [key, job] of this.#jobs)
      if (job.isWanted) job.isWanted = false;
      else this.#drop(key, job);
  }

  stop(): void {
    for (const [key, job] of this.#jobs) this.#drop(key, job);
  }

  #drop(key: string, job: Job): void {
    if (job.state.type === 'running') job.state.abandon();
    this.#running.delete(job);
    this.#jobs.delete(key);
  }

  #start(compile: CompileTrigger, name: string, { id, versions }: Row, job: Job): void {
    const value = triggerValueOf(versions[0]);
    const spec = decodeStoredRun(value.spec)!;
    const abandon = compile({ ...value, name, id, version: versions[0].id, spec }, (result) => {
      this.#running.delete(job);
      try {
        if (result instanceof Error) throw result;
        job.state = { type: 'done', spec: encodeRun(result, FIRED_SPEC_LENGTH_MAX) };
      } catch (error) {
        this.#failed(name, job, errorMessage(error));
      }
    });
    job.state = { type: 'running', until: this.#context.now() + COMPILE_MS_MAX, abandon };
    this.#running.add(job);
  }

  #failed(name: string, job: Job, problem: string): void {
    const now = this.#context.now();
    if (job.failures === 0) {
      job.givesUpAt = now + COMPILE_RETRY_MS_MAX;
      const message = `trigger ${name} cannot start its run yet: ${problem}`;
      this.#context.note('warn', 'trigger-delayed', message);
    }
    const until = now + backoffMs(PAUSE_MS, PAUSE_MS_MAX, job.failures++);
    job.state = { type: 'waiting', until, problem };
  }
}

function resultAt(level: number, stored: string): Omit<Compiled, 'version'> {
  const spec = level < LEVEL ? storedRunAt(level, stored) : stored;
  return spec === undefined ? failure('its run needs all nodes to be upgraded') : { spec };
}

function failure(problem: string): Omit<Compiled, 'version'> {
  const detail = fitWords(problem.toWellFormed(), OCCASION_LENGTH_MAX);
  return { spec: '', withheld: { reason: 'failed', detail } };
}

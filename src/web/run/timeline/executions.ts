/** Computes when each execution of a run was queued, fetched its files and ran. */
import { stateOf, type RunModel, type State } from '../run-model.ts';

/**
 * The timestamps of a run's executions, in ms since the epoch. Each array is indexed by execution
 * number. In a run with n modules, number i < n is the latest or accepted execution of module i,
 * and numbers from n on are the entries of `RunModel.past`.
 */
export interface Times {
  /** When the module became ready, or 0 if it was not executed. */
  readonly ready: Float64Array;
  /** When the execution was assigned to its node. */
  readonly from: Float64Array;
  /** When the execution had fetched its files. */
  readonly fetched: Float64Array;
  /** When the execution ended, or the current time if it is still running. */
  readonly to: Float64Array;
  /** Execution numbers sorted by start time. */
  readonly order: Int32Array;
  readonly begin: number;
  readonly end: number;
}

/**
 * Collects the timestamps of all executions of a run.
 * @param now The end time to use for executions that are still running.
 */
export function timesOf(model: RunModel, now: number): Times {
  const { submittedAt, startedAt, durations, phases, readyAt, filesMs, beganMs, past } = model;
  const size = phases.length + past.module.length;
  const times = {
    ready: new Float64Array(size),
    from: new Float64Array(size),
    fetched: new Float64Array(size),
    to: new Float64Array(size),
  };
  const { ready, from, fetched, to } = times;
  let end = submittedAt;
  let count = 0;
  const starts = new Float64Array(size);
  const add = (execution: number): void => {
    // Pack the start time and the execution number into one number for sorting. Sorting plain
    // numbers is ten times faster than sorting with a comparator.
    starts[count++] = Math.max(0, Math.round(from[execution]! - submittedAt)) * size + execution;
    end = Math.max(end, to[execution]!);
  };
  // A module's latest execution may already be in `past`, if it was lost or requeued. Avoid drawing
  // it twice.
  const isOver = new Set(
    past.module.filter(
      (module, index) => startedAt[module] === submittedAt + past.startedAfterMs[index]!,
    ),
  );
  for (let module = 0; module < phases.length; module++) {
    const start = startedAt[module]!;
    if (start === 0 || !model.isListed(module) || !wasExecuted(model, module)) continue;
    if (isOver.has(module)) continue;
    const isRunning = stateOf(phases[module]!) === 'running';
    const over = start + beganMs[module]! + durations[module]!;
    from[module] = start;
    // A ready time of 0 means unknown, so fall back to the start time.
    ready[module] = Math.min(start, readyAt[module]! || start);
    to[module] = isRunning ? Math.max(now, start) : over;
    fetched[module] = Math.min(to[module]!, start + filesMs[module]!);
    add(module);
  }
  for (let index = 0; index < past.module.length; index++) {
    const execution = phases.length + index;
    const start = submittedAt + past.startedAfterMs[index]!;
    from[execution] = start;
    ready[execution] = Math.min(start, submittedAt + Math.max(0, past.readyAfterMs[index]!));
    // A negative end time means that the execution, such as a hedge, is still running.
    const ended = past.endedAfterMs[index]!;
    to[execution] = ended < 0 ? Math.max(now, start) : submittedAt + ended;
    fetched[execution] = Math.min(to[execution], start + past.filesMs[index]!);
    add(execution);
  }
  const order = Int32Array.from(starts.subarray(0, count).sort(), (start) => start % size);
  return { ...times, order, begin: submittedAt, end };
}

/**
 * Whether the module has an execution to draw. A module waiting for a retry has no end time, and a
 * cached one took no time.
 */
function wasExecuted({ phases, durations }: RunModel, module: number): boolean {
  const phase = phases[module]!;
  const state = stateOf(phase);
  return (
    state === 'running' ||
    (state === 'done' && phase !== 'cached') ||
    state === 'failed' ||
    (state === 'cancelled' && durations[module]! > 0)
  );
}

export function moduleOf({ phases, past }: RunModel, execution: number): number {
  return execution < phases.length ? execution : past.module[execution - phases.length]!;
}

export function isEarlier({ phases }: RunModel, execution: number): boolean {
  return execution >= phases.length;
}

export function nodeOf(model: RunModel, execution: number): string {
  return isEarlier(model, execution)
    ? (model.nodes[model.past.node[execution - model.phases.length]!] ?? '')
    : model.nodeOf(execution);
}

const pastStates = {
  running: 'running',
  succeeded: 'done',
  failed: 'failed',
  lost: 'failed',
  returned: 'cancelled',
  stopped: 'cancelled',
} as const satisfies Record<RunModel['past']['state'][number], State>;

export function stateOfExecution(model: RunModel, execution: number): State {
  return isEarlier(model, execution)
    ? pastStates[model.past.state[execution - model.phases.length]!]
    : stateOf(model.phases[execution]!);
}

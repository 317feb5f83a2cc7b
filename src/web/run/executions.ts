/** When each execution of a run waited, fetched files and ran. */
import { stateOf, type RunModel, type State } from './run-model.ts';

/**
 * Each execution has a number. That of a module's last one, or of the one that counts, is its position; earlier ones follow
 * behind all modules.
 */
export interface Times {
  /** Ms since 1970; 0 = it was not executed. */
  readonly ready: Float64Array;
  /** When it was given to its node, */
  readonly from: Float64Array;
  /** had its files, */
  readonly fetched: Float64Array;
  /** and ended, or now. */
  readonly to: Float64Array;
  /** Executions by their start. */
  readonly order: Int32Array;
  readonly begin: number;
  readonly end: number;
}

/** @param now end of what is still running. */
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
    // Sorted as numbers, which takes a tenth of what a comparison takes: the start, then the execution.
    starts[count++] = Math.max(0, Math.round(from[execution]! - submittedAt)) * size + execution;
    end = Math.max(end, to[execution]!);
  };
  // An execution that was lost or handed back may have been the last one.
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
    // 0: it is not known.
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
    // A second one beside the first may still be under way.
    const ended = past.endedAfterMs[index]!;
    to[execution] = ended < 0 ? Math.max(now, start) : submittedAt + ended;
    fetched[execution] = Math.min(to[execution], start + past.filesMs[index]!);
    add(execution);
  }
  const order = Int32Array.from(starts.subarray(0, count).sort(), (start) => start % size);
  return { ...times, order, begin: submittedAt, end };
}

/** What waits to be tried again has no end, and what came from the cache took no time. */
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

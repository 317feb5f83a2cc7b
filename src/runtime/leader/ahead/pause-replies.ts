/**
 * Delays the reply to a pause, a drain or a cancel of waiting runs until the nodes have returned the
 * queued claims that it covers. After the reply, a module that is not running will not start.
 */
import { sparedClaims } from '../../../core/cell/rules/backlog/cancel-runs.ts';
import type { Command } from '../../../core/cell/spec/types.ts';
import { isQueued } from '../../../core/cell/state/scheduling/queued-ahead.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { NodeContext } from '../../context.ts';
import { taskOfJob } from '../../../core/cell/state/scheduling/task-queues.ts';

/** The longest delay. A node that has not answered by then is probably unreachable. */
const RETURN_WAIT_MS_MAX = 500;

interface Waiting {
  readonly modules: readonly ModuleRecord[];
  readonly reply: () => void;
}

export class PauseReplies {
  readonly #context: NodeContext;
  readonly #waiting = new Set<Waiting>();

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Calls `reply` once none of the claims that this applied command recalls is queued. */
  after(state: CellState, command: Command, reply: () => void): void {
    const modules = recalledBy(state, command);
    if (modules.length === 0) return reply();
    const waiting = { modules, reply };
    this.#waiting.add(waiting);
    this.#context.after(RETURN_WAIT_MS_MAX, () => this.#end(waiting));
  }

  /** Called after each applied entry that has events. */
  check(): void {
    for (const waiting of this.#waiting)
      if (!waiting.modules.some(isQueued)) this.#context.defer(() => this.#end(waiting));
  }

  stop(): void {
    for (const waiting of this.#waiting) this.#end(waiting);
  }

  #end(waiting: Waiting): void {
    if (this.#waiting.delete(waiting)) waiting.reply();
  }
}

function recalledBy(state: CellState, command: Command): ModuleRecord[] {
  if (command.type === 'cancelRuns') return sparedClaims(state, command);
  const isCovered = coverageOf(command);
  if (isCovered === undefined) return [];
  return [...state.sessions.values()].flatMap(({ claims }) =>
    [...claims.values()].filter((module) => isQueued(module) && isCovered(module)),
  );
}

/** Returns a test for the modules that a command holds back, if it is a pause or a drain. */
function coverageOf(command: Command): ((module: ModuleRecord) => boolean) | undefined {
  if (!('on' in command) || !command.on) return undefined;
  switch (command.type) {
    case 'queuePause':
      return () => true;
    case 'taskPause':
      return ({ run }) => taskOfJob(run) === command.task;
    case 'runPause':
      return ({ run }) => run.number === command.run;
    case 'nodeDrain':
      return ({ nodeId }) => nodeId === command.node;
    default:
      return undefined;
  }
}

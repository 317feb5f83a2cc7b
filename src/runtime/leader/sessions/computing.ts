/**
 * Distinguishes dead nodes from nodes that are silent because they are computing. A registered
 * function (`call`) blocks the event loop until it returns, so its node sends nothing meanwhile. As
 * long as the process exists, the node keeps its session and its modules, because another node
 * would only repeat the same work.
 */
import { specOf } from '../../../core/cell/state/accessors.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { NodeId, SessionId } from '../../../core/lib/ids.ts';
import type { NodeContext } from '../../context.ts';
import type { SoftSession } from './leader-sessions.ts';
import { kindOf } from '../../../records/actions.ts';

/**
 * A node that is silent for longer than this loses its session, even if a function is still running
 * there.
 */
const COMPUTING_MS_MAX = 600_000;
/** How long the result of probing a node's process stays valid. */
const ASK_AGAIN_MS = 1000;

export class ComputingNodes {
  readonly #context: NodeContext;
  /** For each silent node, when it was last probed and whether its process was listening. */
  readonly #asked = new Map<NodeId, { at: number; listens: boolean }>();

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /**
   * Whether the session's node is probably silent or disconnected only because a function module is
   * blocking its event loop. This is assumed until a probe shows that the process is gone.
   */
  explains(state: CellState, { id, node, lastHeardAt }: SoftSession): boolean {
    const now = this.#context.now();
    if (now - lastHeardAt > COMPUTING_MS_MAX || !callsFunctions(state, id)) {
      this.#asked.delete(node);
      return false;
    }
    const asked = this.#asked.get(node) ?? { at: -Infinity, listens: true };
    this.#asked.set(node, asked);
    if (now - asked.at >= ASK_AGAIN_MS) {
      asked.at = now;
      this.#context.ports.transport.listens(node, (listens) => (asked.listens = listens));
    }
    return asked.listens;
  }

  /** Clears the probe state of a node that has responded. */
  heard(node: NodeId): void {
    this.#asked.delete(node);
  }
}

function callsFunctions(state: CellState, session: SessionId): boolean {
  for (const module of state.sessions.get(session)?.claims.values() ?? [])
    if (!kindOf(specOf(module).action).killable) return true;
  return false;
}

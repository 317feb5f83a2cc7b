/**
 * Tells nodes that are dead from nodes that are silent because a function computes. A registered
 * function (`call`) keeps the event loop busy until it returns, so its node says nothing meanwhile.
 * As long as the process is there, such a node keeps its session and its modules, since others
 * would only compute the same once more.
 */
import { specOf } from '../../core/cell/state/accessors.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { NodeId, SessionId } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { SoftSession } from './leader-sessions.ts';
import { kindOf } from '../../records/actions.ts';

/** A node that is silent for longer loses its session, even if a function still computes there. */
const COMPUTING_MS_MAX = 600_000;
/** How long an answer about whether a process is there is believed. */
const ASK_AGAIN_MS = 1000;

export class ComputingNodes {
  readonly #context: NodeContext;
  /** Silent nodes: when each was last asked for, and whether its process was there. */
  readonly #asked = new Map<NodeId, { at: number; listens: boolean }>();

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /**
   * Whether a computing function explains why a session is silent or its connection gone. Until it
   * is known whether the process is there, it does.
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

  /** Forgets that a node was silent. */
  heard(node: NodeId): void {
    this.#asked.delete(node);
  }
}

function callsFunctions(state: CellState, session: SessionId): boolean {
  for (const module of state.sessions.get(session)?.claims.values() ?? [])
    if (!kindOf(specOf(module).action).killable) return true;
  return false;
}

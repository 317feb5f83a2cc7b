/** How HTTP workers appear in the fields that otherwise name a node or a session. */
import type { NodeId, SessionId } from './ids.ts';

/** The session of all claims of HTTP workers. No node has it, because entry 1 opens no session. */
export const WORKER_SESSION: SessionId = 1;

/** No peer ID contains a colon. */
const PREFIX = 'worker:';

/** Returns what `nodeId` holds for an execution of this worker. */
export function holderOf(worker: string): NodeId {
  return `${PREFIX}${worker}` as NodeId;
}

export function isWorkerHolder(nodeId: string): boolean {
  return nodeId.startsWith(PREFIX);
}

/** Returns the ID of the worker that `nodeId` stands for, or undefined for a node. */
export function workerIdOf(nodeId: string): string | undefined {
  return isWorkerHolder(nodeId) ? nodeId.slice(PREFIX.length) : undefined;
}

/** Returns the name to show for a holder that has no known name. */
export function fallbackName(nodeId: string): string {
  return isWorkerHolder(nodeId) ? nodeId : nodeId.slice(-8);
}

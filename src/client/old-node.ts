/**
 * Recognises a node that is older than the previous release. A client asks for the node's version
 * only after a failure, so the usual path has no extra request.
 */
import { isSkeinError, SkeinError } from '../errors.ts';

/** An application may bundle `skein/tasks`, so this cannot be read from package.json. */
export const CLIENT_VERSION = '0.8.0';
/** The previous release. */
export const NODE_VERSION_MIN = '0.7.0';

interface NodeList {
  readonly nodes: readonly {
    readonly name: string;
    readonly self: boolean;
    readonly version: string;
  }[];
}

/** Whether a node has refused a request for its route or its fields, which it may not know. */
export function isNotUnderstood(error: unknown): boolean {
  if (!isSkeinError(error, 'REQUEST_INVALID')) return false;
  const { status, problems } = error.data;
  return status === 404 || status === 405 || problems !== undefined;
}

/** Returns the error for the node that has sent this list, if that node is too old. */
export function oldNodeError({ nodes }: NodeList): SkeinError | undefined {
  const node = nodes.find(({ self }) => self);
  if (node === undefined || !isBefore(node.version, NODE_VERSION_MIN)) return undefined;
  return new SkeinError(
    'VERSION_MISMATCH',
    `${node.name} runs Skein ${node.version}, but this client of Skein ${CLIENT_VERSION} needs ${NODE_VERSION_MIN} or later`,
    {
      isNodeTooOld: true,
      hint: `Use the client of Skein ${node.version}, or upgrade the cluster: take a backup, stop all nodes, upgrade them and start them.`,
    },
  );
}

export function isNodeTooOld(error: unknown): boolean {
  return isSkeinError(error) && error.data['isNodeTooOld'] === true;
}

function isBefore(version: string, other: string): boolean {
  return /^\d/.test(version) && version.localeCompare(other, 'en', { numeric: true }) < 0;
}

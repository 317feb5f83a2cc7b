/** The banner that a node prints once it has started. */
import type { RunningNode } from '../../io/running-node.ts';
import { nodeLabel } from './format.ts';
import type { Paint } from './render.ts';

/** The likeliest come first; a machine may have a dozen addresses. */
const JOIN_LINES_MAX = 3;

/**
 * Formats the banner for a terminal: the node's name, the web UI's address, and the command that
 * adds another node.
 */
export function startBlock(node: RunningNode, version: string, paint: Paint): string {
  const rows: [string, string][] = [
    ['node', paint('bold', nodeLabel(node.name, node.nodeId))],
    ['cluster', node.clusterName],
    ...apiRows(node),
    ...head('p2p', node.addresses),
    ['data', node.dataDir],
    ...joinRows(node),
  ];
  return [
    paint('bold', `skein ${version}`),
    ...rows.map(([name, text]) => `  ${name.padEnd(8)} ${text}`),
    '',
  ].join('\n');
}

function apiRows({ httpUrl, httpAccess, newHttpToken }: RunningNode): [string, string][] {
  if (httpUrl === '') return [];
  const token: [string, string][] =
    newHttpToken === undefined ? [] : [['', `A new token was made: ${newHttpToken}`]];
  return [['API', `${httpUrl}/api/v1`], ['', `for ${httpAccess}`], ...token];
}

/** Returns the join command. It includes the cluster key only if this start generated the key. */
function joinRows(node: RunningNode): [string, string][] {
  const isNew = node.joinLines.some((join) => join.textWithKey !== undefined);
  const rows = head(
    'join',
    node.joinLines.slice(0, JOIN_LINES_MAX).map((join) => join.textWithKey ?? join.text),
  );
  if (isNew)
    return [
      ...rows,
      ['', 'A new cluster key was made: whoever has it is a member. Later: skein key show'],
    ];
  return rows.length === 0 ? [] : [...rows, ['', 'with the key in front: skein key show']];
}

function head(name: string, lines: readonly string[]): [string, string][] {
  return lines.map((text, i) => [i === 0 ? name : '', text]);
}

/** Returns the fields of the `node-started` log event. They contain no key or token. */
export function startData(node: RunningNode, version: string): Record<string, unknown> {
  return {
    version,
    node: node.name,
    peer: node.nodeId,
    cluster: node.clusterName,
    httpUrl: node.httpUrl,
    httpAccess: node.httpAccess,
    addresses: node.addresses,
    join: node.joinLines.map((join) => join.text),
    socketPath: node.socketPath,
    dataDir: node.dataDir,
  };
}

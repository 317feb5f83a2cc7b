/** The banner that a node prints once it has started. */
import { shellQuote } from '../../core/text/shell-quote.ts';
import { programName } from '../../io/program-name.ts';
import type { JoinLine, RunningNode } from '../../start/running-node.ts';
import type { NodeOptions } from '../../options.ts';
import type { Paint } from './render.ts';

/**
 * Formats the banner: the node's name, the web UI's address, and the command that adds another node.
 * @param isTerminal Only a terminal gets a login link, because other output is usually stored.
 */
export function startBlock(
  node: RunningNode,
  options: NodeOptions,
  version: string,
  paint: Paint,
  isTerminal: boolean,
): string {
  const rows: [string, string][] = [
    ['Node', paint('bold', node.name)],
    ['Cluster', node.clusterName],
    ['Data', node.dataDir],
    ...node.joinLines.slice(0, 1).map((best): [string, string] => ['Address', addressOf(best)]),
    ...httpRows(node, isTerminal && options.hideToken !== true, paint),
  ];
  if (node.hookUrl !== undefined) rows.push(['Webhooks', `${node.hookUrl}/hooks/TRIGGER`]);
  return [
    paint('bold', `skein ${version}`),
    ...rows.map(([name, text]) => `  ${name.padEnd(8)} ${text}`),
    ...joinBlock(node.joinLines, options),
    '',
  ].join('\n');
}

function httpRows(node: RunningNode, hasLogin: boolean, paint: Paint): [string, string][] {
  const { httpUrl, https, httpAccess } = node;
  if (httpUrl === '') return [];
  const link = (hasLogin ? node.loginLink?.() : undefined) ?? httpUrl;
  const tls: [string, string][] =
    https === undefined
      ? []
      : [
          ['HTTPS', https.url],
          ['SHA-256', https.fingerprint],
        ];
  return [['Web UI', paint('bold', link)], ...tls, ['Access', httpAccess]];
}

/** Returns the instructions for adding a node. They contain no secret, because output may be logged. */
function joinBlock([best]: readonly JoinLine[], { dataDir }: NodeOptions): string[] {
  if (best === undefined) return [];
  const invite = `${programName()} invite${dataDir === '' ? '' : ` --data-dir ${shellQuote(dataDir)}`}`;
  return [
    '',
    isLoopbackAddress(addressOf(best))
      ? `This node has only a loopback address. To add a node on this host, run \`${invite}\`.`
      : `To add a node, run \`${invite}\` in another terminal.`,
  ];
}

function addressOf({ text }: JoinLine): string {
  return /--bootstrap (\S+)/.exec(text)?.[1] ?? '';
}

/** @param address An address in the form `host:port`. */
export function isLoopbackAddress(address: string): boolean {
  return /^(?:ws:\/\/)?(?:127\.|\[::1\]|localhost:)/.test(address);
}

/** Returns the fields of the `node-started` log event. They contain no key or token. */
export function startData(node: RunningNode, version: string): Record<string, unknown> {
  return {
    version,
    node: node.name,
    peer: node.nodeId,
    cluster: node.clusterName,
    httpUrl: node.httpUrl,
    ...(node.https && { httpsUrl: node.https.url, tlsFingerprint: node.https.fingerprint }),
    ...(node.hookUrl === undefined ? {} : { hookUrl: node.hookUrl }),
    httpAccess: node.httpAccess,
    addresses: node.addresses,
    join: node.joinLines.map((join) => join.text),
    socketPath: node.socketPath,
    dataDir: node.dataDir,
  };
}

/** The banner that a node prints once it has started. */
import { isIPv4 } from 'node:net';
import { shellQuote } from '../../core/lib/shell-quote.ts';
import { programName } from '../../io/program-name.ts';
import type { JoinLine, RunningNode } from '../../io/running-node.ts';
import type { NodeOptions } from '../../options.ts';
import type { Paint } from './render.ts';

/** The maximum number of addresses in the join command. A host may have a dozen, and the best come first. */
const JOIN_ADDRESSES_MAX = 3;
const LOOPBACK = /^(?:127\.|\[::1\]|localhost:)/;
const LINK_LOCAL = /^169\.254\./;

/** Formats the banner for a terminal: the node's name, the web UI's address, and the command that adds another node. */
export function startBlock(
  node: RunningNode,
  options: NodeOptions,
  version: string,
  paint: Paint,
): string {
  const rows: [string, string][] = [
    ['Node', paint('bold', node.name)],
    ['Cluster', node.clusterName],
    ['Data', node.dataDir],
    ...httpRows(node, paint),
  ];
  return [
    paint('bold', `skein ${version}`),
    ...rows.map(([name, text]) => `  ${name.padEnd(8)} ${text}`),
    ...joinBlock(node.joinLines, options),
    '',
  ].join('\n');
}

function httpRows(
  { httpUrl, https, httpAccess, newHttpToken }: RunningNode,
  paint: Paint,
): [string, string][] {
  if (httpUrl === '') return [];
  const token: [string, string][] =
    newHttpToken === undefined ? [] : [['Token', `${newHttpToken} (newly generated)`]];
  const tls: [string, string][] =
    https === undefined
      ? []
      : [
          ['HTTPS', https.url],
          ['SHA-256', https.fingerprint],
        ];
  return [['Web UI', paint('bold', httpUrl)], ...tls, ['Access', httpAccess], ...token];
}

/**
 * Returns the instructions for adding a node. The command includes the cluster key only if the key
 * was generated during this startup. Otherwise it contains `SKEIN_KEY=<key>`, because a node
 * started without a key would generate its own and could not join.
 */
function joinBlock(
  [best, ...others]: readonly JoinLine[],
  { profile, key, keyFile }: NodeOptions,
): string[] {
  if (best === undefined) return [];
  // The new node could be on any of this host's networks, so the command lists several addresses.
  const alternatives = others
    .map(addressOf)
    .filter(isRoutableIPv4)
    .slice(0, JOIN_ADDRESSES_MAX - 1);
  const command = [
    // Quote an IPv6 address, because some shells would treat its brackets as a glob.
    (best.textWithKey ?? `SKEIN_KEY=<key> ${best.text}`).replace(/\[\S+\]:\d+/, "'$&'"),
    ...alternatives.map((address) => `--bootstrap ${address}`),
    ...(profile === 'default' ? [] : [`--profile ${profile}`]),
  ].join(' ');
  const keyShow = `\`${programName()} key show${keyFile === '' ? '' : ` --key-file ${shellQuote(keyFile)}`}\``;
  // A key from the environment is not stored, so `key show` would not find it in another shell.
  const keySource =
    key === ''
      ? `the cluster key, which ${keyShow} prints on this host`
      : 'the SKEIN_KEY that this node was started with';
  return [
    '',
    LOOPBACK.test(addressOf(best))
      ? 'This node has only a loopback address. To add a node on this host, run:'
      : 'To add a node, run this on another host:',
    `  ${command}`,
    best.textWithKey === undefined
      ? `Replace <key> with ${keySource}.`
      : `Keep this new cluster key secret: anyone who has it can join. ${keyShow} prints it again.`,
  ];
}

function addressOf({ text }: JoinLine): string {
  return /--bootstrap (\S+)/.exec(text)?.[1] ?? '';
}

function isRoutableIPv4(address: string): boolean {
  return (
    isIPv4(address.replace(/:\d+$/, '')) && !LOOPBACK.test(address) && !LINK_LOCAL.test(address)
  );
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
    httpAccess: node.httpAccess,
    addresses: node.addresses,
    join: node.joinLines.map((join) => join.text),
    socketPath: node.socketPath,
    dataDir: node.dataDir,
  };
}

/** Runs all checks of `skein doctor`, with or without a running node. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isSkeinError, tryOr } from '../../errors.ts';
import { scanMdns, type MdnsScan } from '../../io/diagnosis/mdns-scan.ts';
import type { NodeJson, StatusJson } from '../../http/views/cluster.ts';
import { CLUSTER_KEY_BYTES, formatKey, loadClusterKey } from '../../io/key/cluster-key.ts';
import { hostPort, isProxied } from '../../io/libp2p/addresses.ts';
import { dialOrder, joinAddresses } from '../../io/libp2p/paths/ranking.ts';
import { shortlist } from '../../io/libp2p/paths/shortlist.ts';
import { firstDataDir } from '../../io/data-dir/host-dirs.ts';
import { defaultOptions, resolveOptions, type NodeOptions } from '../../options.ts';
import { loadConfig } from '../../options/config-file.ts';
import { parseAddress } from '../../options/values.ts';
import { Client } from '../../client/client.ts';
import { findEndpoints } from '../../client/connection/endpoints.ts';
import { runningNodeKey } from '../client/node-key.ts';
import type { CliIo } from '../io.ts';
import { automationChecks } from './automation-checks.ts';
import { fail, pass, skip, type Check } from './check.ts';
import {
  diskCheck,
  firewallCheck,
  freePortsCheck,
  listeningCheck,
  mdnsCheck,
  versionsCheck,
} from './host-checks.ts';
import { isolationChecks } from './isolation-checks.ts';
import { checkKey } from './key-check.ts';
import { neighbourChecks } from './neighbour-checks.ts';
import { peerChecks, type Peer } from './peer-checks.ts';
import { programChecks } from './program-checks.ts';
import { shareChecks } from '../../features/shares/cli/share-checks.ts';

export interface ExamineInit {
  /** The multiaddrs of the peers to check. If it is empty, the known peers are checked. */
  readonly peers: readonly string[];
  readonly dataDir: string | undefined;
}

interface LocalNode {
  readonly dataDir: string;
  readonly status: StatusJson;
  readonly nodes: readonly NodeJson[];
  /** The node's own multiaddrs. */
  readonly addresses: readonly string[];
  /** The other nodes of its cluster. */
  readonly others: readonly Peer[];
  /** The cluster key, or '' if the node did not report it. Secret. */
  readonly key: string;
  readonly probeFailures: Readonly<Record<string, string>> | undefined;
}

/** Each link takes about a second, so only this many known peers are checked. */
const PEERS_MAX = 8;
const ADDRESSES_PER_PEER_MAX = 3;
const REQUEST_MS = 5000;

export async function examine(io: CliIo, init: ExamineInit): Promise<Check[]> {
  const [config, options] = readOptions(io);
  const named = init.dataDir ?? (options.dataDir === '' ? undefined : options.dataDir);
  const [running, node] = await findNode(io, named);
  const dataDir = resolve(io.cwd, node?.dataDir ?? named ?? firstDataDir(io.env));
  const [keyCheck, key] = checkKey(io, options, dataDir, node?.key ?? '');
  const clusterName = node?.status.clusterName ?? options.clusterName;
  const peers =
    init.peers.length > 0
      ? init.peers.map((address) => ({ addresses: [address] }))
      : knownPeers(options, node);
  const ownIds = node === undefined ? [] : [node.status.node.nodeId];
  const path = io.env['PATH'] ?? '';
  const scanning = options.mdns ? scanMdns(clusterName) : undefined;
  const host = await Promise.all([
    node === undefined ? freePortsCheck(options) : Promise.resolve(listeningCheck(node.addresses)),
    firewallCheck(
      hostPort(node?.addresses.find((one) => !isProxied(one)) ?? '')?.port ?? options.p2pPort.port,
      path,
    ),
    scanning?.then((scan) => mdnsCheck(scan, node?.status.node.nodeId ?? '', peers.length > 0)) ??
      Promise.resolve(skip('mdns', 'turned off')),
    programChecks(options.tools, path, node?.probeFailures ?? {}),
  ]);
  const disk = diskCheck(dataDir);
  // A node without a key generates one, so a random key predicts what would happen to it.
  const { psk } = loadClusterKey({ key: key || formatKey(randomBytes(CLUSTER_KEY_BYTES)) });
  const neighbours =
    init.peers.length > 0
      ? []
      : await neighbourChecks({
          reported: node?.status.neighbours ?? [],
          bootstrap: node?.others.length === 0 ? (node.status.bootstrap ?? []) : [],
          discovered: outsideCluster(await scanning, node),
          checked: peers.flatMap(({ addresses }) => addresses),
          ownIds,
          psk,
        });
  const links =
    peers.length === 0 && neighbours.length === 0
      ? [skip('dial', 'no other node is known; name one with --peer ADDR')]
      : await peerChecks({
          peers,
          ownIds,
          psk,
          clusterName,
          heartbeatMs: options.timing.heartbeatMs,
        });
  return [
    versionsCheck(node?.status.node),
    config,
    running,
    keyCheck,
    ...host.flat(),
    disk,
    ...shareChecks(node?.nodes ?? []),
    ...isolationChecks(node?.nodes ?? [], node?.status.cgroupsProblem),
    ...(node === undefined ? [] : automationChecks(node.status)),
    ...links,
    ...neighbours,
  ];
}

/** Returns the multiaddrs of each node that mDNS found and the running node does not list. */
function outsideCluster(scan: MdnsScan | undefined, node: LocalNode | undefined): string[][] {
  const members = new Set<string>(node?.nodes.map(({ nodeId }) => nodeId));
  return [...(scan?.nodes ?? [])]
    .filter(([nodeId]) => !members.has(nodeId))
    .map(([nodeId, addresses]) =>
      dialOrder(addresses, node?.addresses ?? []).map((address) => `${address}/p2p/${nodeId}`),
    );
}

function readOptions({ env }: CliIo): [Check, NodeOptions] {
  try {
    const file = loadConfig(env);
    const detail = existsSync(file.path) ? file.path : 'no configuration file';
    return [pass('config', detail), resolveOptions({}, env, file)];
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    const advice = 'A node cannot start until this is corrected. The other checks ignore the file.';
    return [fail('config', error.message, advice), withoutFile(env)];
  }
}

function withoutFile(env: CliIo['env']): NodeOptions {
  return tryOr(() => resolveOptions({}, env), defaultOptions());
}

/** Finds the node on this host. SKEIN_API is ignored, because the checks concern this host. */
async function findNode(io: CliIo, named: string | undefined): Promise<[Check, LocalNode?]> {
  const local = { cwd: io.cwd, env: { ...io.env, SKEIN_API: '' } };
  for (const endpoint of findEndpoints(named === undefined ? {} : { dataDir: named }, local)) {
    const { dataDir = '' } = endpoint;
    const client = new Client({
      endpoints: () => [endpoint],
      requestMs: REQUEST_MS,
      retryForMs: 0,
    });
    const askedAt = performance.now();
    try {
      const status = await client.call('GET /api/v1/status');
      const { nodes } = await client.call('GET /api/v1/nodes');
      const shown = await runningNodeKey(io, { dataDir });
      const addresses =
        shown?.addresses.map((address) => parseAddress(address, 'address')) ??
        nodes.find(({ self }) => self)?.addresses ??
        [];
      const others = nodes
        .filter(({ self }) => !self)
        .map((other) => ({
          nodeId: other.nodeId,
          addresses: shortlist(dialOrder(other.addresses, addresses), ADDRESSES_PER_PEER_MAX),
        }));
      const probeFailures = nodes.find(({ self }) => self)?.capabilities.probeFailures;
      const key = shown?.key ?? '';
      const node = { dataDir, status, nodes, addresses, others, probeFailures, key };
      return [pass('node', `${status.node.name} is running in ${dataDir}`), node];
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      // The socket of a node that has crashed fails at once.
      if (error.code !== 'API_UNREACHABLE' || performance.now() - askedAt >= REQUEST_MS)
        return [fail('node', error.message, "Check the node's log, and restart it.")];
    }
  }
  const detail =
    (io.env['SKEIN_API'] ?? '') === ''
      ? 'no node is running on this host'
      : 'the node in SKEIN_API is not checked; run `skein doctor` as its user, on its host or in its container';
  return [skip('node', detail)];
}

/** Returns the other nodes of the cluster, and the bootstrap addresses that are not among them. */
function knownPeers({ bootstrap }: NodeOptions, node: LocalNode | undefined): Peer[] {
  const others = node?.others.filter(({ addresses }) => addresses.length > 0) ?? [];
  const listed = node?.nodes.flatMap(({ addresses }) => addresses) ?? [];
  const covered = new Set(joinAddresses([...listed, ...(node?.addresses ?? [])]));
  const extra = bootstrap.filter((address) => !covered.has(joinAddresses([address])[0] ?? ''));
  return [
    ...extra.map((address) => ({ addresses: [address], isBootstrap: true })),
    ...others,
  ].slice(0, PEERS_MAX);
}

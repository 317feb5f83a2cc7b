/** Finds members of an invitation's cluster: at its addresses, or else on the local network. */
import { SkeinError } from '../../errors.ts';
import { scanMdns } from '../../io/diagnosis/mdns-scan.ts';
import { probePeer, type ProbeFailure, type ProbeOptions } from '../../io/diagnosis/peer-probe.ts';
import { reverseProbe } from '../../io/diagnosis/reverse-probe.ts';
import { loadClusterKey } from '../../io/key/cluster-key.ts';
import { hostOf, isLoopback } from '../../io/libp2p/addresses.ts';
import { localNetworks } from '../../io/libp2p/paths/local-networks.ts';
import { dialOrder, pathKind } from '../../io/libp2p/paths/ranking.ts';
import { parseAddress } from '../../options/values.ts';
import type { Invitation } from '../commands/setup/invitation.ts';
import { explainFailure, shownAddress, type Explanation } from '../doctor/probe-failure.ts';

/** Other clusters on the LAN may have the same name, so one node is not enough. */
const DISCOVERED_NODES_MAX = 16;
/** A node stays connected to all of its bootstrap addresses. */
const SAVED_MEMBERS_MAX = 4;

interface Search {
  /** The IDs of the running nodes that are to join. */
  readonly ownIds: readonly string[];
  readonly mdns: boolean;
}

interface Member {
  /** The address as it is shown and saved. */
  readonly text: string;
  readonly peer: string;
  /** Whether the member can dial this host, but not the other way round. */
  readonly isFirewalled?: boolean;
}

interface Failure extends Explanation {
  readonly text: string;
  readonly cause: ProbeFailure | 'name';
}

type Outcome = Member | Failure;

interface Cluster {
  readonly psk: Uint8Array;
  readonly clusterName: string;
}

/**
 * Returns the members that completed a handshake. A joining node is among them only if the
 * invitation is its own.
 * @throws SkeinError if there is none, with the reason for each address.
 */
export async function findMembers(
  { key, clusterName, addresses }: Invitation,
  { ownIds, mdns }: Search,
): Promise<Member[]> {
  const cluster = { psk: loadClusterKey({ key }).psk, clusterName };
  const invited = await probeInvited(addresses, cluster, ownIds);
  if (invited.some(isMember)) return invited.filter(isMember);
  const discovered = mdns ? await searchLan(cluster, ownIds) : [];
  if (discovered.length > 0) return discovered;

  const failures = invited.filter((outcome) => 'cause' in outcome);
  // A node that responded says more about the problem than an address that did not.
  const main =
    failures.find(({ cause }) => ['key', 'version', 'name'].includes(cause)) ??
    failures.find(({ cause }) => cause !== 'self') ??
    failures[0];
  const lines = [
    `Cannot join the cluster "${clusterName}", so nothing was saved`,
    ...failures.map(({ text, detail }) => `${text}: ${detail}`),
    ...(mdns ? ['LAN discovery reached no member either'] : []),
  ];
  throw new SkeinError(
    main?.cause === 'key' ? 'KEY_MISMATCH' : 'API_UNREACHABLE',
    lines.join('\n  '),
    {
      hint: main?.advice ?? '',
    },
  );
}

/**
 * Only the inviter's best address shows whether the invitation comes from this host. Any other may
 * lead here by accident, as that of Docker's bridge does. An invitation may list a bridge first.
 */
function probeInvited(
  texts: readonly string[],
  cluster: Cluster,
  ownIds: readonly string[],
): Promise<Outcome[]> {
  const targets = texts.map((text) => ({ text, address: parseAddress(text, '--bootstrap') }));
  const networks = localNetworks();
  const best =
    targets.find(({ address }) => pathKind(address, networks) !== 'bridge') ?? targets[0];
  return Promise.all(
    targets.map(async ({ text, address }): Promise<Outcome> => {
      if (text === best?.text) return { ...(await probe(address, cluster, {})), text };
      const outcome = await probe(address, cluster, { ownIds });
      // A node with another key does not reveal its ID.
      const isOwn = !isMember(outcome) && outcome.cause === 'key' && isOnThisHost(address);
      return { ...(isOwn ? failureAt(address, 'self') : outcome), text };
    }),
  );
}

async function searchLan(cluster: Cluster, ownIds: readonly string[]): Promise<Member[]> {
  const { nodes } = await scanMdns(cluster.clusterName);
  const candidates = [...nodes]
    .filter(([peer]) => !ownIds.includes(peer))
    .slice(0, DISCOVERED_NODES_MAX)
    .flatMap(([peer, addresses]) => {
      const [address] = dialOrder(addresses, []);
      return address === undefined ? [] : { peer, address };
    });
  const members: Member[] = [];
  const unreachable = new Map<string, string>();
  await Promise.all(
    candidates.map(async ({ peer, address }) => {
      const outcome = await probe(address, cluster, { expected: peer });
      if (isMember(outcome)) members.push(outcome);
      else if (['blocked', 'silent', 'refused', 'no-host'].includes(outcome.cause))
        unreachable.set(peer, address);
    }),
  );
  if (members.length > 0) return members.slice(0, SAVED_MEMBERS_MAX);

  const peer = await reverseProbe(unreachable, cluster.psk, cluster.clusterName);
  if (peer === undefined) return [];
  return [{ peer, text: shownAddress(unreachable.get(peer)!), isFirewalled: true }];
}

async function probe(
  address: string,
  { psk, clusterName }: Cluster,
  options: ProbeOptions,
): Promise<Outcome> {
  const result = await probePeer(address, psk, options);
  if ('failure' in result) return failureAt(address, result.failure, result.reason);
  const text = shownAddress(address);
  if (result.hello.clusterName === clusterName) return { text, peer: result.peer };
  const detail = `the node belongs to the cluster "${result.hello.clusterName}"`;
  return { text, cause: 'name', detail, advice: 'Run `skein invite` again.' };
}

function failureAt(address: string, cause: ProbeFailure, reason?: string): Failure {
  return { text: shownAddress(address), cause, ...explainFailure(cause, address, reason) };
}

function isMember(outcome: Outcome): outcome is Member {
  return 'peer' in outcome;
}

function isOnThisHost(address: string): boolean {
  const host = hostOf(address);
  return isLoopback(host) || localNetworks().some((network) => network.address === host);
}

/** Chooses the addresses for an invitation, so that it works while any of several members does. */
import type { NodeJson } from '../../http/views/cluster.ts';
import { shortAddress } from '../../io/libp2p/addresses.ts';
import { localNetworks, type LocalNetwork } from '../../io/libp2p/paths/local-networks.ts';
import { pathKind, rankAddresses } from '../../io/libp2p/paths/ranking.ts';
import { shortlist } from '../../io/libp2p/paths/shortlist.ts';
import { parseAddress } from '../../options/values.ts';

const OWN_ADDRESSES_MAX = 4;
const OTHER_MEMBERS_MAX = 3;
const ADDRESSES_PER_MEMBER_MAX = 2;
/** This keeps the encoded line below the 1,024 characters that a terminal on macOS accepts. */
const TOTAL_LENGTH_MAX = 600;

type Member = Pick<NodeJson, 'self' | 'state' | 'role' | 'addresses'>;

/** Voters come first, because the cluster chooses its most stable nodes for that role. */
const ROLE_ORDER: Record<Member['role'], number> = { leader: 0, voter: 0, standby: 1, worker: 2 };

/**
 * @param own The `host:port` addresses of the inviting node.
 * @returns Addresses in the same form. The first is always the inviter's best.
 */
export function invitationAddresses(
  own: readonly string[],
  members: readonly Member[],
  networks: readonly LocalNetwork[] = localNetworks(),
): string[] {
  const isLoopback = (address: string): boolean => pathKind(address, networks) === 'loopback';
  const isBridge = (address: string): boolean => pathKind(address, networks) === 'bridge';
  const best = (addresses: readonly string[], count: number): string[] =>
    shortlist(rankAddresses(addresses, networks), count, networks);

  const all = own.map((text) => parseAddress(text, 'address'));
  const remote = all.filter((address) => !isLoopback(address));
  const inviter = best(remote.length > 0 ? remote : all, OWN_ADDRESSES_MAX);
  const others = members
    .filter(({ self, state }) => !self && state === 'alive')
    .toSorted((a, b) => ROLE_ORDER[a.role] - ROLE_ORDER[b.role])
    .map(({ addresses }) => addresses.filter((one) => !isLoopback(one) && !isBridge(one)))
    .filter((addresses) => addresses.length > 0)
    .slice(0, OTHER_MEMBERS_MAX)
    .flatMap((addresses) => best(addresses, ADDRESSES_PER_MEMBER_MAX));
  const ordered = [
    ...inviter.filter((address, index) => index === 0 || !isBridge(address)),
    ...others,
    ...inviter.filter(isBridge),
  ];

  const texts = [...new Set(ordered.flatMap((address) => shortAddress(address) ?? []))];
  while (texts.length > 1 && texts.join(' ').length > TOTAL_LENGTH_MAX) texts.pop();
  return texts;
}

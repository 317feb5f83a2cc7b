/** Checks the addresses that a registry returns, and groups them by node. */
import { peerIdFromString } from '@libp2p/peer-id';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { nodeId, type NodeId } from '../../core/lib/ids.ts';
import { parseAddress } from '../../options/values.ts';
import { bareAddress, peerOf } from '../libp2p/addresses.ts';

export const LISTED_ADDRESSES_MAX = 16_384;
export const ADDRESSES_PER_NODE_MAX = 8;
const QUOTED_LENGTH_MAX = 40;
/** Parsing a long list at once would delay heartbeats, so it pauses after this many addresses. */
const ADDRESSES_PER_TURN = 128;

export interface ListedNode {
  /** It is '' for an address that does not name its node. */
  readonly peer: NodeId | '';
  /** Multiaddrs without the node's ID. */
  readonly addresses: string[];
}

export interface Listing {
  /** The nodes by ID, or by address if the ID is unknown. */
  readonly nodes: ReadonlyMap<string, ListedNode>;
  /** Why some entries were ignored, or ''. */
  readonly problem: string;
}

/** @throws Error if the answer is not a list of strings. */
export async function parseListing(answer: unknown): Promise<Listing> {
  if (!Array.isArray(answer) || !answer.every((entry) => typeof entry === 'string'))
    throw new Error('it must return a list of strings');
  const nodes = new Map<string, ListedNode>();
  let problem = '';
  if (answer.length > LISTED_ADDRESSES_MAX)
    problem = `it returned ${answer.length} addresses, of which only ${LISTED_ADDRESSES_MAX} are used`;
  for (const [at, text] of answer.slice(0, LISTED_ADDRESSES_MAX).entries()) {
    if (at % ADDRESSES_PER_TURN === ADDRESSES_PER_TURN - 1) await new Promise(setImmediate);
    const entry = parseEntry(text);
    if (entry === undefined) {
      problem ||= `it returned ${JSON.stringify(text.slice(0, QUOTED_LENGTH_MAX))}, which is not a multiaddr, host:port or WebSocket URL`;
      continue;
    }
    const { peer, address } = entry;
    const { addresses } = getOrCreate(nodes, peer || address, (): ListedNode => ({
      peer,
      addresses: [],
    }));
    if (addresses.length < ADDRESSES_PER_NODE_MAX && !addresses.includes(address))
      addresses.push(address);
  }
  return { nodes, problem };
}

function parseEntry(text: string): { peer: NodeId | ''; address: string } | undefined {
  // A port is required, or each word of a stray message would be dialled as a host name.
  if (!/[/:]/.test(text)) return undefined;
  try {
    const multiaddr = parseAddress(text, '--discover');
    const address = bareAddress(multiaddr);
    const id = peerOf(multiaddr);
    if (address === undefined) return undefined;
    return { peer: id === '' ? '' : nodeId(peerIdFromString(id).toString()), address };
  } catch {
    return undefined;
  }
}

/** Chooses the nodes whose links `skein bench` measures, and measures one link at a time. */
import { median } from '../../../core/lib/median.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import type { LinkFigures, LinkResult } from '../../../io/libp2p/bench/messages.ts';
import { rounded, type BenchSession } from './session.ts';
import { nodesMatching } from '../../../core/lib/node-lookup.ts';

/** The most nodes whose links one `skein bench` measures. */
export const BENCH_NODES_MAX = 6;

export type Link = { readonly from: string; readonly to: string } & Pick<LinkResult, 'status'> &
  Partial<LinkFigures>;

export interface TransportFigures extends Omit<LinkFigures, 'bytes'> {
  readonly links: number;
}

/** @param names The nodes that the user chose, by name or ID. */
export function chooseNodes(
  nodes: readonly NodeJson[],
  names: readonly string[],
  notes: string[],
): NodeJson[] {
  const named = names.length === 0 ? nodes : [...new Set(names.map((name) => find(nodes, name)))];
  if (names.length > 0 && (named.length < 2 || named.length > BENCH_NODES_MAX))
    throw new SkeinError('OPTION_INVALID', `--node must name 2 to ${BENCH_NODES_MAX} nodes`);
  const online = named.filter(({ state }) => state === 'alive' || state === 'draining');
  const offline = named.filter((node) => !online.includes(node)).map(({ name }) => name);
  if (offline.length > 0) notes.push(`Offline, and so not measured: ${offline.join(', ')}.`);
  if (online.length > BENCH_NODES_MAX)
    notes.push(
      `The links of only ${BENCH_NODES_MAX} of the ${online.length} online nodes were measured. Choose others with --node.`,
    );
  const rank = ({ self, role }: NodeJson): number => Number(!self && role !== 'leader');
  return online.toSorted((a, b) => rank(a) - rank(b)).slice(0, BENCH_NODES_MAX);
}

function find(nodes: readonly NodeJson[], text: string): NodeJson {
  const [found, another] = nodesMatching(nodes, text);
  if (found === undefined) throw new SkeinError('NODE_NOT_FOUND', `No node is named ${text}`);
  if (another !== undefined)
    throw new SkeinError('NODE_NOT_FOUND', `Several nodes are named ${text}; use the node's ID`);
  return found;
}

export async function measureLinks(
  session: BenchSession,
  nodes: readonly NodeJson[],
): Promise<Link[]> {
  const links: Link[] = [];
  for (const from of nodes)
    for (const to of nodes) {
      if (from === to || session.signal.aborted) continue;
      const { status, figures } = await measureLink(session, from, to);
      const shown = figures && {
        ...figures,
        roundTripMs: rounded(figures.roundTripMs),
        bytesPerSecond: rounded(figures.bytesPerSecond),
      };
      links.push({ from: from.name, to: to.name, status, ...shown });
    }
  return links;
}

async function measureLink(
  { client, durationMs, bytesMax }: BenchSession,
  from: NodeJson,
  to: NodeJson,
): Promise<LinkResult> {
  const body = { from: from.nodeId, to: to.nodeId, durationMs, bytesMax };
  try {
    return await client.call('POST /api/v1/links:measure', { body });
  } catch (error) {
    if (isSkeinError(error, 'NODE_NOT_FOUND')) return { status: 'unreachable' };
    throw error;
  }
}

/** Returns the medians of the measured links, for each transport in use. */
export function byTransport(links: readonly Link[]): TransportFigures[] {
  const measured = links.filter((link): link is Link & LinkFigures => link.status === 'measured');
  return Array.from(
    Map.groupBy(measured, ({ transport }) => transport),
    ([transport, group]) => ({
      transport,
      links: group.length,
      roundTripMs: rounded(median(group.map(({ roundTripMs }) => roundTripMs))),
      bytesPerSecond: rounded(median(group.map(({ bytesPerSecond }) => bytesPerSecond))),
    }),
  );
}

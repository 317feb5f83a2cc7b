/**
 * The checks of `skein doctor` that concern nodes outside the cluster. They only warn, because
 * somebody else's node is no fault of this host.
 */
import { neighbourText, type Neighbour } from '../../core/text/neighbours.ts';
import { probePeer } from '../../io/diagnosis/peer-probe.ts';
import { joinAddresses } from '../../io/libp2p/paths/ranking.ts';
import { NEIGHBOURS_MAX } from '../../io/libp2p/limits.ts';
import { warn, type Check } from './check.ts';
import { explainGivenAddress } from './default-port.ts';
import { explainFailure, shownAddress } from './probe-failure.ts';

interface NeighbourChecksInit {
  /** The neighbours that the running node lists. */
  readonly reported: readonly Neighbour[];
  /** The bootstrap multiaddrs of a running node that is alone. */
  readonly bootstrap: readonly string[];
  /** The multiaddrs of each node that mDNS found outside the cluster, with its ID, best first. */
  readonly discovered: readonly (readonly string[])[];
  /** The multiaddrs that other checks cover. */
  readonly checked: readonly string[];
  readonly psk: Uint8Array;
  /** The ID of the running node, if there is one. */
  readonly ownIds: readonly string[];
}

export async function neighbourChecks(init: NeighbourChecksInit): Promise<Check[]> {
  const covered = new Set(joinAddresses(init.checked));
  const reported = init.reported.filter(({ address }) => !covered.has(address));
  for (const { address } of reported) covered.add(address);
  const probes: Promise<Check[]>[] = [];
  const probeOnce = (addresses: readonly string[], source: Neighbour['source']): void => {
    const [best] = addresses;
    if (best === undefined || probes.length === NEIGHBOURS_MAX) return;
    if (joinAddresses(addresses).some((address) => covered.has(address))) return;
    covered.add(shownAddress(best));
    probes.push(probe(best, source, init));
  };
  for (const address of init.bootstrap) probeOnce([address], 'bootstrap');
  for (const addresses of init.discovered) probeOnce(addresses, 'discovered');
  return [...reported.map(otherKeyCheck), ...(await Promise.all(probes)).flat()];
}

async function probe(
  address: string,
  source: Neighbour['source'],
  { psk, ownIds }: NeighbourChecksInit,
): Promise<Check[]> {
  const result = await probePeer(address, psk, { ownIds });
  if ('hello' in result) return [];
  // All hosts may share one list of bootstrap addresses.
  if (source === 'bootstrap' && result.failure === 'self') return [];
  const peer = shownAddress(address);
  if (result.failure === 'key') return [otherKeyCheck({ address: peer, source })];
  const { detail, advice } =
    source === 'bootstrap'
      ? await explainGivenAddress(address, result, { psk, ownIds })
      : explainFailure(result.failure, address, result.reason);
  return [{ ...warn('neighbour', detail, advice), peer, cause: result.failure }];
}

function otherKeyCheck(neighbour: Neighbour): Check {
  const { summary, advice } = neighbourText(neighbour);
  const detail = summary.charAt(0).toLowerCase() + summary.slice(1);
  return { ...warn('neighbour', detail, advice), peer: neighbour.address, cause: 'key' };
}

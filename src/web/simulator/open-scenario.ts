/** Starts a simulation from a URL, a pipeline file or a copy of the real cluster. */
import type { SimPipelines } from '../../../sim/browser/pipelines.ts';
import { packWorkloads, unpackWorkloads } from './packed-workloads.ts';
import type { StartingPoint, Player } from './player.ts';
import { addressOf } from './scenarios.ts';

const OWN = '&own=';

/** A scenario with the user's own runs. */
export interface OwnScenario {
  /** The scenario, encoded as a URL fragment. */
  readonly story: string;
  readonly works: SimPipelines;
  /** Notes for the user on how the simulation differs from reality. */
  readonly remarks: readonly string[];
}

/**
 * Opens the scenario in a URL fragment, or an empty cluster if the fragment is empty or invalid.
 */
export async function openAddress(player: Player, hash: string): Promise<void> {
  if (!hash.includes('=')) return player.open({ story: addressOf() });
  const at = hash.indexOf(OWN);
  let refusal = '';
  try {
    const packed = at === -1 ? '' : hash.slice(at + OWN.length);
    const works = packed === '' ? {} : await unpackWorkloads(packed);
    await player.open({ story: at === -1 ? hash : hash.slice(0, at), works, packed });
    refusal = player.errorMessage.value;
  } catch (error) {
    refusal = (error as Error).message;
  }
  if (refusal === '') return;
  await player.open({ story: addressOf() });
  player.errorMessage.value = `This link cannot be replayed: ${refusal}. Showing an empty cluster instead.`;
}

/**
 * Returns the URL fragment that replays the simulation, or '' if its workload is too large for a
 * URL.
 */
export function addressFor(address: string, { packed = '', works }: StartingPoint): string {
  if (address === '' || (packed === '' && works !== undefined && Object.keys(works).length > 0))
    return '';
  return packed === '' ? address : `${address}${OWN}${packed}`;
}

export async function openOwnScenario(player: Player, own: OwnScenario): Promise<void> {
  await player.open({ ...own, packed: await packWorkloads(own.works) });
}

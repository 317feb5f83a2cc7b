/** From an address, or from what the cluster is like now, to a history that begins. */
import type { OwnCluster } from './own-cluster.ts';
import { packWorks, unpackWorks } from './packed-works.ts';
import type { Opening, Player } from './player.ts';
import { addressOf } from './tales.ts';

const OWN = '&own=';

/** @param hash the end of an address; an empty cluster if there is none, or it says nothing that can be played. */
export async function openAddress(player: Player, hash: string): Promise<void> {
  if (!hash.includes('=')) return player.open({ story: addressOf() });
  const at = hash.indexOf(OWN);
  let refusal = '';
  try {
    const packed = at === -1 ? '' : hash.slice(at + OWN.length);
    const works = packed === '' ? {} : await unpackWorks(packed);
    await player.open({ story: at === -1 ? hash : hash.slice(0, at), works, packed });
    refusal = player.refusal.value;
  } catch (error) {
    refusal = (error as Error).message;
  }
  if (refusal === '') return;
  await player.open({ story: addressOf() });
  player.refusal.value = `This link cannot be replayed: ${refusal}. Showing an empty cluster instead.`;
}

/** The end of an address for all that was done; '' when it is too much for one. */
export function addressFor(address: string, { packed = '', works }: Opening): string {
  if (address === '' || (packed === '' && works !== undefined && Object.keys(works).length > 0))
    return '';
  return packed === '' ? address : `${address}${OWN}${packed}`;
}

export async function openOwn(player: Player, own: OwnCluster): Promise<void> {
  await player.open({ ...own, packed: await packWorks(own.works) });
}

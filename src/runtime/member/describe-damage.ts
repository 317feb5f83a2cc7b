/** Builds the one-line message that describes a corrupt log and what the operator should do. */
import { formatCount } from '../../core/text/count.ts';
import { shellQuoteFile } from '../../core/text/shell-quote.ts';
import type { NodeContext } from '../context.ts';
import type { Salvaged } from './salvage.ts';
import type { Damage } from '../storage/recover.ts';

export function describeDamage(damage: Damage, { init }: NodeContext, { state }: Salvaged): string {
  const { file, offset, reason } = damage;
  const runs = formatCount(state.runs.size, 'run');
  const directory = init.dataDir === undefined ? '' : ` ${shellQuoteFile(init.dataDir)}`;
  return (
    `The log on this disk cannot be used (${file}, byte ${offset}: ${reason}); ${runs} in it can be read. ` +
    'The log has not been changed. This node does not vote and will not start a new cluster; it is waiting for the other nodes. ' +
    `If there are none, stop the node and run: skein log recover${directory}`
  );
}

/** Builds the one-line message that describes a corrupt log and what the operator should do. */
import type { CellId } from '../../core/lib/ids.ts';
import { shellFile } from '../../core/lib/shell-word.ts';
import type { NodeContext } from '../context.ts';
import { salvageLog } from './salvage.ts';
import type { Damage } from '../storage/recover.ts';

export function describeDamage(damage: Damage, context: NodeContext, cell: CellId | ''): string {
  const { ports, init, self } = context;
  const { file, offset, reason } = damage;
  const { state } = salvageLog(ports.disk, cell, self);
  const runs = `${state.runs.size} run${state.runs.size === 1 ? '' : 's'}`;
  const folder = init.dataDir === undefined ? '' : ` ${shellFile(init.dataDir)}`;
  return (
    `The log on this disk cannot be used (${file}, byte ${offset}: ${reason}); ${runs} in it can be read. ` +
    'It is kept. This node does not vote and founds nothing: it waits for the other machines of its cell. ' +
    `If there are none, stop it and type: skein log recover${folder}`
  );
}

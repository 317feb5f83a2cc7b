/** Recognises the runs of a trigger that a node without shares, tables and packages has prepared. */
import { filesOfParam } from '../../../../core/cell/spec/files/files.ts';
import type { RunSpec } from '../../../../core/cell/spec/types.ts';

const FIELDS = ['packages', 'publishes', 'rows', 'hasFinalErrors'] as const;

/** Whether an older node has taken the empty stand-in for files on a share as the real input. */
export function keepsStandIn(stored: RunSpec, given: RunSpec): boolean {
  return Object.keys(stored.params).some((name) => {
    const [standIn, files] = [filesOfParam(stored.params, name), filesOfParam(given.params, name)];
    if (standIn?.share === undefined || standIn.size !== 0 || files === undefined) return false;
    // A real empty file can have the same CID, if it was uploaded or has a checksum.
    const isReal = (files.marks ?? files.share?.checksum) !== undefined;
    return !isReal && files.cid === standIn.cid && files.name === standIn.name;
  });
}

/** Whether an older node has dropped fields of a module when it encoded the stored run again. */
export function dropsFields(stored: RunSpec, given: RunSpec): boolean {
  const byName = new Map(stored.modules.map((module) => [module.name, module]));
  return given.modules.some((module) => {
    const original = byName.get(module.name);
    if (original?.publishes?.leftovers !== undefined && module.publishes?.leftovers === undefined)
      return true;
    return FIELDS.some((key) => original?.[key] !== undefined && module[key] === undefined);
  });
}

/** Whether a node of level 6 has dropped `cache-age` when it encoded the stored run again. */
export function dropsCacheAge(stored: RunSpec, given: RunSpec): boolean {
  return stored.retention?.cacheAgeMs !== undefined && given.retention?.cacheAgeMs === undefined;
}

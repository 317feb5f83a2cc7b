/** Converts the task IDs of a recorded workflow into module names. */
import { isModuleName } from '../pipeline/fields/module/name.ts';
import { NAME_LENGTH_MAX } from '../pipeline/limits.ts';

/**
 * Returns a valid, unique module name for each ID. Valid IDs are kept. In the others, invalid
 * characters become `_`, and a number is appended if names collide.
 */
export function moduleNames(ids: readonly string[]): string[] {
  const taken = new Set(ids.filter(isModuleName));
  return ids.map((id) => {
    if (isModuleName(id)) return id;
    const base = usable(id);
    let name = base;
    for (let number = 2; taken.has(name); number++)
      name = `${base.slice(0, NAME_LENGTH_MAX - `-${number}`.length)}-${number}`;
    taken.add(name);
    return name;
  });
}

function usable(id: string): string {
  const cleaned = id
    .replaceAll(/[^A-Za-z0-9_@.:+/-]/g, '_')
    .replaceAll(/\.{2,}/g, '_')
    .slice(0, NAME_LENGTH_MAX - 1);
  return isModuleName(cleaned) ? cleaned : `_${cleaned}`;
}

/**
 * Modules are of one kind if they have the same pipeline name, action and environment variables, as
 * the items of a list do. The module's name would not do, because every `skein exec` has the same.
 */
import type { ModuleSpec } from '../cell/spec/types.ts';
import { specOf } from '../cell/state/accessors.ts';
import type { ModuleRecord } from '../cell/state/state.ts';
import { Hasher } from '../lib/hash.ts';

/** The kind that was last computed for each action. */
const kinds = new WeakMap<
  ModuleSpec['action'],
  { readonly name: string; readonly env: ModuleSpec['env']; readonly kind: string }
>();

export function kindOfModule(module: ModuleRecord): string {
  const { action, env } = specOf(module);
  const { name } = module.run.spec;
  const known = kinds.get(action);
  if (known?.name === name && known.env === env) return known.kind;
  const kind = new Hasher()
    .text(JSON.stringify([name, action, env]))
    .digest()
    .join();
  kinds.set(action, { name, env, kind });
  return kind;
}

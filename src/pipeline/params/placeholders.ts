/**
 * Supplies placeholders for missing parameters, so that a pipeline can be previewed without them.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { parseCondition, referencesOf } from '../expressions/syntax.ts';
import { isFileType } from './given-files.ts';
import { isGiven, type ParamSpec, type ParamSpecs } from './spec.ts';

/**
 * Returns a placeholder for each missing required parameter. A pipeline with a `modules` function
 * gets none, because placeholders would generate the wrong modules.
 */
export function placeholdersFor(
  { params, generate }: { readonly params: ParamSpecs; readonly generate?: unknown },
  given: Readonly<Record<string, Json>>,
): Record<string, Json> {
  if (generate !== undefined) return {};
  return Object.fromEntries(
    Object.entries(params)
      .filter(([name, { required }]) => required && !isGiven(given, name))
      .map(([name, spec]) => [name, standIn(name, spec)]),
  );
}

function standIn(name: string, { type, min, max, enum: values }: ParamSpec): Json {
  if (isFileType(type))
    return type === 'file'
      ? { kind: 'file', cid: 'unknown', name, size: 0, count: 1 }
      : { kind: 'tree', cid: 'unknown', name: '', size: 0, count: 1 };
  const [first] = values;
  if (first !== undefined) return first;
  if (type === 'string') return '';
  return type === 'boolean' ? false : (min ?? max ?? 0);
}

/** Whether an expression depends on one of these parameters. */
export function readsAny(text: string, names: Readonly<Record<string, Json>>): boolean {
  if (Object.keys(names).length === 0) return false;
  return referencesOf(parseCondition(text), text).some(
    ({ context, path: [name] }) =>
      context === 'params' && (name === undefined || Object.hasOwn(names, name)),
  );
}

/** Values in place of those that nobody gave, for whoever looks at a pipeline and runs nothing. */
import type { Json } from '../../core/cell/spec/types.ts';
import { parseCondition, referencesOf } from '../expressions/syntax.ts';
import { isFileType } from './given-files.ts';
import type { ParamSpec, ParamSpecs } from './spec.ts';

/**
 * By name, for the required parameters that are not given. None for a pipeline that makes its modules from them: those
 * would be the modules of another run.
 */
export function standInsFor(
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

function isGiven(given: Readonly<Record<string, Json>>, name: string): boolean {
  return Object.hasOwn(given, name) && given[name] !== null;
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

/** The texts that stand for files, parameters and items in cache keys. They must not change. */
import { Hasher } from '../../lib/hash.ts';
import { jsonText } from '../../lib/json-text.ts';
import { contentText, filesOfParam } from '../spec/files/files.ts';
import { DIGEST_BYTES } from '../spec/limits.ts';
import type { FilesRef, RunSpec } from '../spec/types.ts';
import { hashItem, itemSource } from '../state/foreach.ts';
import type { ModuleRecord } from '../state/state.ts';

export function itemText(module: ModuleRecord, digests: string): string {
  const length = 2 * DIGEST_BYTES;
  if (digests !== '') return digests.slice(module.item * length, (module.item + 1) * length);
  const source = itemSource(module);
  if (source.type === 'value') return jsonText([source.value, source.written ?? null]);
  const hasher = new Hasher().text(source.files.name);
  hashItem(hasher, module);
  return hasher.hex();
}

export function sorted<T>(record: Readonly<Record<string, T | undefined>>): [string, T][] {
  return Object.entries(record)
    .filter((entry): entry is [string, T] => entry[1] !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Memoises the digests of parameters, which may be large and are shared by all modules. */
const paramDigests = new WeakMap<RunSpec, Map<string, string>>();

export function paramDigest(spec: RunSpec, name: string): string {
  let known = paramDigests.get(spec);
  if (known === undefined) paramDigests.set(spec, (known = new Map<string, string>()));
  let digest = known.get(name);
  if (digest === undefined) {
    const files = filesOfParam(spec.params, name);
    const text = files === undefined ? jsonText(spec.params[name]) : filesText(files);
    known.set(name, (digest = new Hasher().text(text).hex()));
  }
  return digest;
}

export function filesText(files: FilesRef): string {
  return `${files.kind} ${contentText(files)} ${files.name}`;
}

const listModulesBySpec = new WeakMap<RunSpec, ReadonlySet<number>>();

/** Returns the positions of the modules that have a `foreach` or produce the list of one. */
export function listModules(spec: RunSpec): ReadonlySet<number> {
  let positions = listModulesBySpec.get(spec);
  if (positions === undefined) {
    const all = spec.modules.flatMap(({ foreach }, at) =>
      foreach === undefined ? [] : 'module' in foreach.source ? [at, foreach.source.module] : [at],
    );
    listModulesBySpec.set(spec, (positions = new Set(all)));
  }
  return positions;
}

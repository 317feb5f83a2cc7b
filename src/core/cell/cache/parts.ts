/**
 * Lists what a module is given, as far as its run's spec decides it; `run-parts.ts` adds the rest.
 * The cache key is the hash of these parts. `--resume` and `module explain` compare them.
 */
import { CONTEXT_BITS } from './context-bits.ts';
import { scriptOf } from '../../../records/actions.ts';
import { jsonText } from '../../lib/json-text.ts';
import { contentText, filesOf, filesOfParam } from '../spec/files/files.ts';
import { itemBase } from '../spec/files/item-files.ts';
import { SOURCE_VARIABLE } from '../spec/files/source.ts';
import type { FilesRef, ModuleSpec, RunSpec } from '../spec/types.ts';
import { releasedFields } from '../../../upgrade/state/cache/scope.ts';
import { cacheScope, withheldFile } from './scope.ts';
import { getsTypes, typeOfParam } from '../spec/python-number-types.ts';
import { CPUS_TOOL } from '../spec/builtin-tools.ts';
import { wholeCpus } from './cpu-count.ts';
import { sorted, paramDigest, filesText } from './part-texts.ts';

/** The kinds of part. They are hashed, so renaming one invalidates stored keys. */
export const cachePartKinds = [
  'command',
  'variable',
  'parameter',
  'source',
  'pipeline-file',
  'input',
  'dependency',
  'outputs',
  'setting',
  'name',
  'item',
  'index',
] as const;

export interface CachePart {
  readonly kind: (typeof cachePartKinds)[number];
  /** The name of the variable, parameter, input or dependency, or '' for a kind with one part. */
  readonly name: string;
  /** Text that differs whenever the part does. */
  readonly text: string;
  /** The bit of `Outcome.unread` that removes this part from the key, or 0 if it always counts. */
  readonly unless: number;
  /** The files of a part that stands for one file or directory. */
  readonly files?: FilesRef;
  /** Set if no old key (`src/upgrade/state/cache`) covered the part. */
  readonly isNew?: true;
  /** Set if the part describes what a dependency did, because it has no outputs. */
  readonly isWork?: true;
}

export function part(kind: CachePart['kind'], name: string, text: string, unless = 0): CachePart {
  return { kind, name, text, unless };
}

/** Returns a part that no old key covered. */
export function newPart(...fields: Parameters<typeof part>): CachePart {
  return { ...part(...fields), isNew: true };
}

/** Returns the parts that follow from a module's definition and the submitted values and files. */
export function specParts(spec: RunSpec, template: number): CachePart[] {
  const module = spec.modules[template]!;
  const scope = cacheScope(spec, template);
  const { action, env, files, checkpoint, ...settings } = scope.fields;
  const { inputs, ...outputs } = files ?? filesOf(module);
  const { trigger, ...runFields } = scope.runFields;
  const derived = {
    trigger,
    checkpoint: checkpoint?.folder,
    foreach: itemBase(module) || undefined,
  };
  // A function can find out that a parameter exists without reading it.
  const paramParts = (name: string, digest: string): CachePart[] =>
    scope.watchedParams.includes(name)
      ? [part('parameter', name, ''), part('parameter', name, digest, CONTEXT_BITS.params)]
      : [part('parameter', name, digest)];
  const typeParts = (name: string): CachePart[] => {
    const type = typeOfParam(spec, name);
    const unless = scope.watchedParams.includes(name) ? CONTEXT_BITS.params : 0;
    return type === 0 ? [] : [newPart('parameter', name, jsonText(type), unless)];
  };
  const nameParts = (name: string, text: string, isNamed: boolean): CachePart[] =>
    isNamed || scope.isFunction ? [part('name', name, text, isNamed ? 0 : CONTEXT_BITS.names)] : [];
  return [
    part('command', '', jsonText(action)),
    ...sorted({ ...spec.env, ...env }).map(([name, value]) => part('variable', name, value)),
    ...sorted(scope.visibleParams).flatMap(([name]) => paramParts(name, paramDigest(spec, name))),
    ...(getsTypes(spec, module)
      ? sorted(scope.visibleParams).flatMap(([name]) => typeParts(name))
      : []),
    ...inputs.flatMap((input) =>
      'param' in input
        ? inputParts(module, input.variable, filesOfParam(spec.params, input.param))
        : [],
    ),
    part('outputs', '', jsonText(outputs)),
    ...sorted<unknown>({ ...settings, ...runFields }).map(([name, value]) =>
      (releasedFields.includes(name) ? part : newPart)('setting', name, jsonText(value)),
    ),
    ...sorted<unknown>(derived).map(([name, value]) => part('setting', name, jsonText(value))),
    ...nameParts('module', module.name, scope.namesModule),
    ...nameParts('pipeline', spec.name, scope.namesRun),
  ];
}

/** Returns what a module learns about its resources: `SKEIN_MEMORY`, `SKEIN_CPUS` or Python's threads. */
export function resourceParts(
  { action, requires }: ModuleSpec,
  { memory, cpu } = requires,
): CachePart[] {
  if (action.type === 'python' && requires.cpu >= 2)
    return [newPart('setting', 'requires.cpu', String(Math.floor(requires.cpu)))];
  const hasMemory = memory !== 0 && scriptOf(action) !== undefined;
  const readsCpus = Object.hasOwn(requires.tools, CPUS_TOOL);
  return [
    ...(hasMemory ? [newPart('setting', 'requires.memory', String(memory))] : []),
    ...(readsCpus ? [newPart('setting', 'requires.cpu', String(wholeCpus(cpu)))] : []),
  ];
}

function inputParts(
  module: ModuleSpec,
  variable: string,
  files: FilesRef | undefined,
): CachePart[] {
  if (files === undefined) return [part('input', variable, '')];
  if (variable !== SOURCE_VARIABLE)
    return [{ ...part('input', variable, filesText(files)), files }];
  const { cache, cacheHints: hints } = module;
  const whole = contentText(files);
  if (cache !== true || hints === undefined || hints.pipelineFile === '')
    return [{ ...part('source', '', whole), files }];
  const others = { ...part('source', '', hints.sourceDigest), files };
  return withheldFile(module) === ''
    ? [others, part('pipeline-file', hints.pipelineFile, whole)]
    : [others];
}

export interface Difference extends CachePart {
  readonly change: 'was added' | 'changed' | 'was removed';
  readonly earlier?: FilesRef | undefined;
}

/** Returns the parts in which two executions differ. */
export function differences(
  earlier: readonly CachePart[],
  later: readonly CachePart[],
): Difference[] {
  const [before, after] = [byName(earlier), byName(later)];
  const found: Difference[] = [];
  for (const [key, one] of after) {
    const old = before.get(key);
    if (old === undefined) found.push({ ...one, change: 'was added' });
    else if (old.text !== one.text) found.push({ ...one, change: 'changed', earlier: old.files });
  }
  for (const [key, one] of before)
    if (!after.has(key)) found.push({ ...one, change: 'was removed' });
  // The part for the pipeline file also changes with every other source file.
  const hasSource = found.some(({ kind }) => kind === 'source');
  return found.filter(({ kind }) => kind !== 'pipeline-file' || !hasSource);
}

/** Joins the parts of the same kind and name, such as those of an input with several producers. */
function byName(parts: readonly CachePart[]): Map<string, CachePart> {
  const joined = new Map<string, CachePart>();
  for (const one of parts) {
    const key = `${one.kind} ${one.name}`;
    joined.set(key, { ...one, text: `${joined.get(key)?.text ?? ''}${one.text}` });
  }
  return joined;
}

const subjects: Readonly<Record<CachePart['kind'], (name: string) => string>> = {
  command: () => 'the command or function',
  variable: (name) => `environment variable ${name}`,
  parameter: (name) => `parameter ${name}`,
  source: () => 'source files',
  'pipeline-file': (name) => `source file ${name}`,
  input: (name) => `input ${name}`,
  dependency: (name) => `the result of dependency ${name}`,
  outputs: () => '`outputs`',
  setting: (name) => (name === 'strictCache' ? '`cache: strict`' : `\`${name}\``),
  name: (name) => `the name of the ${name}`,
  item: (name) => `the item's ${name || 'file'}`,
  index: () => "the item's index",
};

/** Names a part to users. */
export function subjectOf({
  kind,
  name,
  isWork,
}: Pick<CachePart, 'kind' | 'name' | 'isWork'>): string {
  return isWork === true ? `the work of dependency ${name}` : subjects[kind](name);
}

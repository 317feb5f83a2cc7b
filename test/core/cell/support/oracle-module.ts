/** What the slow model knows of one module, and the rules that need no more than that. */
import { versionFits } from '../../../../src/core/lib/version-range.ts';
import type { Capabilities, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';

export interface PastClaim {
  readonly fence: number;
  readonly node: string;
  /** Session that holds it, 0 = ended. */
  session: number;
  /** Told to stop by this session's node, which did not say yet that it did. 0 = no. */
  ending: number;
  /** While it lives: it was executed, waits for copies, and holds nothing. */
  free: boolean;
  /** Its failure was counted. */
  counted: boolean;
  lost: boolean;
  /** Of an earlier generation. */
  old: boolean;
}

export interface OracleModule {
  readonly spec: ModuleSpec;
  final: '' | 'succeeded' | 'failed' | 'skipped' | 'cancelled';
  claims: PastClaim[];
  /** The live claim; of two executions the first; of none the one that lived last. */
  current: PastClaim | undefined;
  /** Since the last claim there was a hedge. */
  hedged: boolean;
  /** Given up for lost, in the order in which they were: a success of one of the last 16 still counts. */
  setAside: PastClaim[];
  failures: number;
  /** What it asks for by now. */
  memory: number;
  losses: number;
  values: string;
  generation: number;
  /** Nodes that have what it left. */
  holders: string[];
  hasFiles: boolean;
  inputsMissed: number;
  /** Of an item of a `foreach`: the module that it is of. */
  readonly of: OracleModule | undefined;
  /** Of a module with `foreach` whose list is known. */
  items: OracleModule[] | undefined;
  /** What its open condition came to. */
  answer: number | undefined;
}

export interface OracleSession {
  readonly node: string;
  readonly boot: string;
  readonly capabilities: Capabilities;
}

export function newModule(spec: ModuleSpec, of: OracleModule | undefined): OracleModule {
  return {
    spec,
    final: '',
    claims: [],
    current: undefined,
    hedged: false,
    setAside: [],
    failures: 0,
    memory: spec.requires.memory,
    losses: 0,
    values: '',
    generation: 1,
    holders: [],
    hasFiles: false,
    inputsMissed: 0,
    of,
    items: undefined,
    answer: undefined,
  };
}

/** All that a failure can be called. */
export function endsOf(code: string, exitCode: number | null): string[] {
  if (code === 'MODULE_EXIT') return [code, `${exitCode}`];
  if (code !== 'MODULE_MEMORY') return [code];
  return exitCode === null ? [code, 'MODULE_SIGNAL'] : [code, 'MODULE_EXIT', `${exitCode}`];
}

export function isInVain({ spec: { retry } }: OracleModule, ends: readonly string[]): boolean {
  return retry.never?.some((end) => ends.includes(end)) === true;
}

export function isTriedAgain(module: OracleModule, ends: readonly string[]): boolean {
  const { retry } = module.spec;
  if (isInVain(module, ends)) return false;
  return retry.only === undefined || retry.only.some((end) => ends.includes(end));
}

/** It is not executed: its items are. */
export function isTemplate({ spec, of }: OracleModule): boolean {
  return spec.foreach !== undefined && of === undefined;
}

/** What a module with `foreach` goes over, among the modules of its run; undefined = nothing that is a list. */
export function listOf(
  modules: readonly OracleModule[],
  { spec }: OracleModule,
): readonly unknown[] | undefined {
  const { source } = spec.foreach!;
  if (source.type === 'list') return source.values;
  if (!('module' in source)) return undefined;
  const from = modules[source.module]!;
  // What failed has left nothing.
  if (from.items !== undefined)
    return from.items.filter(({ final }) => final === '' || final === 'succeeded');
  const value = (JSON.parse(from.values === '' ? '{}' : from.values) as Record<string, unknown>)[
    source.output
  ];
  return Array.isArray(value) ? value : undefined;
}

export function fits(
  { requires, action }: ModuleSpec,
  { labels, gpus, tools, os, arch, functions }: Capabilities,
): boolean {
  const labelled = requires.labels.every((label) => {
    const [name = '', value] = label.split('=');
    if (label === 'gpu' && gpus.length > 0) return true;
    return name in labels && (value === undefined || labels[name] === value);
  });
  const equipped = Object.entries(requires.tools).every(
    ([tool, range]) => tool in tools && versionFits(tools[tool]!, range),
  );
  const placed =
    (requires.os.length === 0 || requires.os.includes(os)) &&
    (requires.arch.length === 0 || requires.arch.includes(arch));
  return (
    labelled &&
    equipped &&
    placed &&
    (action.type !== 'registered' || functions.includes(action.function))
  );
}

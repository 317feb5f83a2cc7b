/** The contents of result packs, and copies of records with their packed parts filled in. */
import { isRecord } from '../../../../records/json.ts';
import type { Cid } from '../../../lib/ids.ts';
import type { Outcome, PackRef } from '../../spec/types.ts';
import type { Printed } from '../files/execution-log.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';
import { parseValues, plainValues, stringify } from '../../../lib/values/output-values.ts';

/** The entries of a pack by `entryKey`. Each is the values of one module, or one `logEntry`. */
export type Pack = ReadonlyMap<string, Outcome['values']>;
export type LoadedPacks = ReadonlyMap<Cid, Pack>;

export function packText(pack: Pack): string {
  return stringify(Object.fromEntries(pack));
}

/** Returns undefined if the text is not a pack. */
export function parsePack(text: string): Pack | undefined {
  let parsed: unknown;
  try {
    parsed = parseValues(text, 2);
  } catch {
    return undefined;
  }
  const isPack = isRecord(parsed) && Object.values(parsed).every(isRecord);
  return isPack ? new Map(Object.entries(parsed as Record<string, Outcome['values']>)) : undefined;
}

export function logEntry({ tail, logIndex }: Printed): Record<string, string> {
  return logIndex === undefined ? { tail } : { tail, logIndex };
}

function entryOf(ref: PackRef | undefined, packs: LoadedPacks): Outcome['values'] | undefined {
  return ref && packs.get(ref.cid)?.get(ref.key);
}

export function withValues(outcome: Outcome, packs: LoadedPacks): Outcome {
  const values = entryOf(outcome.packedValues, packs);
  if (values === undefined) return outcome;
  const { packedValues: _ref, valuesCut: _cut, ...rest } = outcome;
  return { ...rest, values };
}

function withLog<T extends Printed>(printed: T, packs: LoadedPacks): T {
  const { tail, logIndex } = plainValues(entryOf(printed.packedLog, packs) ?? {});
  if (typeof tail !== 'string') return printed;
  const { packedLog: _ref, ...rest } = printed;
  return { ...rest, tail, ...(typeof logIndex === 'string' && { logIndex }) } as T;
}

/** Returns a copy of a module with what `packs` hold of it. Other references stay as they are. */
export function filledModule(
  module: ModuleRecord,
  packs: LoadedPacks,
  run = module.run,
): ModuleRecord {
  const { outcome, executions } = module;
  return {
    ...module,
    run,
    // Results are memoised by outcome, so the copy must not share one with the state.
    outcome: outcome && withLog(withValues({ ...outcome }, packs), packs),
    executions: executions.map((execution) => withLog(execution, packs)),
    valuesDigest: null,
    inputsHash: '',
  };
}

/** Returns a copy of a run that consists of `filledModule`s. */
export function filledRun(run: RunRecord, packs: LoadedPacks): RunRecord {
  const modules: ModuleRecord[] = [];
  const copy: RunRecord = { ...run, modules, expansions: new Map(run.expansions) };
  for (const module of run.modules) modules.push(filledModule(module, packs, copy));
  return copy;
}

/** Returns a run with its packed values filled in. */
export type FillValues = (run: RunRecord) => RunRecord;

/**
 * The `pack` and `unpack` commands, which move results between the state and blobs. Both match
 * entries by the digest of their content, so a repeated or late command cannot alter a result.
 */
import { jsonProblem } from '../../lib/json-text.ts';
import { sortedByName } from '../../lib/values/output-values.ts';
import { forgetDerived, replaceOutcome } from '../rules/partitions/foreign-results.ts';
import type { CommandOf } from '../spec/commands.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import type { Outcome, PackRef } from '../spec/types.ts';
import { findRun, specOf } from '../state/accessors.ts';
import { withoutTail, type Printed } from '../state/files/execution-log.ts';
import { setExecutions } from '../state/mutate.ts';
import { logEntry, parsePack, withValues } from '../state/packs/contents.ts';
import { entryKey } from '../state/packs/refs.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state/state.ts';
import { forgetResult } from '../rules/reuse/cache.ts';

type RefOf = (entry: Outcome['values']) => PackRef | undefined;

/** Whether rules still read a run's values, because it is live or a live run resumes it. */
export function areValuesInUse(state: CellState, run: RunRecord): boolean {
  if (!run.summary) return true;
  for (const { summary, spec } of state.runs.values())
    if (!summary && spec.resumes !== undefined && findRun(state, spec.resumes.run) === run)
      return true;
  return false;
}

/** The answer to a `wait` stays in the state, because merges and repeated answers read it. */
export function hasPackableValues(module: ModuleRecord): boolean {
  const { outcome } = module;
  return outcome !== null && outcome.valuesCut !== true && specOf(module).wait === undefined;
}

export function pack(state: CellState, command: CommandOf<'pack'>): Applied {
  const { kind, cid, size } = command;
  const run = state.runs.get(command.run);
  if (run === undefined) return rejected('RUN_NOT_FOUND', `run ${command.run} does not exist`);
  if (kind === 'values' && areValuesInUse(state, run))
    return rejected('RUN_LIVE', `the values of run ${run.shortId} are in use`);
  const keys = new Set(command.keys);
  const refOf: RefOf = (entry) => {
    const key = entryKey(entry);
    return keys.has(key) ? { cid, size, key } : undefined;
  };
  for (const index of command.modules) {
    const module = run.modules[index];
    if (module !== undefined) (kind === 'values' ? packValues : packLogs)(state, module, refOf);
  }
  return { reply: ok, events: [] };
}

function packValues(state: CellState, module: ModuleRecord, refOf: RefOf): void {
  const packedValues = hasPackableValues(module) ? refOf(module.outcome!.values) : undefined;
  if (packedValues === undefined) return;
  replaceOutcome(state, module, { ...module.outcome!, values: {}, valuesCut: true, packedValues });
  forgetDerived(state, module);
}

function packLogs(state: CellState, module: ModuleRecord, refOf: RefOf): void {
  const packed = <T extends Printed>(printed: T): T => {
    const packedLog = printed.packedLog === undefined ? refOf(logEntry(printed)) : undefined;
    return packedLog === undefined ? printed : { ...withoutTail(printed), packedLog };
  };
  if (module.outcome !== null) replaceOutcome(state, module, packed(module.outcome));
  if (module.executions.length > 0) setExecutions(state, module, module.executions.map(packed));
}

export function unpack(state: CellState, { run, cid, content }: CommandOf<'unpack'>): Applied {
  const entries = parsePack(content);
  const isIntact = ([key, entry]: [string, Outcome['values']]): boolean =>
    jsonProblem(entry) === undefined && entryKey(entry) === key;
  if (entries === undefined || ![...entries].every(isIntact))
    return rejected('BLOB_INVALID', `${cid} is not a pack of results`);
  const packs = new Map([[cid, entries]]);
  for (const module of state.finished.get(run)?.modules ?? []) {
    if (module.outcome?.packedValues?.cid !== cid) continue;
    const outcome = withValues(module.outcome, packs);
    // A pack has the order of its writer's memory, which not every snapshot would keep.
    const values = outcome.keepsOrder === true ? outcome.values : sortedByName(outcome.values);
    replaceOutcome(state, module, { ...outcome, values });
    forgetDerived(state, module);
  }
  return { reply: ok, events: [] };
}

/** The references stay, because a node with a copy may return. */
export function packLost(state: CellState, { run, cid }: CommandOf<'packLost'>): Applied {
  for (const module of state.runs.get(run)?.modules ?? [])
    if (module.outcome?.packedValues?.cid === cid) forgetResult(state, module);
  return { reply: ok, events: [] };
}

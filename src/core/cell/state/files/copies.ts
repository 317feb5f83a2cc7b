/**
 * Tracks the replication of output files: how many nodes must have them before a result counts,
 * which nodes have them, and which modules still need them. A holder is a node rather than a
 * session, so its copies count again as soon as it reconnects. See src/core/cell/README.md.
 */
import type { NodeId } from '../../../lib/ids.ts';
import { mutant } from '../../../lib/mutants.ts';
import type { Outcome } from '../../spec/run-types.ts';
import { specOf } from '../accessors.ts';
import { blobsOfOutcome, filesOf } from '../../spec/files/files.ts';
import { HOLDERS_MAX, NAME_LENGTH_MAX, UNABLE_MAX } from '../../spec/limits.ts';
import { isSharePath } from '../../spec/shares/share-path.ts';
import { editModule } from '../mutate.ts';
import { isFinal, isRunFinal, type CellState, type ModuleRecord } from '../state.ts';
import type { LostItem, ModuleSpec, ResultItem, RunSpec } from '../../spec/types.ts';
import { isDelivered } from './delivery.ts';
import { givesFiles, passesFailedFiles } from '../failed-files/rule.ts';
import { goesByRow } from '../conditions.ts';

/**
 * The number of copies required for a run's final artifacts and for the outputs of effectful
 * modules.
 */
const SAFE_COPIES = 2;

/**
 * Returns the file outputs of other modules that a module consumes, as inputs or as its `foreach`
 * list.
 */
export function consumedFiles(
  module: ModuleSpec,
): { readonly module: number; readonly output: string }[] {
  const taken = filesOf(module).inputs.flatMap((input) => ('param' in input ? [] : [input]));
  return module.foreach?.source.type === 'files' ? [...taken, module.foreach.source] : taken;
}

/** Returns the outputs that a module keeps from being final artifacts. Publishing does not. */
export function intermediateFiles(module: ModuleSpec): ReturnType<typeof consumedFiles> {
  return module.publishes === undefined ? consumedFiles(module) : [];
}

const givenBySpec = new WeakMap<RunSpec, ReadonlySet<number>>();

/**
 * Returns the positions of the modules that produce final artifacts, which are file outputs that no
 * other module consumes.
 */
function finalArtifactModules(spec: RunSpec): ReadonlySet<number> {
  const known = givenBySpec.get(spec);
  if (known !== undefined) return known;
  const given = new Set<number>();
  const taken = new Set(
    spec.modules.flatMap((module) =>
      intermediateFiles(module).map((input) => `${input.module} ${input.output}`),
    ),
  );
  for (const [index, module] of spec.modules.entries())
    if (filesOf(module).outputs.some(({ name }) => !taken.has(`${index} ${name}`)))
      given.add(index);
  givenBySpec.set(spec, given);
  return given;
}

export function makesFinalArtifacts(spec: RunSpec, index: number): boolean {
  return finalArtifactModules(spec).has(index);
}

/**
 * Returns how many copies of a module's files must exist before its result counts, or 0 if it has
 * no file outputs.
 * @param maker The node that runs the module, if it is known.
 */
export function copiesWanted(spec: RunSpec, index: number, maker?: string): number {
  const module = spec.modules[index]!;
  if (filesOf(module).outputs.length === 0) return 0;
  // The outputs of an effectful module cannot be made again, so `oneCopy` does not apply to them.
  if (module.effectful) return SAFE_COPIES;
  // Neither can those of a failed module, or of the other items of its `foreach`.
  if (passesFailedFiles(spec, index)) return SAFE_COPIES;
  if (spec.oneCopy === true || isMadeBesideClient(spec, module, maker)) return 1;
  return makesFinalArtifacts(spec, index) ? SAFE_COPIES : 1;
}

/**
 * Whether a result is made on its client's machine, whose loss ends the client too. A module that
 * uses a share does not qualify, because it may have changed files there, and is unsafe to repeat.
 */
function isMadeBesideClient(spec: RunSpec, module: ModuleSpec, maker: string | undefined): boolean {
  if (spec.isReaderLocal !== true || maker === undefined || maker !== spec.readerNode) return false;
  return !Object.keys(module.requires.tools).some(isSharePath);
}

/** Returns the holders of a module's files that have an open session. */
export function presentHolders(
  { sessionOfNode }: CellState,
  { holders }: Pick<ModuleRecord, 'holders'>,
): NodeId[] {
  return holders.filter((node) => sessionOfNode.has(node));
}

/** Whether nodes store anything of an outcome's artifacts. Of delivered ones, they keep only lists. */
export function hasStoredFiles(outcome: Outcome | null): boolean {
  if (outcome?.files === undefined) return false;
  return outcome.delivery === undefined || blobsOfOutcome(outcome).length > 0;
}

/** Whether a module has file outputs that others can use, and its run is still in the state. */
export function isRecorded({ runs }: CellState, module: ModuleRecord): boolean {
  const { run, outcome } = module;
  return hasStoredFiles(outcome) && givesFiles(module) && runs.get(run.number) === run;
}

/**
 * Returns the run number, position and current generation by which log commands identify a module.
 */
export function itemOf({ run, index, generation }: ModuleRecord): LostItem {
  return { run: run.number, module: index, generation };
}

/**
 * Whether too few nodes have the files of a result, although another node could still store a copy.
 */
export function lacksCopies(
  state: CellState,
  { run, template }: ModuleRecord,
  { holders = [], unable = [] }: ResultItem,
): boolean {
  // The first holder is the node that ran the module.
  const wanted = copiesWanted(run.spec, template, holders[0]);
  if (wanted === 0 || mutant(state.hooks, 'copies-not-demanded')) return false;
  const present = new Set(holders.filter((node) => state.sessionOfNode.has(node)));
  if (present.size >= wanted || unable.length >= UNABLE_MAX) return false;
  for (const { nodeId } of state.sessions.values())
    if (!present.has(nodeId) && !unable.includes(nodeId)) return true;
  return false;
}

export function keepHolders(
  state: CellState,
  module: ModuleRecord,
  holders: readonly NodeId[],
): void {
  const fit = [...new Set(holders)].filter(
    (node) => node !== '' && node.length <= NAME_LENGTH_MAX && node.isWellFormed(),
  );
  editModule(state, module).holders = fit.slice(0, HOLDERS_MAX);
}

/**
 * Whether an unfinished module consumes a file output of this module. With `idle`, running
 * consumers are ignored.
 */
function hasConsumers({ run, template }: ModuleRecord, idle: boolean): boolean {
  for (let at = run.childStart[template]!; at < run.childStart[template + 1]!; at++) {
    const child = run.modules[run.childList[at]!]!;
    if (isFinal(child.phase) || (idle && child.phase === 'claimed')) continue;
    const expansion = child.phase === 'expanded' ? run.expansions.get(child.index)! : undefined;
    // Use the counters instead of scanning the items. There may be 10,000 items, and this function
    // may be called once for each.
    if (expansion !== undefined && expansion.open - (idle ? expansion.claimed : 0) === 0) continue;
    if (consumedFiles(specOf(child)).some((input) => input.module === template)) return true;
  }
  return false;
}

/** Whether a module produced files that its live run could still use. */
function mayBeOfUse(module: ModuleRecord): boolean {
  const { run, outcome } = module;
  if (outcome?.files === undefined || !givesFiles(module) || isRunFinal(run.phase)) return false;
  if (isDelivered(module)) return false;
  // In a run with conditions, a dependant may use the outputs of a partly failed `foreach`.
  return run.flow !== null || !isLeftOver(module);
}

/**
 * Whether a module is an item whose `foreach` module ended without succeeding. The failure of
 * another row does not count for an independent one.
 */
function isLeftOver({ run, template, item }: ModuleRecord): boolean {
  const list = run.modules[template]!;
  return item !== -1 && isFinal(list.phase) && list.phase !== 'succeeded' && !goesByRow(list);
}

/** Whether a run waits for the confirmation of an item's reused files, but cannot rebuild them. */
export function isAwaitedLeftOver(module: ModuleRecord): boolean {
  return module.run.unconfirmed.has(module.index) && isLeftOver(module);
}

/**
 * Whether a live run still needs a module's files, as inputs of unfinished modules or as final
 * artifacts.
 */
export function areFilesWanted(module: ModuleRecord): boolean {
  return (
    mayBeOfUse(module) &&
    (finalArtifactModules(module.run.spec).has(module.template) || hasConsumers(module, false))
  );
}

/**
 * Whether a module is never run again to replace its lost files. Modules that clean up or continue
 * after a failure run with the files that remain.
 */
export function isNeverRebuilt(module: ModuleRecord): boolean {
  return (
    module.phase === 'failed' || isLeftOver(module) || (module.run.flow?.ending ?? null) !== null
  );
}

/**
 * Whether a module must run again if its files are lost. It must if the files are final artifacts,
 * belong to an unconfirmed reused result, or have a consumer that has not started. A running
 * consumer may already have fetched the files, and reports an error if it cannot.
 */
export function mustRebuildIfLost(module: ModuleRecord): boolean {
  const { run, index, template } = module;
  if (isNeverRebuilt(module)) return false;
  return (
    mayBeOfUse(module) &&
    (finalArtifactModules(run.spec).has(template) ||
      run.unconfirmed.has(index) ||
      hasConsumers(module, true))
  );
}

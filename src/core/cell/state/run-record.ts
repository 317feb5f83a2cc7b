/** Builds the record of a run from its spec, on submission and when a snapshot is restored. */
import type { LogIndex, NodeId, RunId, RunNumber } from '../../lib/ids.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import { newRunConditions } from './conditions.ts';
import { requirementOf, type Requirement } from '../spec/matching.ts';
import { childrenOf, type Children } from '../spec/needs.ts';
import { shortIdOf } from '../spec/run-id.ts';
import type { Origin } from './lineage/lineage-state.ts';
import {
  phaseOrdinal,
  type EarlierClaim,
  type ModuleRecord,
  type PastExecution,
  type RunRecord,
  type Writable,
} from './state.ts';
import { modulePhases } from '../spec/events.ts';
import type { EarlierExecution, ModuleSpec, RunSpec } from '../spec/types.ts';
import { userOf } from './users/user.ts';
import { newWavesInSlices } from './waves.ts';
import { perTemplate } from '../spec/templates.ts';

/** Building the record of one module costs this many `Slice` steps. */
const MODULE_STEPS = 60;

const graphs = perTemplate<Children>();
/** The requirements of a template's modules, by position. The first run fills them in. */
const sharedRequirements = perTemplate<Requirement[]>();

const none: readonly never[] = [];
const noExpansions: RunRecord['expansions'] = new Map();

/** Returns the record of a new run, in which every module is waiting or ready. */
export function newRun(
  home: Origin,
  number: RunNumber,
  spec: RunSpec,
  requestKey: string,
  at: number,
  revision: LogIndex,
): RunRecord {
  return runToCompletion((slice) =>
    newRunInSlices(
      { home, number, spec, requestKey, at, revision },
      graphs(spec.modules, () => childrenOf(spec.modules)),
      slice,
    ),
  );
}

export interface NewRun {
  /** The cell that the run was submitted to, and its number there. */
  readonly home: Origin;
  readonly number: RunNumber;
  readonly spec: RunSpec;
  readonly requestKey: string;
  /** The log time at which the run is accepted. */
  readonly at: number;
  readonly revision: LogIndex;
}

export function* newRunInSlices(
  { home, number, spec, requestKey, at, revision }: NewRun,
  children: Children,
  slice: Slice,
): Generator<undefined, RunRecord> {
  const requirements = new Map<string, Requirement>();
  const shared = sharedRequirements(spec.modules, () => []);
  const modules: ModuleRecord[] = [];
  const counts = modulePhases.map(() => 0);
  const shortId = shortIdOf(home.cell, home.number);
  const run: Writable<RunRecord> = {
    number,
    runId: `${shortId}-${home.cell}` as RunId,
    shortId,
    spec,
    summary: false,
    requestKey,
    source: null,
    rerunOf: 0,
    rerunOfId: '',
    shared: false,
    wasStored: false,
    phase: 'queued',
    submittedAt: at,
    startedAt: 0,
    finishedAt: 0,
    reason: '',
    paused: null,
    pauses: null,
    legacyKeyPrefix: '',
    startedBy: '',
    tokenId: '',
    slotsMax: 0,
    user: userOf({ startedBy: '', tokenId: '', slotsMax: 0, spec }),
    cancelCode: '',
    earlierRuns: none,
    images: none,
    turn: 0,
    deferred: null,
    hasFailed: false,
    spared: none,
    streams: false,
    itemsMax: 0,
    modules,
    expansions: noExpansions,
    unconfirmed: new Set(),
    childStart: children.childStart,
    childList: children.childList,
    counts,
    group: null,
    flow: newRunConditions(spec.modules),
    waves:
      spec.policy?.barrier === 'wave'
        ? yield* newWavesInSlices(spec.modules, children, slice)
        : null,
    remade: 0,
    hedges: 0,
    awaitingCopies: 0,
    milliCpuUsed: 0,
    raised: 0,
    valuesBytes: 0,
    tailsLength: 0,
    revision,
  };
  for (const [index, module] of spec.modules.entries()) {
    // Decoded modules share the objects of their template.
    const previous = spec.modules[index - 1];
    const isAlike = previous?.requires === module.requires && previous.action === module.action;
    const requirement = isAlike
      ? modules.at(-1)!.requirement
      : (shared[index] ??= internRequirement(requirements, module));
    modules.push(newModule(run, index, module, requirement));
    counts[phaseOrdinal[firstPhase(module)]]!++;
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
  // A copy has no spare capacity, which would be most of a small run's array.
  run.modules = modules.slice();
  return run;
}

/**
 * Returns a module's initial phase. A module with `foreach` or `if` starts as `waiting` even if it
 * has no dependencies, until its list or condition has been evaluated.
 */
function firstPhase(module: ModuleSpec): 'ready' | 'waiting' {
  return module.needs.length === 0 && !needsEvaluation(module) ? 'ready' : 'waiting';
}

/** Whether a module has a list, a condition or a wait, and so does not start out ready. */
export function needsEvaluation({ foreach, condition, wait }: ModuleSpec): boolean {
  return (foreach ?? condition ?? wait) !== undefined;
}

/**
 * Returns the interned requirement of a module, so that a run of 100,000 modules holds only a few
 * such objects.
 */
export function internRequirement(
  known: Map<string, Requirement>,
  module: Pick<ModuleSpec, 'requires' | 'action' | 'fixedPath'>,
): Requirement {
  const requirement = requirementOf(module);
  const before = known.get(requirement.key);
  if (before !== undefined) return before;
  known.set(requirement.key, requirement);
  return requirement;
}

const noEarlier: readonly EarlierClaim[] = [];
const noExecutions: readonly EarlierExecution[] = [];
const noPast: readonly PastExecution[] = [];
const noHolders: readonly NodeId[] = [];

/**
 * Returns the record of a new module.
 * @param item Set for an item of a `foreach`. It starts out ready, because the dependencies of its
 * `foreach` module have ended.
 */
export function newModule(
  run: RunRecord,
  index: number,
  spec: ModuleSpec,
  requirement: Requirement,
  item?: { readonly template: number; readonly number: number },
): ModuleRecord {
  return {
    run,
    index,
    template: item?.template ?? index,
    item: item?.number ?? -1,
    requirement,
    memoryRaised: 0,
    phase: item === undefined ? firstPhase(spec) : 'ready',
    waitingOn: item === undefined ? spec.needs.length : 0,
    generation: 1,
    attempt: 0,
    failures: 0,
    losses: 0,
    fence: 0,
    countedFence: 0,
    lostFence: 0,
    acceptedFence: 0,
    session: 0,
    nodeId: '',
    hedge: null,
    workerClaim: null,
    hedged: false,
    earlier: noEarlier,
    executions: noExecutions,
    past: noPast,
    notBefore: 0,
    readyAt: 0,
    startedAt: 0,
    finishedAt: 0,
    outcome: null,
    holders: noHolders,
    staleFence: 0,
    inputsMissed: 0,
    note: '',
    noteCodes: 0,
    checkpoint: null,
    cacheKey: '',
    reusedFrom: 0,
    inputsHash: '',
    valuesDigest: null,
  };
}

// V8 first stores these fields as small integers. The first time or large fence in one of them
// would make it rebuild every existing record on its next use, which takes up to a second for the
// items of a long list. A record with other values makes V8 choose a general layout from the start.
const generalLayout = Object.assign(newModule(null!, 0, null!, null!, { template: 0, number: 0 }), {
  memoryRaised: null,
  fence: null,
  countedFence: null,
  lostFence: null,
  acceptedFence: null,
  staleFence: null,
  session: null,
  notBefore: null,
  readyAt: null,
  startedAt: null,
  finishedAt: null,
  reusedFrom: null,
});
// V8 forgets a layout once no object has it, so the record must stay reachable.
Object.assign(newModule, { generalLayout });

/**
 * Explains why a module is not running: what blocks it regardless of the node, and why each node
 * can or cannot take it. This code is pure. The caller supplies the time and any session state that
 * is not in the log.
 */
import { pinnedKinds } from '../../cell/images/pins.ts';
import { isForWorkers, moduleName, openNeeds, specOf } from '../../cell/state/accessors.ts';
import { isFault } from '../../cell/state/conditions.ts';
import { itemsText } from '../../cell/state/foreach.ts';
import { titlesField } from '../../cell/state/names/item-names.ts';
import { limitsOf } from '../../cell/state/scheduling/permits.ts';
import {
  countOf,
  isFinal,
  isRunFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../cell/state/state.ts';
import type { ModuleSpec } from '../../cell/spec/types.ts';
import { shownError, shownNote } from '../../cell/spec/sentences.ts';
import { interruptionWarning } from '../../cell/rules/executions/interruptions.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { Fence, NodeId, RunNumber, SessionId } from '../../lib/ids.ts';
import { memoryText } from '../../text/usage.ts';
import type { Slice } from '../../lib/slice.ts';
import { formatSpan } from '../../text/duration.ts';
import { formatList } from '../../text/list.ts';
import { sizeText } from '../../text/size.ts';
import { Competition, priorityOf } from './competition.ts';
import { isStopping, overdueText, stoppingText } from './grace.ts';
import { inputLocations, missingBytes, type InputLocations } from '../locality.ts';
import {
  assessNodes,
  offlineCandidates,
  type CapabilitiesOf,
  placementReason,
  type NodeExplanation,
  type SessionStatus,
  type NodeAssessment,
} from './nodes.ts';
import {
  avoidedReason,
  gpuHoldReason,
  holderReason,
  placementView,
  type PlacementView,
  type PlacementSource,
} from './placement.ts';
import type { Reason } from './reason-code.ts';
import {
  admissionReasons,
  fileReasons,
  memoryReason,
  waitingReasons,
  waitReasons,
} from './reasons.ts';
import { awaitedService, failedService } from './services.ts';
import { nodeName, onNode } from './format.ts';
import { EXPLAIN_GROUP_NAMES_MAX, EXPLAIN_GROUPS_MAX, FETCHED_BYTES_MIN } from '../limits.ts';
import { gpuListText } from '../../lib/gpus/text.ts';
import { triedNodes } from '../tried.ts';
import { isOpen, openWaitsOf } from '../../cell/waits/status.ts';
import { WorkerReasons, type WorkerOutlook } from './workers.ts';
import { assessSleepers } from './sleepers.ts';
import { isQueued } from '../../cell/state/scheduling/queued-ahead.ts';
import { pinnedReason } from './pinned.ts';
import { offlineNodes } from '../../cell/rules/joined-nodes.ts';
import { namedNodeReason } from './named-node.ts';
import { allowsNode } from '../../cell/spec/matching.ts';
import { inUserTerms } from '../../cell/state/names/exec-names.ts';
import { titledNote } from '../../cell/state/names/titled-note.ts';
import { mustRunAlone } from '../../cell/state/scheduling/suspects.ts';
import { StuckSuspects } from '../suspects/stuck-suspects.ts';
import { nodeHoldReason, stuckReason, suspectReason } from './suspects.ts';

export type { Reason, ReasonCode } from './reason-code.ts';

export interface Explanation {
  /** All reasons joined into one line. */
  readonly summary: string;
  /** All reasons that currently apply, starting with the one that must be resolved first. */
  readonly reasons: readonly Reason[];
  /**
   * A verdict for every node that has a session, sorted by name. A claimed module lists only the
   * nodes that run it, and a finished module lists none.
   */
  readonly nodes: readonly NodeExplanation[];
  /**
   * The node chosen for the module, with cost estimates. Null if there is no leader, if the module
   * is waiting for dependencies or has finished, or if the leader no longer has the record.
   */
  readonly placement: PlacementView | null;
  /** Set for a module that only HTTP workers run. It has no verdicts of nodes. */
  readonly isForWorkers?: true;
  /** Set for a wait that has not opened. No node runs it, so it has no verdicts either. */
  readonly isUnopenedWait?: true;
  /** The only node that may run the module. */
  readonly pinnedTo?: NodeId;
}

/** Ready modules of a run that are blocked for the same reasons. */
export interface ExplainedGroup extends Explanation {
  /** Module names in file order, at most EXPLAIN_GROUP_NAMES_MAX. */
  readonly modules: readonly string[];
  /** Display titles of `modules`, present only if they differ from the names. */
  readonly titles?: readonly string[];
  readonly count: number;
}

export interface ExplainInit {
  /**
   * Wall-clock time in ms.
   * @default the time of the newest log entry
   */
  readonly now?: number;
  /** The leader's view of the sessions, or undefined if only the log is available. */
  readonly outlook?: readonly SessionStatus[] | undefined;
  /** The placement decisions of the leader's planner, or undefined if only the log is available. */
  readonly placements?: PlacementSource | undefined;
  /**
   * Returns the latest progress report of an execution.
   * @default no reports
   */
  readonly progress?: (fence: Fence) => { readonly awaitedService?: string } | undefined;
  /**
   * Looks up the full specification of a module in a finished run. The state itself keeps only a
   * summary of such runs.
   * @default not available
   */
  readonly keptSpec?: (module: ModuleRecord) => ModuleSpec | undefined;
  /** The leader's view of the HTTP workers, or undefined if only the log is available. */
  readonly workers?: WorkerOutlook | undefined;
  /** Whether a node's address responds but rejects the handshake. */
  readonly isRejectedBy?: ((node: NodeId) => boolean) | undefined;
  /** The log does not keep the capabilities of offline nodes, so they come from gossip. */
  readonly capabilitiesOf?: CapabilitiesOf;
}

/** Grouping one module costs 50 steps of the `Slice` work budget. */
const GROUPED_STEPS = 50;

interface NodesView {
  readonly stands: readonly NodeAssessment[];
  /** Why no node can take the module, assuming that nothing else blocks it. */
  readonly placement: Reason | undefined;
}

/**
 * Explains why modules are or are not running, for a fixed cell state and time. Results that
 * several modules share are computed once.
 */
export class Explainer {
  /** The log time that the explanations are for. */
  readonly now: number;
  readonly #state: CellState;
  readonly #outlook: ReadonlyMap<SessionId, SessionStatus> | undefined;
  readonly #views = new Map<string, NodesView>();
  #competition: Competition | undefined;
  readonly #placements: PlacementSource | undefined;
  readonly #progress: ExplainInit['progress'];
  readonly #workers: WorkerReasons;
  readonly #stuck: StuckSuspects;
  readonly #keptSpec: ExplainInit['keptSpec'];
  readonly #isRejectedBy: ExplainInit['isRejectedBy'];
  readonly #capabilitiesOf: ExplainInit['capabilitiesOf'];

  constructor(state: CellState, init: ExplainInit = {}) {
    const { now, outlook, placements, progress, keptSpec, workers, isRejectedBy } = init;
    this.#capabilitiesOf = init.capabilitiesOf;
    this.#workers = new WorkerReasons(state, workers);
    this.#progress = progress;
    this.#keptSpec = keptSpec;
    this.#isRejectedBy = isRejectedBy;
    this.#state = state;
    this.now = Math.max(now ?? 0, state.now);
    this.#stuck = new StuckSuspects(state, this.now);
    this.#placements = placements;
    this.#outlook = outlook && new Map(outlook.map((one) => [one.session, one]));
  }

  module(module: ModuleRecord): Explanation {
    const reasons = this.reasons(module);
    const isUnopenedWait =
      !isFinal(module.phase) && specOf(module).wait !== undefined && !isOpen(module);
    return {
      summary: inOneLine(reasons),
      reasons,
      nodes: this.#nodes(module),
      placement: this.#placement(module),
      ...(isForWorkers(module) && { isForWorkers: true }),
      ...(isUnopenedWait && { isUnopenedWait }),
      ...(module.requirement.node !== undefined && { pinnedTo: module.requirement.node }),
    };
  }

  /**
   * Returns the reasons as one line. This is cheaper than `module`, because it skips the per-node
   * verdicts.
   */
  summary(module: ModuleRecord): string {
    return inOneLine(this.reasons(module));
  }

  /** Whether the module was cancelled but is still running. */
  isStopping(module: ModuleRecord): boolean {
    return isStopping(this.#state, module, this.#outlook);
  }

  /** Returns each node's verdict on the requirement of a module. */
  assessments(module: ModuleRecord): readonly NodeAssessment[] {
    return this.#view(module).stands;
  }

  /** Returns at least one reason, starting with the one that must be resolved first. */
  reasons(module: ModuleRecord): readonly Reason[] {
    const { phase } = module;
    if (isFinal(phase)) return [{ code: 'ended', text: this.#ended(module) }];
    if (isQueued(module)) return [{ code: 'soon', text: this.#queued(module) }];
    if (phase === 'claimed') return [{ code: 'executing', text: this.#executing(module) }];
    if (phase === 'expanded') return [{ code: 'items', text: itemsText(module) }];
    if (specOf(module).wait !== undefined)
      return waitReasons(this.#state, module, this.now, this.#isRejectedBy);
    const kept =
      phase === 'waiting'
        ? waitingReasons(this.#state, module, this.now)
        : admissionReasons(this.#state, module, this.now, this.#isRejectedBy);
    const placement = isForWorkers(module)
      ? this.#workers.of(module, this.now)
      : (pinnedReason(this.#state, module) ?? this.#view(module).placement);
    const files = [...fileReasons(this.#state, module), ...memoryReason(module)];
    const isHeld = kept.length > 0 || files.some(({ code }) => code === 'inputs');
    // Do not report full nodes for a module that is blocked anyway and could not use the capacity.
    const isPassing = isForWorkers(module)
      ? placement?.code !== 'unfit'
      : placement?.code === 'full';
    if (placement !== undefined && !(isHeld && isPassing)) kept.push(placement);
    // Computing a placement is only worthwhile for the few modules that have waited for a better
    // node.
    if (!isHeld && kept.length === 0 && this.#placements?.hasWaited(module) === true)
      kept.push(...holderReason(this.#placements.of(module)!));
    if (!isHeld && kept.length === 0)
      kept.push(...avoidedReason(this.#placements?.avoided(module) ?? []));
    if (!isHeld && kept.length === 0) kept.push(...gpuHoldReason(this.#placements?.holdOn(module)));
    if (!isHeld && kept.length === 0)
      kept.push(...nodeHoldReason(this.#placements?.nodeHoldOn(module)));
    if (!isHeld && kept.length === 0) kept.push({ code: 'soon', text: 'about to be scheduled' });
    const alone = [...suspectReason(this.#state, module), ...stuckReason(this.#stuck, module)];
    return [...kept, ...files, ...alone, ...warningReason(module)];
  }

  #queued({ nodeId }: ModuleRecord): string {
    return `queued on ${nodeName(this.#state, nodeId)}, and starts when a slot is free`;
  }

  #placement(module: ModuleRecord): PlacementView | null {
    if (module.phase !== 'ready' && module.phase !== 'claimed') return null;
    if (isForWorkers(module)) return null;
    // The estimates are for free slots, which say nothing about the wait for an empty node.
    if (module.phase === 'ready' && mustRunAlone(this.#state, module)) return null;
    const placement = this.#placements?.of(module);
    return placement === undefined ? null : placementView(placement);
  }

  #nodes(module: ModuleRecord): readonly NodeExplanation[] {
    const { phase } = module;
    if (isFinal(phase) || phase === 'expanded' || specOf(module).wait !== undefined) return [];
    if (isForWorkers(module)) return [];
    if (phase !== 'claimed') {
      const locations = openNeeds(module) > 0 ? undefined : inputLocations(module);
      return this.#view(module).stands.map(({ node, nodeId, verdict, text, probes }) => ({
        node,
        nodeId,
        verdict,
        ...(probes && { probes }),
        text: `${text}${verdict === 'unfit' ? '' : `${failedText(module, nodeId)}${fetchText(locations, nodeId)}`}`,
      }));
    }
    if (isQueued(module)) return [];
    const executions = module.hedge === null ? [module] : [module, module.hedge];
    return executions.flatMap(({ fence, nodeId, startedAt }, second): NodeExplanation[] => {
      const text = this.#state.awaitingCopies.has(fence)
        ? 'finished the module; its artifacts are being replicated'
        : `running ${second === 0 ? 'the module' : 'a second copy'} for ${formatSpan(this.now - startedAt)}`;
      return nodeId === ''
        ? []
        : [{ node: nodeName(this.#state, nodeId), nodeId, verdict: 'executes', text }];
    });
  }

  /** Explains each open wait of a run as a group of its own. */
  waits(run: RunRecord): ExplainedGroup[] {
    return openWaitsOf(run)
      .slice(0, EXPLAIN_GROUPS_MAX)
      .map((module) => ({ modules: [moduleName(module)], count: 1, ...this.module(module) }));
  }

  /**
   * Groups the ready modules of a run by what blocks them. Returns at most EXPLAIN_GROUPS_MAX
   * groups, largest first.
   */
  *run(run: RunRecord, slice: Slice): Generator<undefined, ExplainedGroup[]> {
    if (isRunFinal(run.phase) || countOf(run, 'ready') === 0) return [];
    const groups = new Map<string, ModuleRecord[]>();
    for (const module of run.modules) {
      if (slice.spent(module.phase === 'ready' ? GROUPED_STEPS : 1)) yield undefined;
      if (module.phase !== 'ready') continue;
      const key = [
        groupKey(module, this.now),
        mustRunAlone(this.#state, module),
        ...fileReasons(this.#state, module).map(({ text }) => text),
        ...memoryReason(module).map(({ text }) => text),
      ].join('\n');
      getOrCreate(groups, key, () => []).push(module);
    }
    // Modules may have been claimed between slices, so filter them again.
    const largest = Array.from(groups.values(), (modules) =>
      modules.filter(({ phase }) => phase === 'ready'),
    )
      .filter(({ length }) => length > 0)
      .sort((a, b) => b.length - a.length || a[0]!.index - b[0]!.index)
      .slice(0, EXPLAIN_GROUPS_MAX);
    return largest.map((modules) => ({
      modules: modules.slice(0, EXPLAIN_GROUP_NAMES_MAX).map(moduleName),
      ...titlesField(modules.slice(0, EXPLAIN_GROUP_NAMES_MAX)),
      count: modules.length,
      ...this.module(modules[0]!),
    }));
  }

  /**
   * Returns each node's verdict on whether it can take the module. The result is cached for all
   * modules with the same priority and requirement.
   */
  #view(module: ModuleRecord): NodesView {
    const { run } = module;
    const requirement = module.requirement;
    const priority = priorityOf(run.spec, specOf(module));
    const isAlone = mustRunAlone(this.#state, module);
    const key = `${priority} ${isAlone} ${requirement.key}`;
    return getOrCreate(this.#views, key, () => {
      this.#competition ??= new Competition(this.#state, this.now);
      const stands = assessNodes(this.#state, requirement, this.#outlook, {
        priority,
        competition: this.#competition,
        isAlone,
      })
        .concat(assessSleepers(this.#state, requirement, this.now))
        .filter(({ nodeId }) => allowsNode(requirement, nodeId));
      const offlineNames = (): string[] => offlineNodes(this.#state).map(({ name }) => name);
      const placement =
        namedNodeReason(requirement, stands, offlineNames) ??
        placementReason(stands, this.#competition.isTruncated, () =>
          offlineCandidates(this.#state, requirement, this.#capabilitiesOf),
        );
      return { stands, placement };
    });
  }

  #executing(module: ModuleRecord): string {
    const note = shownNote(module.note);
    const { attempt, session, nodeId, hedge, fence } = module;
    const { attempts } = specOf(module).retry;
    const which = attempt > 1 || attempts > 1 ? ` (attempt ${attempt} of ${attempts})` : '';
    const tried = Array.from(triedNodes(module).keys(), (node) => nodeName(this.#state, node));
    const before =
      tried.length === 0 ? '' : `; previously failed or was lost on ${formatList(tried)}`;
    const silentMs = this.#outlook?.get(session)?.silentMs ?? 0;
    const silent =
      silentMs > 0
        ? `; ${nodeName(this.#state, nodeId)} is not responding (last seen ${formatSpan(silentMs)} ago)`
        : '';
    const { awaitingCopies, fetching, gpuHolders = [] } = this.#outlook?.get(session) ?? {};
    if (awaitingCopies?.has(fence) === true || this.#state.awaitingCopies.has(fence))
      return `finished on ${nodeName(this.#state, nodeId)}; waiting for its artifacts to be replicated to another node`;
    const does = fetching?.has(fence) === true ? fetchedText(specOf(module)) : 'running';
    const beside =
      hedge === null ? '' : ` and, as a second copy, ${onNode(this.#state, hedge, this.now)}`;
    const devices = this.#state.sessions.get(session)?.capabilities.gpuDevices ?? [];
    const gpus = gpuHolders.flatMap((one) => (one.fence === fence && devices[one.device]) || []);
    const more = [
      gpus.length === 0 ? '' : `using ${gpuListText(gpus)}`,
      overdueText(module, this.now) || awaitedService(this.#progress?.(fence)?.awaitedService),
      ...memoryReason(module).map(({ text }) => text),
      ...suspectReason(this.#state, module).map(({ text }) => text),
      note,
    ].map((text) => (text === '' ? '' : `; ${text}`));
    return `${does} ${onNode(this.#state, module, this.now)}${beside}${which}${before}${silent}${more.join('')}`;
  }

  #ended(module: ModuleRecord): string {
    const { phase, nodeId, outcome } = module;
    const note = titledNote(module.run, module.note);
    const memory = memoryText(outcome ?? {});
    const how =
      phase === 'succeeded' && nodeId !== ''
        ? `succeeded on ${nodeName(this.#state, nodeId)}`
        : note !== ''
          ? note
          : `${phase}${outcome?.error == null ? '' : `: ${outcome.error.code}`}`;
    const isExcused = phase === 'failed' && !isFault(module);
    const spec = module.run.summary ? this.#keptSpec?.(module) : specOf(module);
    return [
      how,
      phase === 'failed' ? failureText(module) : '',
      this.isStopping(module) ? stoppingText(this.#state, module, spec, this.now) : '',
      isExcused ? 'this does not fail the run (`continue-on-error`)' : '',
      how === note ? '' : note,
      memory,
    ]
      .filter((text) => text !== '')
      .join('; ');
  }
}

/**
 * Returns the status text for a module that is still fetching. Its caches, if any, are looked up
 * and fetched after its inputs.
 */
function fetchedText(spec: ModuleSpec): string {
  return `fetching ${formatList([...pinnedKinds(spec), 'inputs', ...(spec.caches ? ['caches'] : [])])}`;
}

/**
 * Returns the failure message to show next to the error code. The error code alone is not enough,
 * because `retry` can also match on exit codes.
 */
function failureText({ run, outcome, note }: ModuleRecord): string {
  const message = shownError(outcome?.error)?.message ?? '';
  return (
    failedService(outcome) || (shownNote(note).includes(message) ? '' : inUserTerms(run, message))
  );
}

function warningReason(module: ModuleRecord): Reason[] {
  const warning = module.phase === 'ready' ? interruptionWarning(module) : '';
  return warning === '' ? [] : [{ code: 'again', text: `warning: ${warning}` }];
}

export function inOneLine(reasons: readonly Reason[]): string {
  return reasons.map(({ text }) => text).join('; ');
}

/** Returns a key that is equal for modules that are blocked for the same reasons. */
function groupKey(module: ModuleRecord, now: number): string {
  const { run, requirement, notBefore, failures } = module;
  const limits = limitsOf(module);
  const retry = notBefore > now ? `${notBefore} ${failures}` : '';
  const followed = specOf(module).affinity?.module ?? '';
  const keys =
    limits.length === 0
      ? ''
      : limits.map(({ key, max, perMs = 0 }) => `${max} ${perMs} ${key}`).join('\n');
  return `${priorityOf(run.spec, specOf(module))} ${retry} ${followed} ${requirement.key}\n${keys}`;
}

/**
 * Explains one module in a single line without a full stop. Returns '' if the module does not
 * exist.
 */
export function explain(
  state: CellState,
  run: RunNumber,
  module: number,
  init?: ExplainInit,
): string {
  const record = moduleAt(state, run, module);
  return record === undefined ? '' : new Explainer(state, init).summary(record);
}

function failedText(module: ModuleRecord, node: NodeId): string {
  const times = triedNodes(module).get(node) ?? 0;
  return times === 0
    ? ''
    : `; the module failed or was lost there${times === 1 ? '' : ` ${times} times`}`;
}

/**
 * Describes how much input data the node would have to fetch, or returns '' if the inputs are too
 * small to matter.
 */
function fetchText(locations: InputLocations | undefined, node: NodeId): string {
  if (locations === undefined || locations.totalBytes < FETCHED_BYTES_MIN) return '';
  const bytes = missingBytes(locations, node);
  return bytes === 0
    ? '; already has all input files'
    : `; would have to fetch ${sizeText(bytes)} of ${sizeText(locations.totalBytes)} of input files`;
}

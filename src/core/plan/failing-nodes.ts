/**
 * Detects nodes where modules fail quickly and repeatedly although other nodes run the same
 * pipelines successfully. Such a node is always free, so it would attract all the work and fail it.
 * The planner avoids it for a while, then probes it with one module at a time. A success restores
 * the node, and a failure doubles the backoff.
 *
 * A broken pipeline fails everywhere and is no evidence against a node. The test is therefore the
 * probability of the failure streak on a healthy node: (f + 1) / (f + s + 4) per failure, where f
 * modules of the pipeline failed on other nodes and s succeeded. A node is cleared as soon as its
 * pipelines fail elsewhere too.
 *
 * This state lives in the leader's memory and is built from applied entries. A new leader starts
 * empty.
 */
import { usesPins } from '../cell/images/pins.ts';
import { specOf } from '../cell/state/accessors.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import type { CellEvent } from '../cell/spec/types.ts';
import { backoffMs } from '../lib/backoff.ts';
import type { NodeId } from '../lib/ids.ts';
import {
  AVOIDED_MS_MAX,
  AVOIDED_MS_MIN,
  COMPARED_NODES_MAX,
  COMPARED_PIPELINES_MAX,
  FAILING_CHANCE_MAX,
  QUICK_FAILURE_MS_MAX,
} from './limits.ts';
import { POSTPONED_CODE } from '../cell/state/history/postponed.ts';

/** Success and failure counts for the modules of one pipeline. */
interface Tally {
  succeeded: number;
  failed: number;
}

/** The counts of one pipeline, in total and per node. */
interface Comparison extends Tally {
  readonly nodes: Map<NodeId, Tally>;
}

/** A streak of quick failures with no success in between. */
interface Streak {
  /** Number of failed modules by pipeline name. */
  readonly failures: Map<string, number>;
  /**
   * How many backoff periods this streak has triggered. The planner avoids the node during each
   * one.
   */
  times: number;
  /**
   * `since` is when the planner first avoided the node, and `until` is when it may next send a
   * module as a probe. Both are wall-clock ms.
   */
  since: number;
  until: number;
  /** Whether a probe module has been sent to the node. */
  isTried: boolean;
  /** Whether the node itself has reported that it cannot run the pipeline's containers. */
  isReported: boolean;
}

interface Suspect {
  readonly bootId: string;
  /**
   * The node's failure streak across all pipelines. It has no effect until it spans more than one
   * pipeline, and any success resets it.
   */
  whole: Streak;
  /**
   * The node's failure streak for each pipeline, by name. A success resets only that pipeline's
   * streak.
   */
  readonly pipelines: Map<string, Streak>;
}

/**
 * A node where modules keep failing. The planner avoids it, or tests it with one module at a time.
 */
export interface FailingNode {
  readonly nodeId: NodeId;
  /**
   * The planner avoids the node from `since` to `until` (wall-clock ms). After that, it sends the
   * node one module at a time.
   */
  readonly since: number;
  readonly until: number;
  /** Number of consecutive module failures by pipeline name. */
  readonly failures: ReadonlyMap<string, number>;
  /** Whether the node is avoided for all pipelines, not only those in `failures`. */
  readonly isWhole: boolean;
  /** Whether another node has run a module of these pipelines successfully. */
  readonly succeedsElsewhere: boolean;
}

/** Error codes of failures that may be caused by the node. */
const blamedCodes: ReadonlySet<string> = new Set([
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_MEMORY',
  'MODULE_THREW',
  'MODULE_SPAWN',
  'MODULE_SERVICE',
]);
/**
 * When a tally reaches this many outcomes, its counts are halved so that recent outcomes weigh
 * more.
 */
const TALLY_MAX = 64;
/**
 * The backoff step at which a reported failure starts. A module is requeued only a few times, so it
 * needs minutes rather than seconds to find a free slot on another node.
 */
const REPORTED_TIMES_MIN = 4;

function newStreak(): Streak {
  return { failures: new Map(), times: 0, since: 0, until: 0, isTried: false, isReported: false };
}

function forgetOldest<K>(map: Map<K, unknown>, sizeMax: number): void {
  if (map.size <= sizeMax) return;
  const [oldest] = map.keys();
  map.delete(oldest!);
}

export class FailingNodes {
  /** Success and failure counts by pipeline name, least recently updated first. */
  private readonly comparisons = new Map<string, Comparison>();
  private readonly suspects = new Map<NodeId, Suspect>();

  clear(): void {
    this.comparisons.clear();
    this.suspects.clear();
  }

  get isAny(): boolean {
    return this.suspects.size > 0;
  }

  /** Clears a node's failure history if it has restarted, because the restart may have fixed it. */
  opened(state: CellState, node: NodeId): void {
    const session = state.sessions.get(state.sessionOfNode.get(node) ?? 0);
    if (this.suspects.get(node)?.bootId !== session?.bootId) this.suspects.delete(node);
  }

  /** Updates the counts when a module changes phase. */
  onModule(
    state: CellState,
    module: ModuleRecord,
    { phase, fence, at }: Extract<CellEvent, { type: 'module' }>,
  ): void {
    const { nodeId, outcome, reusedFrom, executions } = module;
    const last = executions.at(-1);
    const isRequeued = phase === 'ready' && last?.fence === fence && last.code === 'NODE_EXHAUSTED';
    if (isRequeued && usesPins(specOf(module)))
      return this.exhausted(state, module.run.spec.name, last.nodeId, at);
    if (nodeId === '' || outcome === null) return;
    if (phase === 'succeeded' && reusedFrom === 0) this.succeeded(module.run.spec.name, nodeId);
    // The `ready` phase does not prove that this execution failed: a module requeued for another
    // reason still carries an earlier attempt's outcome. Comparing fences tells the two cases
    // apart.
    const hasFailed =
      phase === 'failed' ||
      (phase === 'ready' && last?.fence === fence && last.code !== POSTPONED_CODE);
    if (!hasFailed || outcome.ok || !blamedCodes.has(outcome.error?.code ?? '')) return;
    // A repeated failure of the same module is no new evidence against the node.
    if (executions.some((other) => other.nodeId === nodeId && other.fence !== fence)) return;
    this.failed(state, module.run.spec.name, nodeId, outcome.durationMs, at);
  }

  /**
   * Records that a module of this pipeline was placed on the node.
   * @returns undefined unless the module is a probe of a failing node. During a probe, the node
   * gets no further modules at all ('all') or none of this pipeline ('pipeline').
   */
  placed(node: NodeId, pipeline: string, now: number): 'all' | 'pipeline' | undefined {
    const suspect = this.suspects.get(node);
    if (suspect === undefined) return undefined;
    let tried: 'all' | 'pipeline' | undefined;
    for (const row of [suspect.pipelines.get(pipeline), suspect.whole]) {
      if (row === undefined || row.times === 0 || row.until > now || !this.isFailing(node, row))
        continue;
      row.until = now + avoidedMs(row);
      row.isTried = true;
      tried = row === suspect.whole ? 'all' : 'pipeline';
    }
    return tried;
  }

  /** Returns the names of the pipelines for which at least one node is being avoided. */
  avoiding(now: number): Set<string> {
    const names = new Set<string>();
    for (const [node, { pipelines }] of this.suspects)
      for (const name of pipelines.keys()) if (this.avoids(node, name, now)) names.add(name);
    return names;
  }

  /** Whether modules of this pipeline should avoid the node. */
  avoids(node: NodeId, pipeline: string, now: number): boolean {
    const row = this.suspects.get(node)?.pipelines.get(pipeline);
    return row !== undefined && row.until > now && this.isFailing(node, row);
  }

  /** Whether modules of all pipelines should avoid the node. */
  avoidsAll(node: NodeId, now: number): boolean {
    const row = this.suspects.get(node)?.whole;
    return row !== undefined && row.until > now && this.isFailing(node, row);
  }

  /**
   * Returns when an avoided node may next be tested with a module (wall-clock ms), or Infinity if
   * no node is being avoided.
   */
  nextAt(now: number): number {
    let next = Infinity;
    for (const { whole, pipelines } of this.suspects.values())
      for (const { until } of [whole, ...pipelines.values()])
        if (until > now && until < next) next = until;
    return next;
  }

  /**
   * Lists, for display, the nodes that get few or no modules because modules keep failing on them.
   */
  list(now: number): FailingNode[] {
    const list: FailingNode[] = [];
    for (const [nodeId, { whole, pipelines }] of this.suspects) {
      const isShown = (row: Streak): boolean =>
        row.times > 0 && now < row.until + AVOIDED_MS_MAX && this.isFailing(nodeId, row);
      const isWhole = isShown(whole);
      const rows = isWhole ? [whole] : [...pipelines.values()].filter(isShown);
      const failures = new Map(rows.flatMap((row) => [...row.failures]));
      if (rows.length > 0)
        list.push({
          nodeId,
          since: Math.min(...rows.map(({ since }) => since)),
          until: Math.max(...rows.map(({ until }) => until)),
          failures,
          isWhole,
          succeedsElsewhere: [...failures.keys()].some((name) =>
            this.succeedsElsewhere(name, nodeId),
          ),
        });
    }
    return list;
  }

  private succeedsElsewhere(pipeline: string, node: NodeId): boolean {
    for (const [other, { succeeded }] of this.comparisons.get(pipeline)?.nodes ?? [])
      if (other !== node && succeeded > 0) return true;
    return false;
  }

  private succeeded(pipeline: string, node: NodeId): void {
    this.count(pipeline, node, 'succeeded');
    const suspect = this.suspects.get(node);
    if (suspect === undefined) return;
    suspect.whole = newStreak();
    suspect.pipelines.delete(pipeline);
    if (suspect.pipelines.size === 0) this.suspects.delete(node);
  }

  private failed(
    state: CellState,
    pipeline: string,
    node: NodeId,
    durationMs: number,
    now: number,
  ): void {
    this.count(pipeline, node, 'failed');
    if (durationMs > QUICK_FAILURE_MS_MAX) return;
    const { own, whole } = this.streaksOf(state, pipeline, node);
    for (const row of [own, whole]) {
      row.failures.set(pipeline, (row.failures.get(pipeline) ?? 0) + 1);
      forgetOldest(row.failures, COMPARED_PIPELINES_MAX);
      // Ignore executions that were already in progress when the node was first avoided. They are
      // no new evidence.
      if (row.until > now && !row.isTried) continue;
      row.isTried = false;
      const isOne = row === whole && row.failures.size === 1;
      if (isOne || !this.isFailing(node, row)) continue;
      if (row.times === 0) row.since = now;
      row.times++;
      row.until = now + avoidedMs(row);
    }
  }

  /** A node that has no space for an image keeps its slots, so only this pipeline avoids it. */
  private exhausted(state: CellState, pipeline: string, node: NodeId, now: number): void {
    const { own } = this.streaksOf(state, pipeline, node);
    own.failures.set(pipeline, (own.failures.get(pipeline) ?? 0) + 1);
    own.isReported = true;
    if (own.until > now && !own.isTried) return;
    own.isTried = false;
    if (own.times === 0) own.since = now;
    own.times = Math.max(own.times + 1, REPORTED_TIMES_MIN);
    own.until = now + avoidedMs(own);
  }

  /** Returns the node's streaks for this pipeline and for all pipelines, creating them if needed. */
  private streaksOf(
    state: CellState,
    pipeline: string,
    node: NodeId,
  ): { readonly own: Streak; readonly whole: Streak } {
    let suspect = this.suspects.get(node);
    if (suspect === undefined) {
      const bootId = state.sessions.get(state.sessionOfNode.get(node) ?? 0)?.bootId ?? '';
      this.suspects.set(node, (suspect = { bootId, whole: newStreak(), pipelines: new Map() }));
      forgetOldest(this.suspects, COMPARED_NODES_MAX);
    }
    const own = suspect.pipelines.get(pipeline) ?? newStreak();
    suspect.pipelines.delete(pipeline);
    suspect.pipelines.set(pipeline, own);
    forgetOldest(suspect.pipelines, COMPARED_PIPELINES_MAX);
    return { own, whole: suspect.whole };
  }

  private count(pipeline: string, node: NodeId, what: keyof Tally): void {
    let all = this.comparisons.get(pipeline);
    this.comparisons.delete(pipeline);
    if (all === undefined || all.nodes.size >= COMPARED_NODES_MAX)
      all = { succeeded: 0, failed: 0, nodes: new Map() };
    this.comparisons.set(pipeline, all);
    forgetOldest(this.comparisons, COMPARED_PIPELINES_MAX);
    const tally = all.nodes.get(node) ?? { succeeded: 0, failed: 0 };
    all.nodes.set(node, tally);
    if (tally.succeeded + tally.failed >= TALLY_MAX)
      for (const each of ['succeeded', 'failed'] as const) {
        tally[each] /= 2;
        all[each] -= tally[each];
      }
    tally[what]++;
    all[what]++;
  }

  /** Whether this failure streak would be unlikely on a healthy node. */
  private isFailing(node: NodeId, { failures, isReported }: Streak): boolean {
    if (isReported) return true;
    let chance = 1;
    for (const [pipeline, count] of failures) {
      const all = this.comparisons.get(pipeline);
      const own = all?.nodes.get(node);
      const succeeded = (all?.succeeded ?? 0) - (own?.succeeded ?? 0);
      const failed = (all?.failed ?? 0) - (own?.failed ?? 0);
      // If the pipeline also fails on other nodes, count at most one more failure than those nodes
      // have outcomes. Further failures only show that this node fails faster.
      const counted = failed === 0 ? count : Math.min(count, succeeded + failed + 1);
      chance *= ((failed + 1) / (failed + succeeded + 4)) ** counted;
    }
    return chance < FAILING_CHANCE_MAX;
  }
}

function avoidedMs({ times }: Streak): number {
  return backoffMs(AVOIDED_MS_MIN, AVOIDED_MS_MAX, times - 1);
}

/**
 * Nodes on which modules fail quickly, one after the other, though others execute the same pipelines well. Such a node is
 * always free, so it would draw all the work and fail it. It is avoided for a while, then tried with one module at a time: a
 * success brings it back, a failure doubles the while.
 *
 * A pipeline that is simply wrong fails everywhere and says nothing about a node. So what counts is how likely so many failures
 * in a row would be by chance if the node were like the others: (f + 1) / (f + s + 4) for each, where f modules of the pipeline
 * failed elsewhere and s succeeded. What is held against a node is taken back as soon as its pipelines fail elsewhere too.
 *
 * The leader's memory, fed by what it applies; a new leader begins anew.
 */
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import type { CellEvent } from '../cell/spec/types.ts';
import type { NodeId } from '../lib/ids.ts';
import {
  AVOIDED_MS_MAX,
  AVOIDED_MS_MIN,
  COMPARED_NODES_MAX,
  COMPARED_PIPELINES_MAX,
  FAILING_CHANCE_MAX,
  QUICK_FAILURE_MS_MAX,
} from './limits.ts';

/** What came of the modules of one pipeline. */
interface Tally {
  succeeded: number;
  failed: number;
}

/** On all nodes, and on each. */
interface Comparison extends Tally {
  readonly nodes: Map<NodeId, Tally>;
}

/** Quick failures without a success between them. */
interface Row {
  /** Modules, by pipeline. */
  readonly failures: Map<string, number>;
  /** How often it was avoided for them. */
  times: number;
  /** Wall ms: since when it is avoided or tried, and until when it is not tried. */
  since: number;
  until: number;
  /** A module was sent there to see. */
  isTried: boolean;
}

interface Suspect {
  readonly bootId: string;
  /** Failures of several pipelines, which say nothing while there is only one. They end with any success. */
  whole: Row;
  /** Failures of each pipeline, by its name. They end with a success of the same pipeline. */
  readonly pipelines: Map<string, Row>;
}

/** A node that is avoided, or tried. */
export interface FailingNode {
  readonly nodeId: NodeId;
  /** Wall ms; `until` may have passed: then it is given one module at a time. */
  readonly since: number;
  readonly until: number;
  /** Modules that failed in a row, by pipeline. */
  readonly failures: ReadonlyMap<string, number>;
  /** For all pipelines, not only for these. */
  readonly isWhole: boolean;
}

/** Codes of failures that may be the fault of the machine. */
const blamedCodes: ReadonlySet<string> = new Set([
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_MEMORY',
  'MODULE_THREW',
  'MODULE_SPAWN',
]);
/** Outcomes of which a tally knows: then all so far count half, so that it follows what happens now. */
const TALLY_MAX = 64;

function newRow(): Row {
  return { failures: new Map(), times: 0, since: 0, until: 0, isTried: false };
}

function forgetOldest<K>(map: Map<K, unknown>, sizeMax: number): void {
  if (map.size <= sizeMax) return;
  const [oldest] = map.keys();
  map.delete(oldest!);
}

export class FailingNodes {
  /** By pipeline; the one of which nothing was heard for longest comes first. */
  private readonly comparisons = new Map<string, Comparison>();
  private readonly suspects = new Map<NodeId, Suspect>();

  clear(): void {
    this.comparisons.clear();
    this.suspects.clear();
  }

  get isAny(): boolean {
    return this.suspects.size > 0;
  }

  /** A process that was started again may be well. */
  opened(state: CellState, node: NodeId): void {
    const session = state.sessions.get(state.sessionOfNode.get(node) ?? 0);
    if (this.suspects.get(node)?.bootId !== session?.bootId) this.suspects.delete(node);
  }

  /** Something happened to a module. */
  onModule(
    state: CellState,
    module: ModuleRecord,
    { phase, fence, at }: Extract<CellEvent, { type: 'module' }>,
  ): void {
    const { nodeId, outcome, reusedFrom, executions } = module;
    if (nodeId === '' || outcome === null) return;
    if (phase === 'succeeded' && reusedFrom === 0) this.succeeded(module.run.spec.name, nodeId);
    // Handed back for other reasons it is ready as well, with the outcome of an earlier attempt.
    const hasFailed =
      phase === 'failed' || (phase === 'ready' && executions.at(-1)?.fence === fence);
    if (!hasFailed || outcome.ok || !blamedCodes.has(outcome.error?.code ?? '')) return;
    // The same module again says nothing new about the node.
    if (executions.some((other) => other.nodeId === nodeId && other.fence !== fence)) return;
    this.failed(state, module.run.spec.name, nodeId, outcome.durationMs, at);
  }

  /**
   * A module of this pipeline is sent there.
   * @returns what is not to follow it for now: all modules, or those of its pipeline.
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

  /** Pipelines whose modules had better not go to some node. */
  avoiding(now: number): Set<string> {
    const names = new Set<string>();
    for (const [node, { pipelines }] of this.suspects)
      for (const name of pipelines.keys()) if (this.avoids(node, name, now)) names.add(name);
    return names;
  }

  /** Whether modules of this pipeline had better go elsewhere. */
  avoids(node: NodeId, pipeline: string, now: number): boolean {
    const row = this.suspects.get(node)?.pipelines.get(pipeline);
    return row !== undefined && row.until > now && this.isFailing(node, row);
  }

  /** Whether all modules had. */
  avoidsAll(node: NodeId, now: number): boolean {
    const row = this.suspects.get(node)?.whole;
    return row !== undefined && row.until > now && this.isFailing(node, row);
  }

  /** Wall ms at which the next one is tried, Infinity for none. */
  nextAt(now: number): number {
    let next = Infinity;
    for (const { whole, pipelines } of this.suspects.values())
      for (const { until } of [whole, ...pipelines.values()])
        if (until > now && until < next) next = until;
    return next;
  }

  /** For people. */
  list(now: number): FailingNode[] {
    const list: FailingNode[] = [];
    for (const [nodeId, { whole, pipelines }] of this.suspects) {
      const isShown = (row: Row): boolean =>
        row.times > 0 && now < row.until + AVOIDED_MS_MAX && this.isFailing(nodeId, row);
      const isWhole = isShown(whole);
      const rows = isWhole ? [whole] : [...pipelines.values()].filter(isShown);
      if (rows.length > 0)
        list.push({
          nodeId,
          since: Math.min(...rows.map(({ since }) => since)),
          until: Math.max(...rows.map(({ until }) => until)),
          failures: new Map(rows.flatMap(({ failures }) => [...failures])),
          isWhole,
        });
    }
    return list;
  }

  private succeeded(pipeline: string, node: NodeId): void {
    this.count(pipeline, node, 'succeeded');
    const suspect = this.suspects.get(node);
    if (suspect === undefined) return;
    suspect.whole = newRow();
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
    let suspect = this.suspects.get(node);
    if (suspect === undefined) {
      const bootId = state.sessions.get(state.sessionOfNode.get(node) ?? 0)?.bootId ?? '';
      this.suspects.set(node, (suspect = { bootId, whole: newRow(), pipelines: new Map() }));
      forgetOldest(this.suspects, COMPARED_NODES_MAX);
    }
    const own = suspect.pipelines.get(pipeline) ?? newRow();
    suspect.pipelines.delete(pipeline);
    suspect.pipelines.set(pipeline, own);
    forgetOldest(suspect.pipelines, COMPARED_PIPELINES_MAX);
    for (const row of [own, suspect.whole]) {
      row.failures.set(pipeline, (row.failures.get(pipeline) ?? 0) + 1);
      forgetOldest(row.failures, COMPARED_PIPELINES_MAX);
      // One that was under way when it came to be avoided says nothing new.
      if (row.until > now && !row.isTried) continue;
      row.isTried = false;
      const isOne = row === suspect.whole && row.failures.size === 1;
      if (isOne || !this.isFailing(node, row)) continue;
      if (row.times === 0) row.since = now;
      row.times++;
      row.until = now + avoidedMs(row);
    }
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

  /** Whether so many failures in a row are unlikely on a node that is like the others. */
  private isFailing(node: NodeId, { failures }: Row): boolean {
    let chance = 1;
    for (const [pipeline, count] of failures) {
      const all = this.comparisons.get(pipeline);
      const own = all?.nodes.get(node);
      const succeeded = (all?.succeeded ?? 0) - (own?.succeeded ?? 0);
      const failed = (all?.failed ?? 0) - (own?.failed ?? 0);
      // Where it fails elsewhere too, more failures here than outcomes there say only that this node was quicker.
      const counted = failed === 0 ? count : Math.min(count, succeeded + failed + 1);
      chance *= ((failed + 1) / (failed + succeeded + 4)) ** counted;
    }
    return chance < FAILING_CHANCE_MAX;
  }
}

function avoidedMs({ times }: Row): number {
  return Math.min(AVOIDED_MS_MAX, AVOIDED_MS_MIN * 2 ** (times - 1));
}

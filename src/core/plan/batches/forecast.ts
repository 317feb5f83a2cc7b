/**
 * Decides which nodes may take the next item of a batch: those from which its result is delivered
 * before the batch would end anyway. A forecast is valid for one planner call.
 */
import type { ModuleRecord } from '../../cell/state/state.ts';
import type { Demand } from '../demand.ts';
import type { Estimate } from '../estimates.ts';
import { AHEAD_MS, HOLDER_WAIT_MS_MAX, MOVE_MS_MIN } from '../limits.ts';
import type { NodeCapacity } from '../placement.ts';
import { batchEnd, type WaitingItems } from './batch-end.ts';
import type { NodeForecast } from './node-forecast.ts';

/** Estimates that differ by less than this fraction count as equal. */
const TOLERANCE = 0.05;
/** The same as a time, while nothing is known about the work, which may take far longer. */
const UNKNOWN_WORK_TOLERANCE_MS = 2000;
/** A transfer may take this fraction longer than estimated, because copies share its link. */
const TRANSFER_MARGIN = 0.5;

/**
 * Why a node is passed over. With `late`, the batch would have to wait for its result. With `link`,
 * sending the item away would delay the other transfers of the node that has the files.
 */
export type Objection = 'late' | 'link';

export interface Verdict {
  readonly estimate: Estimate;
  /** The estimate's sum, but equal for all nodes that are about as good as the best. */
  readonly costMs: number;
  readonly objection: Objection | undefined;
}

/** What the forecast of a batch says about one item on each node. */
export interface Judged {
  readonly item: ModuleRecord;
  readonly forecast: Forecast;
  readonly verdicts: ReadonlyMap<NodeCapacity, Verdict>;
}

export interface ForecastInit {
  readonly nodes: readonly NodeForecast[];
  readonly waiting: WaitingItems;
  /** When the result of each claimed item is delivered. */
  readonly claimsMs: ReadonlyMap<ModuleRecord, number>;
  readonly isWorkKnown: boolean;
}

export class Forecast {
  /** The time from now until the results of all waiting items are delivered. */
  readonly endMs: number;
  readonly claimsMs: ForecastInit['claimsMs'];
  private readonly nodes: readonly NodeForecast[];
  private readonly isWorkKnown: boolean;
  /** Whether the shared links could not carry all waiting items in time. */
  private readonly isLinkScarce: boolean;
  private awayLeft: number;

  constructor({ nodes, waiting, claimsMs, isWorkKnown }: ForecastInit) {
    const { endMs, awayMax } = batchEnd(nodes, waiting);
    this.nodes = nodes;
    this.claimsMs = claimsMs;
    this.isWorkKnown = isWorkKnown;
    this.endMs = endMs;
    this.awayLeft = isWorkKnown ? awayMax : Infinity;
    this.isLinkScarce = this.awayLeft < waiting.count;
  }

  /**
   * @param stalledMs The time for which the batch has passed over free nodes without getting any
   * claim. Once that exceeds a node's estimate, the forecast has failed and the node is used.
   */
  judge(demand: Demand, stalledMs: number): Map<NodeCapacity, Verdict> {
    const estimates = this.nodes.map((node) => node.estimate(demand));
    const bestMs = estimates.reduce((best, { sumMs }) => Math.min(best, sumMs), Infinity);
    const slackMs = this.isWorkKnown ? MOVE_MS_MIN : UNKNOWN_WORK_TOLERANCE_MS;
    const goodMs = bestMs * (1 + TOLERANCE) + slackMs;
    // While the work is unknown, the batch probably ends later than forecast.
    const margin = this.isWorkKnown ? TRANSFER_MARGIN : 0;
    const isLate = ({ sumMs, moveMs, returnMs }: Estimate): boolean =>
      sumMs > Math.max(goodMs, this.endMs - margin * (moveMs + returnMs));
    const origin = estimates[this.nodes.findIndex(({ capacity }) => isOrigin(demand, capacity))];
    const staysAtOrigin = this.isLinkFull(demand) && origin !== undefined && !isLate(origin);
    const objectionTo = (estimate: Estimate): Objection | undefined => {
      if (stalledMs >= Math.min(estimate.sumMs, HOLDER_WAIT_MS_MAX)) return undefined;
      if (isLate(estimate)) return 'late';
      return staysAtOrigin && estimate !== origin ? 'link' : undefined;
    };
    return new Map(
      estimates.map((estimate, at) => [
        this.nodes[at]!.capacity,
        { estimate, costMs: Math.max(goodMs, estimate.sumMs), objection: objectionTo(estimate) },
      ]),
    );
  }

  /** Records that the node got an item, whose inputs arrive after `arrivalMs`. */
  placed(demand: Demand, capacity: NodeCapacity, arrivalMs: number): void {
    const { workMs, resultBytes } = demand;
    const node = this.nodes.find((one) => one.capacity.record === capacity.record);
    node?.add(demand, { slot: 'queued', arrivalMs, workMs, resultBytes });
    if (!isOrigin(demand, capacity)) this.awayLeft--;
  }

  /**
   * A scarce uplink gets no more inputs than keep it busy. More would delay the copies of the
   * sender's own results, and its slots wait for those.
   */
  private isLinkFull(demand: Demand): boolean {
    const { links, sender } = demand;
    if (this.awayLeft < 1) return true;
    if (!this.isLinkScarce || sender === undefined) return false;
    const copyingMs = this.nodes.find(({ capacity }) => isOrigin(demand, capacity))?.copyingMs ?? 0;
    return links.of(sender).up.busyMs + copyingMs > AHEAD_MS;
  }
}

function isOrigin({ sender, reader }: Demand, { record }: NodeCapacity): boolean {
  return record.nodeId === (sender ?? reader);
}

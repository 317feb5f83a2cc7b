/** Explains a placement decision with text and cost estimates. */
import type { ModuleRecord } from '../../cell/state/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { secondsText } from '../../text/duration.ts';
import { formatList } from '../../text/list.ts';
import { sizeText } from '../../text/size.ts';
import type { GpuHold } from '../gpus/hold.ts';
import type { Reason } from './reason-code.ts';
import { ELSEWHERE_WAIT_MS_MAX, HOLDER_WAIT_MS_MAX, NAMES_SHOWN_MAX } from '../limits.ts';
import type { NodeEstimate, Placement } from '../placer.ts';
import { pluralize } from '../../text/count.ts';
import type { NodeHold } from '../suspects/suspect-nodes.ts';

/** Access to the placement decisions of the leader's planner. */
export interface PlacementSource {
  of(module: ModuleRecord): Placement | undefined;
  /**
   * Whether the module has passed up a free node to wait for a better one. This check is cheaper
   * than calling `of`.
   */
  hasWaited(module: ModuleRecord): boolean;
  /**
   * Returns the names of the free nodes that the module avoids because modules keep failing on
   * them. The list is empty unless every free node is avoided and some other node meets the
   * module's requirements.
   */
  avoided(module: ModuleRecord): readonly string[];
  /** Returns a hold for another module on capacity that this one could use. */
  holdOn(module: ModuleRecord): GpuHold | undefined;
  /** Returns a suspect's hold that this module waits behind. */
  nodeHoldOn(module: ModuleRecord): NodeHold | undefined;
}

/** The estimated cost of running the module on one node. Null means unknown. */
export interface EstimateView {
  readonly node: string;
  readonly nodeId: NodeId;
  readonly waitMs: number | null;
  readonly bytesToMove: number;
  readonly bytesPerSecond: number;
  readonly moveMs: number;
  readonly predictedMs: number;
  readonly slowness?: number;
  readonly returnMs?: number;
  readonly sumMs: number | null;
}

export interface PlacementView {
  /** Name of the chosen node, or '' if no node meets the requirements. */
  readonly node: string;
  readonly nodeId: NodeId | '';
  /** The reason for the choice, as one clause without a full stop. */
  readonly why: string;
  /**
   * Whether the module is waiting for the chosen node, which is full, although other nodes have
   * capacity.
   */
  readonly waits: boolean;
  readonly waitedMs: number;
  readonly inputBytes: number;
  /** The candidate nodes, sorted by total estimated time. */
  readonly nodes: readonly EstimateView[];
}

export function placementView(placement: Placement): PlacementView {
  const { nodeId, waits, waitedMs, inputBytes, nodes } = placement;
  const chosen = nodes.find((one) => one.nodeId === nodeId);
  return {
    node: chosen?.node ?? '',
    nodeId,
    why: [withAffinity(placement, why(placement, chosen)), ...passedOver(placement)].join('; '),
    waits,
    waitedMs,
    inputBytes,
    nodes: nodes.map(shown),
  };
}

function shown({
  node,
  nodeId,
  waitMs,
  bytes,
  bytesPerSecond,
  moveMs,
  predictedMs,
  slowness,
  returnMs,
  sumMs,
}: NodeEstimate): EstimateView {
  const known = Number.isFinite(waitMs);
  return {
    node,
    nodeId,
    waitMs: known ? Math.round(waitMs) : null,
    bytesToMove: Math.round(bytes),
    bytesPerSecond,
    moveMs: Math.round(moveMs),
    predictedMs: Math.round(predictedMs),
    slowness: Math.round(10 * slowness) / 10,
    returnMs: Math.round(returnMs),
    sumMs: known ? Math.round(sumMs) : null,
  };
}

/** Replaces or extends the usual reason for a choice if the module has `affinity`. */
function withAffinity({ affinity }: Placement, usual: string): string {
  if (affinity === undefined) return usual;
  const { module, verdict } = affinity;
  if (verdict === 'met' || verdict === 'waits') return `${module} ran there (\`affinity\`)`;
  const node = `the node where ${module} ran`;
  const obstacle = {
    busy: `${node} stayed busy`,
    failed: `the module failed or was lost on ${node}`,
    unavailable: `${node} is offline, takes no work or does not meet the requirements`,
    'not-run': `${module} did not run on a node`,
  }[verdict];
  return `${usual}; \`affinity\` is not met, because ${obstacle}`;
}

const policyReasons: Readonly<Record<Placement['policy'], string>> = {
  'least-loaded': 'it is the least loaded node with free capacity',
  'round-robin': 'it is the next node with free capacity in round-robin placement',
  packed: 'it is the first node with free capacity in packed placement',
};

function why(
  {
    waits,
    waitedMs,
    hasFailed,
    isCompared,
    policy,
    inputBytes,
    nodes,
    nodeId,
    batchEndMs,
  }: Placement,
  chosen: NodeEstimate | undefined,
): string {
  if (chosen === undefined) return 'no node meets the requirements of the module';
  if (hasFailed)
    return waits
      ? `the module has failed on every node with free capacity (expected wait: ${secondsText(chosen.waitMs)})`
      : 'the module has failed on every node with free capacity, and no other node will be free soon';
  if (!isCompared)
    return inputBytes === 0
      ? `${policyReasons[policy]}, and the module has no input files`
      : `${policyReasons[policy]}, and the inputs are too small to affect placement`;
  if (batchEndMs !== undefined)
    return `the result is expected from there in ${secondsText(chosen.sumMs)}, which does not delay the batch`;
  const others = nodes.filter((one) => one.nodeId !== nodeId && Number.isFinite(one.sumMs));
  const [next] = others;
  const against =
    next === undefined ? '' : `; next best is ${next.node} with ${secondsText(next.sumMs)}`;
  if (waits)
    return `the module finishes soonest there: ${secondsText(chosen.waitMs)} of waiting${chosen.bytes > 0 ? ` and ${secondsText(chosen.moveMs)} to fetch ${sizeText(chosen.bytes)}` : ' and no inputs to fetch'}${against}`;
  if (waitedMs >= HOLDER_WAIT_MS_MAX)
    return `the module gave up waiting for a node that has its inputs after ${secondsText(waitedMs)}`;
  if (chosen.waitMs > 0)
    return `the module finishes soonest there once capacity is free: ${secondsText(chosen.sumMs)} in total${against}`;
  return `the module finishes soonest there: ${secondsText(chosen.sumMs)} in total${against}`;
}

/** Returns a clause for each free node that the forecast of a batch has passed over. */
function passedOver({ nodes, batchEndMs = 0 }: Placement): string[] {
  const clauseOf = (one: NodeEstimate): string =>
    one.objection === 'link'
      ? `${one.node} is free, but the link of the node with the files is the bottleneck, and sending this item away would delay the batch`
      : `${one.node} is free, but its result would take ${secondsText(one.sumMs)}, because ${mainDelay(one)}, and the remaining items should be done in ${secondsText(batchEndMs)}`;
  const passed = nodes.filter(({ objection }) => objection !== undefined);
  return passed.slice(0, NAMES_SHOWN_MAX).map(clauseOf);
}

function mainDelay({ bytes, moveMs, predictedMs, slowness, returnMs }: NodeEstimate): string {
  if (predictedMs - predictedMs / slowness > Math.max(moveMs, returnMs))
    return `it takes ${slowness.toFixed(1)} times as long for such items`;
  return moveMs >= returnMs
    ? `it needs ${secondsText(moveMs)} to fetch ${sizeText(bytes)}`
    : `it needs ${secondsText(returnMs)} to send the result`;
}

/** Explains that a module is waiting because free capacity is held for a module with GPUs. */
export function gpuHoldReason(hold: GpuHold | undefined): Reason[] {
  if (hold === undefined) return [];
  const { module, session, holdsCpu } = hold;
  const what = holdsCpu ? `capacity on ${session.name} is` : `the free GPUs of ${session.name} are`;
  const name = `${specOf(module).name} of ${module.run.spec.name}`;
  return [{ code: 'full', text: `${what} held for ${name}, which has waited longer` }];
}

/**
 * Explains that a module is waiting because modules keep failing on every node that has capacity.
 */
export function avoidedReason(names: readonly string[]): Reason[] {
  if (names.length === 0) return [];
  const avoided = pluralize(names.length, 'that node is', 'those nodes are');
  return [
    {
      code: 'holder',
      text: `waiting for a node other than ${formatList(names)}: modules keep failing there, so ${avoided} only tried occasionally`,
    },
  ];
}

/**
 * Explains that a module is waiting for a better node: one that its `affinity` prefers, one that has
 * its inputs, or one where it has not failed.
 */
export function holderReason(placement: Placement): Reason[] {
  const { waits, hasFailed, nodes, nodeId, waitedMs, affinity } = placement;
  const chosen = nodes.find((one) => one.nodeId === nodeId);
  if (!waits || chosen === undefined) return [];
  const { node, bytes } = chosen;
  if (affinity?.verdict === 'waits')
    return [
      {
        code: 'holder',
        text: `waiting up to ${secondsText(affinity.waitMs - waitedMs)} for ${node}, which is busy, because ${affinity.module} ran there (\`affinity\`)`,
      },
    ];
  if (!Number.isFinite(chosen.waitMs)) return [];
  if (hasFailed) {
    const left = Math.max(0, ELSEWHERE_WAIT_MS_MAX - waitedMs);
    return [
      {
        code: 'holder',
        text: `waiting up to ${secondsText(left)} for ${node}, which should be free in about ${secondsText(chosen.waitMs)}, because the module has failed on every node that is free now`,
      },
    ];
  }
  if (placement.batchEndMs !== undefined)
    return [{ code: 'holder', text: [`waiting for ${node}`, ...passedOver(placement)].join('; ') }];
  const free = nodes.find((one) => one !== chosen && one.waitMs === 0);
  if (free !== undefined && free.bytes <= bytes)
    return [
      { code: 'holder', text: `waiting for ${node}; ${free.node} is free, but ${mainDelay(free)}` },
    ];
  const has =
    bytes === 0
      ? 'which already has all inputs'
      : `which lacks only ${sizeText(bytes)} of the inputs`;
  const left = Math.max(0, HOLDER_WAIT_MS_MAX - waitedMs);
  return [
    {
      code: 'holder',
      text: `waiting up to ${secondsText(left)} for ${node}, ${has} and should be free in about ${secondsText(chosen.waitMs)}; another node would have to fetch them first`,
    },
  ];
}

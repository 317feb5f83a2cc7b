/** The worker's record of an execution that it has given to the executor. */
import { ENGINE_TOOL } from '../../core/cell/spec/builtin-tools.ts';
import { graceMsOf, isExclusive } from '../../core/cell/spec/policy.ts';
import type { ModuleSpec, Outcome } from '../../core/cell/spec/types.ts';
import { passesFailedFiles } from '../../core/cell/state/failed-files/rule.ts';
import { copiesWanted, makesFinalArtifacts } from '../../core/cell/state/files/copies.ts';
import type { NodeId, RunId } from '../../core/lib/ids.ts';
import type { AssignItem } from '../../protocol/messages.ts';
import { isStreamable } from './call-streams.ts';
import { requiresOfClaim, templateOf } from './execution.ts';
import type { GpuGrant } from './gpu-pool.ts';
import type { KnownSpec } from './spec-cache.ts';

/** A claim, and whether it was granted ahead of a free slot. */
export type Assigned = AssignItem & {
  readonly isAhead?: true;
  readonly takesLargestGpus?: boolean;
  /** See `Execution.isStillFirst`. */
  readonly isStillFirst?: () => boolean;
};

export interface Running {
  /** The claim, with the run and module numbers of the current cell. */
  item: Assigned;
  readonly module: ModuleSpec;
  /**
   * The slots and the bytes of memory that the execution holds until its processes have ended. In a
   * stream, the oldest call holds them for all.
   */
  cpu: number;
  memory: number;
  /** Whether its result is waiting, and no queued claim has taken its slot. */
  hasLeftSlotIdle?: true;
  gpus: GpuGrant;
  readonly exclusive: boolean;
  readonly isStreamable: boolean;
  /** Logs the execution's end. It is set when the execution begins. */
  logEnd: ((outcome: Outcome) => void) | undefined;
  /** Whether the module is assigned only to nodes that advertise a container engine. */
  readonly needsEngine: boolean;
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs: number;
  /** When the execution was asked to stop, in monotonic ms. */
  stoppedAt: number;
  /**
   * The number of nodes that must have the files before the result is accepted; 0 if the module has
   * no file outputs.
   */
  readonly copies: number;
  /** Whether the files of a failure need those copies too, because another module gets them. */
  readonly copiesFailure: boolean;
  /** Names the module and its run, if it has file outputs. */
  readonly origin: string;
  readonly readerNode: string | undefined;
  /** For a publisher, the ID of its run. */
  readonly publisherOf: RunId | undefined;
}

/** Returns the record of an execution that holds no slot yet. */
export function newRunning(
  { item, runId, spec }: KnownSpec & { readonly item: Assigned },
  gpus: GpuGrant,
  self: NodeId,
): Running {
  const module = spec.modules[templateOf(item)]!;
  const copies = copiesWanted(spec, templateOf(item), self);
  const isIntermediate = copies === 1 && !makesFinalArtifacts(spec, templateOf(item));
  return {
    item,
    module,
    cpu: 0,
    memory: 0,
    gpus,
    exclusive: isExclusive(module),
    isStreamable: isStreamable(module),
    needsEngine: Object.hasOwn(requiresOfClaim(module, item).tools, ENGINE_TOOL),
    graceMs: graceMsOf(module),
    stoppedAt: Infinity,
    copies,
    copiesFailure: passesFailedFiles(spec, templateOf(item)),
    origin: copies === 0 ? '' : `${module.name} in run ${runId}`,
    readerNode: isIntermediate ? undefined : spec.readerNode,
    publisherOf: module.publishes && runId,
    logEnd: undefined,
  };
}

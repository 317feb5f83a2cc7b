/**
 * The interface of a preparation step: one concern, such as images or caches, that the worker
 * handles before it passes an execution to the executor. A step does not watch for cancellation.
 * `InputGate` abandons its flow if the execution ends first, and releases what it holds.
 */
import type {
  BlobFile,
  FilesRef,
  FileTree,
  ModuleError,
  Outcome,
} from '../../../core/cell/spec/types.ts';
import type { Execution } from '../../../ports/executor.ts';
import type { ImagePin } from '../../../records/image-pin.ts';
import type { Blobs } from '../../blobs/blobs.ts';
import type { Caches } from '../../caches/caches.ts';
import type { NodeContext } from '../../context.ts';
import type { Flow } from '../../flow.ts';
import type { ClaimImages, PinnedImages } from '../../pins/claim-images.ts';
import type { ClaimFiles } from '../claim-files.ts';
import type { Fetcher } from '../fetcher.ts';
import type { ItemResults } from '../item-results.ts';
import type { RecentTrees } from '../recent-trees.ts';
import type { SpaceAdmission } from '../space-admission.ts';
import type { ShareUse } from '../share-files.ts';
import type { ShareGuard } from '../share-guard.ts';

export interface PreparationStep {
  /**
   * Whether the execution needs this step. If it needs none, it starts synchronously. This is
   * called for every execution, so it must be cheap and have no effects.
   */
  applies(claim: Claim, tools: StepTools): boolean;
  /**
   * Whether the step also runs if only other steps apply.
   * @default false
   */
  readonly runsWithOthers?: boolean;
  /**
   * Performs the step. It is a flow, unless it never waits.
   * @param execution The execution as the earlier steps have left it.
   */
  prepare(execution: Execution, preparation: Preparation): Flow<StepResult> | StepResult;
}

export type StepResult = Prepared | StepFailure;

export interface Prepared {
  /** The execution for the next step. */
  readonly execution: Execution;
  readonly wrap?: Wrapper;
  /** Whether the execution keeps its slot after its processes have ended, until it has an outcome. */
  readonly keepsSlot?: boolean;
}

/** The execution ends without starting. Later steps do not run, and no wrapper is called. */
export interface StepFailure {
  readonly values?: Outcome['values'];
  readonly error: ModuleError;
  /** The text for the module's log. */
  readonly tail?: string;
  /** The images for which the leader has found a reusable result. */
  readonly images?: readonly ImagePin[];
}

/**
 * Intercepts what an execution reports on its way to `next`. It is called just before the execution
 * starts. The wrapper of the last step receives each report first.
 */
export type Wrapper = (next: Reports) => Reports;

export interface Reports {
  /** Receives the outcome. A wrapper must pass on exactly one, and may do so later. */
  readonly done: (outcome: Outcome) => void;
  /** Receives each checkpoint that the execution saves. */
  readonly kept: (checkpoint: FilesRef) => void;
}

/** What is known about an execution before any step has run. */
export interface Claim {
  readonly execution: Execution;
  readonly given: ClaimFiles;
  /** The result of `refsOf(given)`. */
  readonly refs: readonly FilesRef[];
  /** The blobs with the function's code and npm packages. */
  readonly code: readonly FilesRef[];
}

/** The services of the node that steps use. */
export interface StepTools {
  readonly context: NodeContext;
  readonly blobs: Blobs;
  readonly caches: Caches;
  readonly images: ClaimImages;
  readonly recent: RecentTrees;
  readonly shares: ShareGuard;
  /** Without it, items start whatever space they need. */
  readonly space?: SpaceAdmission | undefined;
}

/** What the steps of one execution share. */
export interface Preparation {
  readonly claim: Claim;
  readonly tools: StepTools;
  readonly found: Findings;
  /** Fetches the claim's blobs. The gate cancels its fetches. */
  readonly fetcher: Fetcher;
  /**
   * Registers the function that abandons the request that the step waits for. It replaces the
   * previous one, and may be called after the request has completed.
   */
  readonly onCancel: (abandon: () => void) => void;
  /**
   * Registers a function that releases a resource when the execution ends, whether or not it has
   * started. If the preparation is already over, the function is called immediately.
   */
  readonly hold: (release: () => void) => void;
}

/** What a step records for later steps, because it has no place in the execution. */
export interface Findings {
  /** The lists of the files that the execution needs. At first there is one for each ref. */
  lists: readonly FileTree[];
  /** The file of a `foreach` item. Once it is set, `lists` omits the list that it came from. */
  itemFile?: BlobFile;
  /** Set if the execution reads from or writes to shares. */
  shares?: { readonly roots: readonly string[]; readonly uses: readonly ShareUse[] };
  /** Set if the command names files on shares through its item. */
  results?: ItemResults;
  /** Set if the execution uses images or packages. */
  pinned?: PinnedImages;
}

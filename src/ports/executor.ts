/** Runs modules. The real one starts processes through a supervisor; the simulated one draws outcomes from the seed. */
import type { NeedEnd } from '../core/cell/state/dependency-results.ts';
import type { Cid, Fence, RunId, RunNumber } from '../core/lib/ids.ts';
import type {
  BlobFile,
  BlobFolder,
  FilesRef,
  Json,
  KeyedCache,
  ModuleSpec,
  Outcome,
} from '../core/cell/spec/types.ts';

/** Everything that an executor has to know to run one module once. All files are on this node already. */
export interface Execution {
  readonly runId: RunId;
  readonly run: RunNumber;
  readonly runName: string;
  /** Position of the module in its run. */
  readonly module: number;
  readonly spec: ModuleSpec;
  readonly fence: Fence;
  /** From 1; one more each time that the module runs again because the files it left were lost. */
  readonly generation: number;
  /** Number of this attempt, from 1. An execution that was lost with its node is not counted. */
  readonly attempt: number;
  /** What is reserved for it, bytes. @default it asks for none */
  readonly memory?: number;
  readonly params: Readonly<Record<string, Json>>;
  readonly env: Readonly<Record<string, string>>;
  /** Output values of each module that this one needs, by module name. */
  readonly needs: Readonly<Record<string, Readonly<Record<string, Json>>>>;
  /** How each of them has ended. @default all have succeeded */
  readonly needEnds?: Readonly<Record<string, NeedEnd>>;
  /** The item that this execution is for, in a module with `foreach`. */
  readonly item?: ExecutionItem;
  /** Input files, each with the variable that tells the command where they lie. */
  readonly inputs: readonly ExecutionInput[];
  /** What of its work folder later runs find again. @default nothing */
  readonly caches?: readonly ExecutionCache[];
  /** Files of the checkpoint that an earlier execution left; empty when there is none. */
  readonly checkpoint: readonly BlobFile[];
  /** Folders of the checkpoint. @default those in which its files lie */
  readonly checkpointFolders?: readonly BlobFolder[];
  /** The same for every execution of this module with these inputs, so that effects outside can be made once. */
  readonly idempotencyKey: string;
  /**
   * Finds bundled code by its name: source text, or the blob that holds it. Undefined when the run has none of that
   * name.
   */
  readonly bundle: (name: string) => string | FilesRef | undefined;
}

export interface ExecutionItem {
  /** Position of the item in its list, from 0. */
  readonly index: number;
  /** The value of the item; null when the item is a file. */
  readonly value: Json;
  /** With numbers as they were written, where that tells more (`core/lib/written.ts`): for whatever becomes text. */
  readonly written?: Json;
  /** The file that the item is; null when it is a value. */
  readonly file: BlobFile | null;
}

/** Files of the work folder that earlier runs have kept under a key, and that later ones are to find. */
export interface ExecutionCache {
  readonly paths: readonly string[];
  /** What is put into the work folder first; undefined when nothing was found. */
  readonly archive: Cid | undefined;
  /** Whether that was kept under the very key: it is not kept again, unless it cannot be unpacked. */
  readonly hit: boolean;
  /** After which end the files are to be kept; undefined = after none. */
  readonly keep: KeyedCache['when'] | undefined;
  /** Called before the execution is over, when they are a blob of this node. */
  readonly kept: (archive: { readonly cid: Cid; readonly size: number }) => void;
  /** Called when they could not be put into place, or not be kept. The execution goes on all the same. */
  readonly failed: (why: string) => void;
}

/** Files that are put into one place for the command. */
export interface ExecutionInput {
  /** Name of the environment variable that holds the path. */
  readonly variable: string;
  /** Whether the variable holds the path of a single file, rather than that of a folder with all files. */
  readonly single: boolean;
  readonly files: readonly BlobFile[];
  /** @default those in which the files lie */
  readonly folders?: readonly BlobFolder[];
}

/** How far an execution has come, in its own words. */
export interface Progress {
  /** Share that is done, 0 to 1; null when the module does not say. */
  readonly fraction: number | null;
  readonly message: string;
}

/** A part of what an execution has printed. */
export interface LogPiece {
  /** Where the piece begins in everything that was printed. It is later than asked for when that part was not kept. */
  readonly offset: number;
  /** What was printed there; empty when there is nothing more yet. */
  readonly bytes: Uint8Array;
}

export interface Executor {
  /**
   * Starts one execution. Calls `done` exactly once, also after `cancel`, and never throws.
   * @param kept gets each checkpoint of the module once it is stored on this node, before `done`.
   */
  start(
    execution: Execution,
    done: (outcome: Outcome) => void,
    kept?: (checkpoint: FilesRef) => void,
  ): void;
  /**
   * Ends an execution with all its processes. Unknown fences are ignored.
   * @param mode `grace`: SIGTERM, and SIGKILL after the grace time. `now`: SIGKILL at once, since its fence has run out.
   * @param code the error that the outcome gets.
   */
  cancel(
    fence: Fence,
    mode: 'grace' | 'now',
    code:
      | 'MODULE_CANCELLED'
      | 'MODULE_TIMEOUT'
      | 'MODULE_FENCED'
      | 'NODE_STOPPING'
      | 'NODE_EXHAUSTED',
  ): void;
  /**
   * Finds the execution whose files take most of the disk; undefined when none takes much. Never calls back
   * synchronously.
   */
  largest(done: (fence: Fence | undefined) => void): void;
  /**
   * Says until when (monotonic ms) exclusive modules, which are `effectful` or hold limits, may live. The supervisor kills
   * them at that time even if this process hangs, unless it was told a later one.
   */
  setFenceDeadline(monotonicMs: number): void;
  /** Fences of the executions that have not ended. */
  running(): Fence[];
  /**
   * What an execution said last of its progress: the same object until it says something else, undefined when it has
   * said nothing.
   */
  progress(fence: Fence): Progress | undefined;
  /**
   * Reads what an execution has printed so far. Never calls back synchronously.
   * @param done gets undefined when the execution is not on this node, or has ended.
   */
  readLog(
    fence: Fence,
    offset: number,
    length: number,
    done: (piece: LogPiece | undefined) => void,
  ): void;
  /** Kills what still runs and ends the supervisor. */
  stop(done: () => void): void;
}

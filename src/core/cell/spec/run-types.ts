/** The spec of a run and the results of its executions. Import them through `types.ts`. */
import type { Json } from '../../../records/json.ts';
import type { ModuleSpec } from '../../../records/module.ts';
import type { RunRest } from '../../../records/run.ts';
import type { Cid, Fence, NodeId } from '../../lib/ids.ts';

// ── Specification ────────────────────────────────────────────────────────────────────────────────────────────────

/**
 * A run as it is submitted: a checked pipeline with its parameters. `src/pipeline` makes it, and a Submit carries it.
 */
export interface RunSpec extends RunRest {
  readonly name: string;
  /** Parameters by name. One that is a file has a FilesRef as its value. */
  readonly params: Readonly<Record<string, Json>>;
  readonly env: Readonly<Record<string, string>>;
  /**
   * All modules, in the order of the file. Their `needs` are positions in this list, without a cycle: the reducer
   * checks that again.
   */
  readonly modules: readonly ModuleSpec[];
  /**
   * Bundled TypeScript that `uses` refers to. A small bundle is here as text, by its sha256 in hex; a larger one is a
   * blob, by its name.
   */
  readonly bundles: Readonly<Record<string, string | FilesRef>>;
}

// ── Results ──────────────────────────────────────────────────────────────────────────────────────────────────────

/** Why an execution failed: a code for programs, and a sentence for people. */
export interface ModuleError {
  readonly code: string;
  readonly message: string;
}

/** The file or files of one output, named by their content. */
export interface FilesRef {
  /**
   * `file`: the blob is the file. `program`: the blob is a file that can be executed. `tree`: the blob lists files
   * with their paths (`src/protocol/tree-codec.ts`).
   */
  readonly kind: 'file' | 'program' | 'tree';
  readonly cid: Cid;
  /** Name of the file without its folder, '' for a tree. */
  readonly name: string;
  /** Size of all files together, bytes. */
  readonly size: number;
  /** How many files there are. */
  readonly count: number;
  /** Marks of a single file. Missing when they are not known: a file that an older version took, or that came as bytes. */
  readonly marks?: FileMarks;
  /** What is known of a tree besides its list. Missing when nothing is. */
  readonly details?: TreeDetails;
}

/** What a file system says of a file or folder besides what is in it. */
export type FileMarks = {
  /** Who may read, write and execute it: nine bits. */
  readonly mode: number;
  /** When its content was last changed, in microseconds since 1970. */
  readonly changedUs: number;
};

/**
 * Marks, links and folders of a tree are kept in a blob of their own (`src/protocol/details-codec.ts`). So the list of its
 * files has the same name whenever the files were made, and older versions can read it.
 */
export type TreeDetails = {
  readonly cid: Cid;
  /** A digest of all but the times, 32 hex digits: two trees that only differ in times are one to `cache`. '' when there is nothing special. */
  readonly digest: string;
};

/** A file with its path, whose content is a blob. */
export interface BlobFile {
  /** Path relative to the folder of the output, with `/` and without `..`. */
  readonly path: string;
  readonly cid: Cid;
  readonly size: number;
  readonly executable: boolean;
  /** Missing when they are not known. */
  readonly marks?: FileMarks;
  /** Set when the file is a symbolic link to this path in the same tree. The blob holds the linked file, for systems without links. */
  readonly link?: string;
}

/** A folder in a tree, or a symbolic link to one. */
export interface BlobFolder {
  readonly path: string;
  readonly marks: FileMarks;
  /** Set when the folder is a symbolic link to this path in the same tree. */
  readonly link?: string;
}

/** All that is in a folder. */
export interface FileTree {
  readonly files: readonly BlobFile[];
  /** Folders of the tree. Those that have files in them may be missing here. */
  readonly folders: readonly BlobFolder[];
}

/** Everything that an execution printed, when that is more than its tail. */
export interface LogRef {
  readonly cid: Cid;
  /** Size of the blob in bytes, with the line that marks a cut. */
  readonly size: number;
  /** Bytes in the middle that were printed and not kept; 0 when all were kept. */
  readonly cut: number;
  /** Where in the blob the line stands that marks the cut. */
  readonly cutAt: number;
}

/** An execution that ended and does not count, with what is left of its output. */
export interface EarlierExecution {
  readonly fence: Fence;
  readonly attempt: number;
  readonly nodeId: NodeId;
  /** Code of its error; '' when it was lost with its node, and its output too. */
  readonly code: string;
  readonly tail: string;
  readonly log: LogRef | null;
}

/** How long an execution took to begin, from when its node was given it, ms. */
export interface Beginning {
  /** Until all its files were there. */
  readonly filesMs: number;
  /** Until it ran. */
  readonly beganMs: number;
}

/** The result of one execution. */
export interface Outcome {
  readonly ok: boolean;
  /** Output values by name, of at most 4 KB each when encoded. */
  readonly values: Readonly<Record<string, Json>>;
  readonly error: ModuleError | null;
  readonly exitCode: number | null;
  /** The end of what it printed, stdout and stderr as they came, at most 2 KB. */
  readonly tail: string;
  /** Wall ms by the clock of the node that executed it. */
  readonly startedAt: number;
  readonly durationMs: number;
  /** Files by name of the output, for each output that the module declares. @default none */
  readonly files?: Readonly<Record<string, FilesRef>>;
  /** The run has ended, and `values` was emptied to make room. */
  readonly valuesCut?: true;
  /** Everything that was printed. @default the tail is all */
  readonly log?: LogRef;
  /**
   * Digests of the files of each output that a `foreach` goes over, by its name: 16 bytes a file, in the order of the
   * tree.
   * @default none
   */
  readonly digests?: Readonly<Record<string, Uint8Array>>;
  /** What these files are called, one a line. @default nobody told */
  readonly names?: Readonly<Record<string, string>>;
  /** @default it ran at once */
  readonly beginning?: Beginning;
  /** What people should know of it though it succeeded. Kept as the note of the module. @default nothing */
  readonly remark?: string;
  /** Most memory that its processes had at one time, bytes. @default not known */
  readonly memoryUsed?: number;
  /** What was reserved for it, bytes: added to `memoryUsed` when the result is recorded. */
  readonly memoryAsked?: number;
}

/** Both in bytes, or neither. */
export type MemoryTaken = Pick<Outcome, 'memoryUsed' | 'memoryAsked'>;

/** The spec of a run and the results of its executions. Import them through `types.ts`. */
import type { ImagePin } from '../../../records/image-pin.ts';
import type { Json } from '../../../records/json.ts';
import type { ModuleSpec } from '../../../records/module.ts';
import type { RunRest } from '../../../records/run.ts';
import type { Cid, Fence, NodeId } from '../../lib/ids.ts';
import type { OutputValues } from '../../lib/values/output-values.ts';

// ── Specification ────────────────────────────────────────────────────────────────────────────────────────────────

/**
 * A submitted run: a validated pipeline with its parameters. `src/pipeline` compiles it, and the
 * `submit` command carries it.
 */
export interface RunSpec extends RunRest {
  readonly name: string;
  /** The parameters by name. The value of a file parameter is a `FilesRef`. */
  readonly params: Readonly<Record<string, Json>>;
  readonly env: Readonly<Record<string, string>>;
  /**
   * All modules, in the order of the pipeline file. Their `needs` are positions in this list and
   * must not form a cycle, which the reducer checks again.
   */
  readonly modules: readonly ModuleSpec[];
  /**
   * The bundled TypeScript that `uses` refers to. A small bundle is inline text, keyed by its hex
   * SHA-256. A larger one is a blob, keyed by its CID.
   */
  readonly bundles: Readonly<Record<string, string | FilesRef>>;
}

// ── Results ──────────────────────────────────────────────────────────────────────────────────────────────────────

/** Why an execution failed, as an error code and a human-readable message. */
export interface ModuleError {
  readonly code: string;
  readonly message: string;
  /** The name of the step that failed. Absent if the module has no steps, or failed outside them. */
  readonly step?: string;
  /** The path of the working directory on the module's node, if it was kept (`keepFailed`). */
  readonly keptDirectory?: string;
}

/** A content-addressed reference to the file or files of one output. */
export interface FilesRef {
  /**
   * `file`: the blob is the file. `program`: the blob is an executable file. `tree`: the blob lists
   * files with their paths (`src/protocol/blobs/tree-codec.ts`).
   */
  readonly kind: 'file' | 'program' | 'tree';
  readonly cid: Cid;
  /** The file's name without its directory, or '' for a tree. */
  readonly name: string;
  /** The total size of the files, in bytes. */
  readonly size: number;
  /** The number of files. */
  readonly count: number;
  /**
   * The mode and modification time of a single file. Absent if the file was stored without them, or
   * was uploaded as raw bytes.
   */
  readonly marks?: FileMarks;
  /** The metadata of a tree, if there is any. */
  readonly details?: TreeDetails;
  /**
   * Set if the files stay on a share. The `cid` of each file is then a stamp of its version, and
   * names no blob. The `cid` of a tree still names the blob with its list.
   */
  readonly share?: ShareFiles;
}

/** Where files are on a share, and how to list them again. */
export type ShareFiles = {
  readonly name: string;
  /** The file, or the directory to which a tree's paths are relative. It is '' for the share's root. */
  readonly path: string;
  /** The patterns that select a tree's files below `path`. Absent for a whole directory. */
  readonly patterns?: readonly string[];
  /** Set if the stamps cover the content instead of the modification time. */
  readonly checksum?: true;
  /**
   * A digest of the indexes beside a single file when it was listed, which is part of its stamp.
   * They are not checked again, because a module may write them.
   */
  readonly sidecars?: string;
};

/** The file system metadata of a file or directory. */
export type FileMarks = {
  /** The nine POSIX permission bits. */
  readonly mode: number;
  /** The modification time, in microseconds since 1970. */
  readonly changedUs: number;
};

/**
 * Refers to the blob that holds a tree's metadata: modes, times, symlinks and directories
 * (`src/protocol/blobs/details-codec.ts`). The metadata is stored apart from the file list, so that the
 * list's CID does not depend on timestamps.
 */
export type TreeDetails = {
  readonly cid: Cid;
  /**
   * A digest of the metadata without timestamps, as 32 hex digits, so that `cache` treats trees
   * that differ only in timestamps as equal. It is '' if all metadata has default values.
   */
  readonly digest: string;
};

/** A file in a tree, whose content is a blob. */
export interface BlobFile {
  /** The path relative to the output directory, separated by `/` and without `..`. */
  readonly path: string;
  readonly cid: Cid;
  readonly size: number;
  readonly executable: boolean;
  /** The mode and modification time, if they are known. */
  readonly marks?: FileMarks;
  /** Set when the file is a symbolic link to this path in the same tree. The blob holds the linked file, for systems without links. */
  readonly link?: string;
}

/** A directory in a tree, or a symbolic link to one. */
export interface BlobFolder {
  readonly path: string;
  readonly marks: FileMarks;
  /** Set when the directory is a symbolic link to this path in the same tree. */
  readonly link?: string;
}

/** The contents of a directory, recursively. */
export interface FileTree {
  readonly files: readonly BlobFile[];
  /** The directories of the tree. Directories that contain files may be omitted. */
  readonly folders: readonly BlobFolder[];
}

/** Refers to the full log of an execution that printed more than fits into `Outcome.tail`. */
export interface LogRef {
  readonly cid: Cid;
  /** The size of the blob in bytes, including the line that marks a truncation. */
  readonly size: number;
  /** The number of bytes dropped from the middle of the log, or 0 if it is complete. */
  readonly cut: number;
  /** The offset in the blob of the line that marks the truncation. */
  readonly cutAt: number;
  /** The blob with the log's index, if that is too long for `Outcome.logIndex`. */
  readonly index?: { readonly cid: Cid; readonly size: number };
  /** The logs of the execution's services. They have no `services` themselves. */
  readonly services?: readonly ServiceLogRef[];
  /** The blob with the Markdown that the module wrote to SKEIN_SUMMARY. */
  readonly summary?: { readonly cid: Cid; readonly size: number };
}

export interface ServiceLogRef {
  readonly name: string;
  readonly log: LogRef;
}

/** Refers to an entry of a result pack (`state/packs`). */
export interface PackRef {
  readonly cid: Cid;
  /** The size of the whole pack, in bytes. */
  readonly size: number;
  readonly key: string;
}

/** An ended execution whose result does not count, with the part of its log that was kept. */
export interface EarlierExecution {
  readonly fence: Fence;
  readonly attempt: number;
  readonly nodeId: NodeId;
  /** The error code, or '' if the execution and its log were lost with the node. */
  readonly code: string;
  readonly tail: string;
  readonly log: LogRef | null;
  /** See `Outcome.logIndex`. */
  readonly logIndex?: string;
  /** See `Outcome.packedLog`. */
  readonly packedLog?: PackRef;
}

/** The start-up times of an execution, in ms since its node received the assignment. */
export interface Beginning {
  /** The time until all input files were available. */
  readonly filesMs: number;
  /** The time until the module started running. */
  readonly beganMs: number;
}

/** Says which outputs of an item have reached their receiver, in a run that streams. */
export interface DeliveryMark {
  /** When the last of them was delivered, in wall-clock ms. */
  readonly at: number;
  /** The outputs whose files are spent, so that the nodes drop them. Their lists stay. */
  readonly outputs: readonly string[];
  /** Those of them that an earlier run has published, and this run has not found on the share yet. */
  readonly unchecked: readonly string[];
}

/** The result of one execution. */
export interface Outcome {
  readonly ok: boolean;
  /** The output values by name, each at most 1 MiB when encoded. */
  readonly values: OutputValues;
  readonly error: ModuleError | null;
  readonly exitCode: number | null;
  /** The last 2 KB or less of the log, with stdout and stderr interleaved. */
  readonly tail: string;
  /** The start time in wall-clock ms, by the clock of the executing node. */
  readonly startedAt: number;
  readonly durationMs: number;
  /**
   * The files of each declared file output, by output name.
   * @default none
   */
  readonly files?: Readonly<Record<string, FilesRef>>;
  /** Set if `values` was emptied to save space after the run finished. */
  readonly valuesCut?: true;
  /** Where the values are while `valuesCut` is set. Without it, they were dropped. */
  readonly packedValues?: PackRef;
  /** Where `tail` and `logIndex` are, if they have left the state. */
  readonly packedLog?: PackRef;
  /**
   * The full log.
   * @default `tail` is the full log
   */
  readonly log?: LogRef;
  /**
   * The timestamps and step boundaries of the log (`core/lib/log-index.ts`), if they are few.
   * @default those in `log.index`, or none
   */
  readonly logIndex?: string;
  /**
   * The file digests of each output that a `foreach` iterates over, by output name: 16 bytes per
   * file, in tree order.
   * @default none
   */
  readonly digests?: Readonly<Record<string, Uint8Array>>;
  /**
   * The display names of the files in `digests`, one per line, by output name.
   * @default not reported
   */
  readonly names?: Readonly<Record<string, string>>;
  /**
   * The start-up times.
   * @default the execution started immediately
   */
  readonly beginning?: Beginning;
  /**
   * A notice for users about a successful execution. It is stored as the module's note.
   * @default none
   */
  readonly remark?: string;
  /**
   * The peak memory use of the execution's processes, in bytes.
   * @default unknown
   */
  readonly memoryUsed?: number;
  /**
   * The memory reserved for the execution, in bytes. The reducer sets it when it records
   * `memoryUsed`.
   */
  readonly memoryAsked?: number;
  /**
   * Set if `memoryUsed` is the kernel's count for a cgroup.
   * @default `memoryUsed` was sampled, and may be far too low
   */
  readonly memoryExact?: true;
  /**
   * The CPU time of the execution's processes, in whole milliseconds.
   * @default unknown
   */
  readonly cpuMs?: number;
  /** The reserved CPU in thousandths of a slot. The reducer sets it when it records `cpuMs`. */
  readonly milliCpuAsked?: number;
  /**
   * The members of its context that a cached function or an item never read (`CONTEXT_BITS`).
   * The two lowest bits once stood for files, and are ignored.
   * @default it may have read all of them
   */
  readonly unread?: number;
  /**
   * Set if files on a share may have differed from those that the run lists, or if the execution
   * lacked lost artifacts, so that the result must not be reused.
   */
  readonly inputsDiffered?: true;
  /**
   * Set by the leader if the values hold maps, or if their names are unsorted. The log and snapshots
   * then keep the order of all keys. Without it, that order may differ between replicas.
   */
  readonly keepsOrder?: true;
  /**
   * Set on a failure that must not be retried: a task's error is named in `retry.never`, its function
   * has returned a result that cannot be sent, or a command has succeeded on a full disk or share.
   */
  readonly isFinal?: true;
  /** Only the reducer sets this (`core/cell/streams`). */
  readonly delivery?: DeliveryMark;
  /** The digest of the packages that uv installed for a cached function. */
  readonly packages?: string;
  /** Identifies the versions of the secrets that the execution got, for its cache key. */
  readonly secretsVersion?: string;
  /** The images that the execution used, ordered by name. The run's record keeps them. */
  readonly images?: readonly ImagePin[];
}

/** The peak and the reserved memory of an execution, in bytes. Either both are set or neither. */
export type MemoryTaken = Pick<Outcome, 'memoryUsed' | 'memoryAsked'>;

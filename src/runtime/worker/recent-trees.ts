/**
 * Remembers the file lists that executions have just used. The modules of a run usually share one
 * source, and decoding its list and checking each of its blobs would cost more than running a short
 * module. The check of a function's code is remembered in the same way. The executor still checks
 * every blob that it copies.
 */
import type { FilesRef, FileTree } from '../../core/cell/spec/types.ts';
import type { Timer } from '../../ports/clock.ts';
import type { LocalBlobs } from '../blobs/local-blobs.ts';
import type { NodeContext } from '../context.ts';

/** Shorter lists are cheap to read and check. */
export const RECENT_TREE_FILES_MIN = 100;
/** The list of a `foreach` pays off sooner, because each of its items reads it. */
export const RECENT_ITEM_LIST_FILES_MIN = 24;
const TREES_MAX = 4;
const CODE_CHECKS_MAX = 1024;
/** The lists are dropped when none has been used for this long. */
const IDLE_MS = 10_000;
/** The blobs of a list are checked again after this long, which also records their use. */
export const RECENT_TREE_CHECK_MS = 5_000;

type TreeDone = (error: Error | undefined, tree: FileTree) => void;

interface Check {
  readonly at: number;
  /** The store's count of removed blobs when the check began. */
  readonly removals: number;
}

export class RecentTrees {
  readonly #context: Pick<NodeContext, 'now' | 'after'>;
  readonly #blobs: Pick<LocalBlobs, 'removals'>;
  /** The lists by their CIDs, least recently used first. */
  readonly #trees = new Map<string, FileTree>();
  /** The callers that wait for each list that is being read. */
  readonly #reading = new Map<string, TreeDone[]>();
  #checks = new WeakMap<FileTree, Check & { readonly run: string }>();
  /** The checks of functions' code, by CID. The many runs of a task share one. */
  readonly #codeChecks = new Map<string, Check>();
  #timer: Timer | undefined;

  constructor(context: Pick<NodeContext, 'now' | 'after'>, blobs: Pick<LocalBlobs, 'removals'>) {
    this.#context = context;
    this.#blobs = blobs;
  }

  get(ref: FilesRef): FileTree | undefined {
    return ref.kind === 'tree' ? this.#trees.get(keyOf(ref)) : undefined;
  }

  /**
   * Returns a list, calling `read` unless it is remembered or another caller is reading it.
   * @param filesMin The length from which the list is remembered.
   */
  load(ref: FilesRef, read: (done: TreeDone) => void, done: TreeDone, filesMin?: number): void {
    if (ref.kind !== 'tree') return read(done);
    const known = this.get(ref);
    if (known !== undefined) return done(undefined, this.add(ref, known, filesMin));
    const key = keyOf(ref);
    const waiting = this.#reading.get(key);
    if (waiting !== undefined) return void waiting.push(done);
    const callers = [done];
    this.#reading.set(key, callers);
    read((error, decoded) => {
      this.#reading.delete(key);
      const tree = error === undefined ? this.add(ref, decoded, filesMin) : decoded;
      for (const each of callers) each(error, tree);
    });
  }

  /** Remembers a list, and returns the instance that all executions should share. */
  add(ref: FilesRef, decoded: FileTree, filesMin = RECENT_TREE_FILES_MIN): FileTree {
    if (decoded.files.length < filesMin) return decoded;
    const key = keyOf(ref);
    const tree = this.#trees.get(key) ?? decoded;
    this.#trees.delete(key);
    this.#trees.set(key, tree);
    if (this.#trees.size > TREES_MAX) this.#trees.delete(this.#trees.keys().next().value!);
    this.#timer?.cancel();
    this.#timer = this.#context.after(IDLE_MS, () => this.#trees.clear());
    return tree;
  }

  /** Whether all blobs of the list were found intact for this run a moment ago. */
  isChecked(tree: FileTree, run: string): boolean {
    const check = this.#checks.get(tree);
    return check?.run === run && this.#isRecent(check);
  }

  /** Whether the blob with a function's code was found intact a moment ago. */
  isCodeChecked({ cid }: FilesRef): boolean {
    return this.#isRecent(this.#codeChecks.get(cid));
  }

  /** Records that a function's code has just been fetched or found intact. */
  codeChecked({ cid }: FilesRef): void {
    if (this.#codeChecks.size >= CODE_CHECKS_MAX) this.#codeChecks.clear();
    const check = { at: this.#context.now(), removals: this.#blobs.removals };
    this.#codeChecks.set(cid, check);
  }

  #isRecent(check: Check | undefined): boolean {
    return (
      check?.removals === this.#blobs.removals &&
      this.#context.now() - check.at < RECENT_TREE_CHECK_MS
    );
  }

  /** Begins a check of the lists' blobs. Call the result once all of them have been fetched. */
  beginCheck(trees: readonly FileTree[], run: string): () => void {
    const check = { run, at: this.#context.now(), removals: this.#blobs.removals };
    const checks = this.#checks;
    return () => {
      for (const tree of trees) checks.set(tree, check);
    };
  }

  /** Forgets all checks, because the executor has found a blob missing or modified. */
  distrust(): void {
    this.#checks = new WeakMap();
    this.#codeChecks.clear();
  }
}

function keyOf({ cid, details }: FilesRef): string {
  return `${cid} ${details?.cid ?? ''}`;
}

/**
 * Starts a module once its input files, code bundle and images are on this node. Fetching them is part
 * of the execution: it occupies the module's slots, counts toward its timeout, and stops if the
 * module is cancelled.
 */
import { usesPins, pinnedKinds } from '../../core/cell/images/pins.ts';
import { filesOf } from '../../core/cell/spec/files.ts';
import { isExclusive } from '../../core/cell/spec/policy.ts';
import type { BlobFile, FilesRef, FileTree, Outcome } from '../../core/cell/spec/types.ts';
import type { Cid, Fence, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { isSkeinError, SkeinError, type ErrorCode } from '../../errors.ts';
import type { Execution, Executor, InputFile } from '../../ports/executor.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';
import type { Blobs } from '../blobs/blobs.ts';
import { fetchAll } from '../blobs/transfer/fetch-all.ts';
import { PACK_FILE_BYTES_MAX, SMALL_TREE_FILES_MAX } from '../blobs/limits.ts';
import { reportList } from '../blobs/list-digests.ts';
import { readFiles } from '../blobs/read-tree.ts';
import type { Caches } from '../caches/caches.ts';
import { restoreCaches, type RestoredCaches } from '../caches/module-caches.ts';
import { attempt, run, wait, type Flow } from '../flow.ts';
import type { ClaimImages, NoImages } from '../pins/claim-images.ts';
import {
  codeBlobOf,
  inputsFrom,
  namesOf,
  EMPTY_TREE,
  refsOf,
  type ClaimFiles,
} from './claim-files.ts';
import { namingItem } from './named-item.ts';
import { RecentTrees } from './recent-trees.ts';
import { sentence } from '../../core/cell/spec/sentences.ts';
import { locateShareFiles, type ShareUse } from './share-files.ts';
import { ShareGuard } from './share-guard.ts';
import { isPackagePin, withoutLock } from '../../core/cell/images/package-pins.ts';
import { publicationRemarks, withPublication } from './publication.ts';

export interface ExecutionCallbacks {
  /**
   * Whether the execution may still start. It is checked after fetching, because the lease may have
   * expired meanwhile.
   */
  readonly mayBegin: () => boolean;
  /** Receives the outcome, either from the executor or from a failed fetch. */
  readonly done: (outcome: Outcome) => void;
  readonly kept: (checkpoint: FilesRef) => void;
  /** Called if the processes have ended, and the outcome follows once the files are stored. */
  readonly exited?: (() => void) | undefined;
}

/** A module that gathers the files of more items than this lists them over several turns. */
const REFS_PER_TURN = 2000;
/** Start delays shorter than this are not reported. Most modules start immediately. */
const AT_ONCE_MS = 10;

/** Why a file could not be fetched. */
interface Failure {
  readonly error: Error;
  /** The missing blob, if it is known. */
  readonly cid?: Cid | undefined;
}

interface Fetcher {
  readonly holders: readonly NodeId[];
  /** Cancels the current fetch. */
  giveUp: () => void;
}

interface Gathering extends Fetcher {
  readonly execution: Execution;
  /** The blob with the function's code. */
  readonly code: FilesRef | undefined;
  readonly given: ClaimFiles;
  readonly refs: readonly FilesRef[];
  readonly told: ExecutionCallbacks;
  readonly startedWall: number;
  readonly startedAt: number;
  timeout: Timer | undefined;
  /** Allows the eviction of the execution's packages. */
  release?: () => void;
  /** Set once the files are listed, if some of them are on shares. */
  shares?: { readonly roots: readonly string[]; readonly uses: readonly ShareUse[] };
}

export class InputGate {
  readonly #context: NodeContext;
  readonly #blobs: Blobs;
  readonly #caches: Caches;
  readonly #images: ClaimImages;
  readonly #recent: RecentTrees;
  readonly #shares: ShareGuard;
  readonly #gathering = new Map<Fence, Gathering>();

  constructor(context: NodeContext, blobs: Blobs, caches: Caches, images: ClaimImages) {
    this.#context = context;
    this.#blobs = blobs;
    this.#caches = caches;
    this.#images = images;
    this.#shares = new ShareGuard(context);
    this.#recent = new RecentTrees(context, blobs);
  }

  /** Starts an execution on the executor once all its files are available locally. */
  start(
    execution: Execution,
    given: ClaimFiles,
    { mayBegin, done, kept, exited }: ExecutionCallbacks,
  ): void {
    const { listed, checkpoint } = given;
    const told: ExecutionCallbacks = {
      mayBegin,
      kept,
      exited,
      done:
        listed.length === 0
          ? done
          : (outcome) =>
              reportList(
                this.#context,
                this.#blobs,
                outcome,
                listed,
                filesOf(execution.spec).outputs,
                done,
              ),
    };
    const refs = refsOf(given);
    const code = mutant(this.#context.init, 'code-not-awaited') ? undefined : codeBlobOf(execution);
    const { inputs } = filesOf(execution.spec);
    const { caches } = execution.spec;
    const isReady = inputs.length === 0 && refs.length === 0 && checkpoint === null;
    const hasCode = code === undefined || this.#recent.isCodeChecked(code, execution.runId);
    if (isReady && hasCode && caches === undefined && !usesPins(execution.spec))
      return this.#execute(execution, told, 0);
    const gathering: Gathering = {
      execution,
      code,
      given,
      refs,
      holders: holdersOf(given),
      told,
      startedWall: this.#context.ports.clock.wall(),
      startedAt: this.#context.now(),
      giveUp: () => undefined,
      timeout: undefined,
    };
    this.#gathering.set(execution.fence, gathering);
    this.#context.ports.executor.prepare?.(execution);
    const { timeoutMs } = execution.spec;
    if (timeoutMs > 0)
      gathering.timeout = this.#context.after(timeoutMs, () =>
        this.#fail(gathering, {
          error: new SkeinError(
            'MODULE_TIMEOUT',
            `its ${[...pinnedKinds(execution.spec), 'inputs'].join(' and ')} could not be fetched within its timeout of ${timeoutMs / 1000} s`,
          ),
        }),
      );
    run(this.#gather(gathering), { wanted: () => this.#lives(gathering) });
  }

  /**
   * Fetches the code and inputs of a claim that has not started yet. Failures are ignored, because
   * `start` fetches everything again.
   * @returns A function that cancels the fetches that no execution has joined.
   */
  prefetch(execution: Execution, given: ClaimFiles): () => void {
    const code = codeBlobOf(execution);
    const refs = refsOf(given);
    const fetcher: Fetcher = { holders: holdersOf(given), giveUp: () => undefined };
    let isWanted = true;
    if (code !== undefined || refs.length > 0)
      run(this.#prefetch(fetcher, execution.runId, given, code), { wanted: () => isWanted });
    return () => {
      isWanted = false;
      fetcher.giveUp();
    };
  }

  *#prefetch(fetcher: Fetcher, runId: string, given: ClaimFiles, code: FilesRef | undefined): Flow {
    const isAbsent = (cid: Cid): boolean => this.#blobs.get(cid) === undefined;
    const refs = refsOf(given);
    const named = code === undefined ? refs : [code, ...refs];
    const names = named.flatMap(namesOf).filter(isAbsent);
    if (names.length > 0 && (yield* this.#fetch(fetcher, names, named.every(isSmallRef)))) return;
    const lists: FileTree[] = [];
    for (const ref of refs) {
      const list = ref.share === undefined ? yield* this.#lookInto(ref) : EMPTY_TREE;
      if (list instanceof Error) return;
      lists.push(list);
    }
    const source = given.item?.source;
    const file = source?.type === 'file' ? lists.pop()!.files[source.position] : undefined;
    const files = lists
      .filter((list) => !this.#recent.isChecked(list, runId))
      .flatMap((list) => list.files)
      .concat(file ?? [])
      .filter(({ cid }) => isAbsent(cid));
    if (files.length > 0) yield* this.#fetchFiles(fetcher, files);
  }

  /** Returns the fences of the executions that are waiting for their inputs. */
  fetching(): Fence[] {
    return [...this.#gathering.keys()];
  }

  cancel(fence: Fence, mode: 'grace' | 'now', code: Parameters<Executor['cancel']>[2]): void {
    this.#shares.cancel(fence, code);
    const gathering = this.#gathering.get(fence);
    if (gathering === undefined) this.#context.ports.executor.cancel(fence, mode, code);
    else
      this.#context.defer(() =>
        this.#fail(gathering, {
          error: new SkeinError(code, 'stopped while its inputs were being fetched'),
        }),
      );
  }

  /**
   * Fails the exclusive modules that are still waiting for their inputs. It is called when this
   * node's lease has lapsed, so other nodes may already be running them.
   */
  fenced(): void {
    for (const gathering of this.#gathering.values())
      if (isExclusive(gathering.execution.spec)) this.#fence(gathering);
  }

  #fence(gathering: Gathering): void {
    const why = 'contact with the leader was lost while its inputs were being fetched';
    this.#fail(gathering, { error: new SkeinError('MODULE_FENCED', why) });
  }

  /**
   * Fetches an execution's code and file lists, and continues with `#prepare`. The flow is abandoned
   * if the execution ends first.
   */
  *#gather(gathering: Gathering): Flow {
    const { execution, code, given, refs } = gathering;
    const { inputs } = filesOf(execution.spec);
    if (given.inputs.length !== inputs.length) {
      yield* this.#nextTurn();
      const recorded = `the claim lists ${given.inputs.length} inputs, but the module declares ${inputs.length}`;
      return this.#fail(gathering, { error: new SkeinError('MODULE_INPUT', recorded) });
    }
    // A publisher fetches a single file only once it knows that the share lacks it.
    const needed = execution.spec.publishes ? refs.filter(({ kind }) => kind === 'tree') : refs;
    const named = code === undefined ? needed : [code, ...needed];
    const lack = yield* this.#fetch(gathering, named.flatMap(namesOf), named.every(isSmallRef));
    if (lack !== undefined) return this.#fail(gathering, lack);
    if (code !== undefined) this.#recent.codeChecked(code, execution.runId);
    let lists: FileTree[] = [];
    for (const ref of refs) {
      const list = yield* this.#lookInto(ref);
      if (list instanceof Error) return this.#fail(gathering, { error: list });
      if (lists.push(list) % REFS_PER_TURN === 0)
        yield* wait((done) => void this.#context.after(0, done));
    }
    if (execution.spec.publishes !== undefined) return yield* this.#publish(gathering, lists);
    const { item } = given;
    // `refsOf` puts the list that contains the item's file last.
    const listed = item?.source.type === 'file' ? lists.pop()!.files[item.source.position] : null;
    let file = listed && unlinked(listed);
    if (file === undefined) {
      const error = new SkeinError(
        'MODULE_INPUT',
        `the foreach list has no file for item ${item!.number}`,
      );
      return this.#fail(gathering, { error });
    }
    const { spec, item: own } = execution;
    const roots = this.#shares.rootsOf(refs);
    if ('code' in roots) return this.#endUnstarted(gathering, { error: roots });
    if (roots.size > 0) {
      if (file !== null) lists.push({ files: [file], folders: [] });
      const located = locateShareFiles(spec, given, lists, roots);
      gathering.shares = { roots: [...new Set(roots.values())], uses: located.uses };
      ({ lists } = located);
      file &&= lists.pop()!.files[0]!;
    }
    const listedExecution: Execution = {
      ...execution,
      inputs: inputsFrom(spec, given, lists),
      ...(own === undefined || file === null ? {} : { item: { ...own, file } }),
    };
    yield* this.#prepare(gathering, listedExecution, lists, file);
  }

  /** Continues with `#prepare` for the files that a publisher has to write. */
  *#publish(gathering: Gathering, lists: readonly FileTree[]): Flow {
    const { execution, given } = gathering;
    const begun = (abandon: () => void): void => void (gathering.giveUp = abandon);
    const planned = yield* withPublication(this.#context, execution, given, lists, begun);
    if ('code' in planned) return this.#endUnstarted(gathering, { error: planned });
    // A use without files makes the guard requeue the module if the share is lost.
    const share = planned.publication!.destination;
    gathering.shares = { roots: [], uses: [{ share, files: [], isWhole: false, isItem: false }] };
    const trees = planned.inputs.map(({ files }) => ({ files, folders: [] }));
    yield* this.#prepare(gathering, planned, trees, null);
  }

  /**
   * Fetches the images, the content of the listed files, the checkpoint and the caches, and starts
   * the execution.
   * @param file The file of a `foreach` item, if any.
   */
  *#prepare(
    gathering: Gathering,
    execution: Execution,
    lists: readonly FileTree[],
    file: BlobFile | null,
  ): Flow {
    const { told } = gathering;
    const { spec } = execution;
    // The images are pinned before the files are fetched, because a reusable result needs no files.
    const pinned = usesPins(spec)
      ? yield* this.#images.pin(execution, (withdraw) => void (gathering.giveUp = withdraw))
      : undefined;
    if (pinned?.type === 'ended') return this.#endUnstarted(gathering, pinned);
    const unchecked = lists.filter((list) => !this.#recent.isChecked(list, execution.runId));
    const endCheck = this.#recent.beginCheck(unchecked, execution.runId);
    const files = [...unchecked.flatMap((list) => list.files), ...(file === null ? [] : [file])];
    const missing = yield* this.#fetchFiles(gathering, files);
    if (missing !== undefined) return this.#fail(gathering, missing);
    endCheck();
    const checkpoint = yield* this.#fetchCheckpoint(gathering);
    const hold = (release: () => void): void =>
      this.#lives(gathering) ? void (gathering.release = release) : release();
    const local = pinned && (yield* this.#images.fetch(execution, pinned, hold));
    if (local?.type === 'ended') return this.#endUnstarted(gathering, local);
    const complete: Execution = {
      ...execution,
      checkpoint: checkpoint.files,
      checkpointFolders: checkpoint.folders,
      ...local?.fields,
    };
    const taken = yield* this.#takeCaches(
      gathering,
      complete,
      pinned?.images.find(isPackagePin)?.id,
    );
    if (taken instanceof Error) return this.#fail(gathering, { error: taken });
    const { shares } = gathering;
    const check =
      shares &&
      (yield* this.#shares.before(
        complete,
        shares.uses,
        (abandon) => void (gathering.giveUp = abandon),
      ));
    if (check && 'code' in check) return this.#endUnstarted(gathering, { error: check });
    // A checkpoint belongs to the files that the run lists.
    const differs = check !== undefined && check.differing !== '';
    if (!told.mayBegin()) return this.#fence(gathering);
    this.#end(gathering);
    const timeoutMs = this.#timeLeft(gathering);
    const ready = {
      ...complete,
      caches: taken.caches,
      spec: { ...spec, timeoutMs },
      wholeTimeoutMs: spec.timeoutMs,
      ...(shares && check && { shares: { roots: shares.roots, version: check.version } }),
      ...(differs && { checkpoint: [], checkpointFolders: [] }),
    };
    const warnings = (pinned?.warnings ?? []).map((warning) => sentence('warning', { warning }));
    const done = (outcome: Outcome): void => {
      gathering.release?.();
      told.done({
        ...withRemarks(outcome, warnings, [
          ...taken.statusLines(),
          ...(pinned?.remarks ?? []),
          ...publicationRemarks(complete, gathering.given),
        ]),
        ...(pinned && outcome.ok && { images: pinned.images.map(withoutLock) }),
      });
    };
    const kept = differs ? (): void => undefined : told.kept;
    const checked = check === undefined ? done : this.#shares.during(ready, check, done);
    this.#execute(
      ready,
      { ...told, kept, done: checked },
      this.#context.now() - gathering.startedAt,
    );
  }

  /** Fetches the execution's caches. Returns an error if a cache key cannot be evaluated. */
  *#takeCaches(
    gathering: Gathering,
    execution: Execution,
    lockId: string | undefined,
  ): Flow<RestoredCaches | Error> {
    const { runId, spec } = execution;
    const fetch = function* (this: InputGate, cid: Cid, holders: readonly NodeId[]): Flow<boolean> {
      const missing = yield* this.#fetch(gathering, [cid], false, holders);
      if (missing === undefined) return true;
      const message = `starting ${spec.name} without its cache, which could not be fetched: ${missing.error.message}`;
      this.#context.note('warn', 'cache-lost', message, { runId, module: spec.name });
      return false;
    }.bind(this);
    try {
      return yield* restoreCaches(this.#context, this.#caches, execution, fetch, lockId);
    } catch (error) {
      return error as Error;
    }
  }

  /** Fetches blobs. Returns the first failure, which cancels the other fetches. */
  *#fetch(
    fetcher: Fetcher,
    cids: readonly Cid[],
    isSmall = false,
    holders = fetcher.holders,
  ): Flow<Failure | undefined> {
    if (cids.length === 0) {
      yield* this.#nextTurn();
      return undefined;
    }
    return yield* wait<Failure | undefined>((done) => {
      fetcher.giveUp = fetchAll(
        this.#blobs,
        cids,
        // The inputs need not be synced to disk, because a power failure would end the module
        // anyway.
        { durable: false, holders, isSmall },
        (error, cid) => done(error && { error, cid }),
      );
    });
  }

  #fetchFiles(fetcher: Fetcher, all: readonly InputFile[]): Flow<Failure | undefined> {
    const files = all.filter(({ realPath }) => realPath === undefined);
    const cids = files.map(({ cid }) => cid);
    const isSmall = files.every(({ size }) => size <= PACK_FILE_BYTES_MAX);
    return this.#fetch(fetcher, cids, isSmall);
  }

  *#nextTurn(): Flow {
    yield* wait((done) => this.#context.defer(done));
  }

  *#lookInto(ref: FilesRef): Flow<FileTree | Error> {
    return yield* attempt<FileTree>((done) =>
      this.#recent.load(ref, (read) => readFiles(this.#context, this.#blobs, ref, read), done),
    );
  }

  /** Fetches the checkpoint to resume from. If that fails, the module starts from the beginning. */
  *#fetchCheckpoint(gathering: Gathering): Flow<FileTree> {
    const { checkpoint } = gathering.given;
    if (checkpoint === null) return EMPTY_TREE;
    const unnamed = yield* this.#fetch(gathering, namesOf(checkpoint));
    if (unnamed !== undefined) return this.#beginsAnew(gathering, unnamed.error);
    const tree = yield* this.#lookInto(checkpoint);
    if (tree instanceof Error) return this.#beginsAnew(gathering, tree);
    const missing = yield* this.#fetchFiles(gathering, tree.files);
    return missing === undefined ? tree : this.#beginsAnew(gathering, missing.error);
  }

  #beginsAnew({ execution }: Gathering, error: Error): FileTree {
    const { runId, spec } = execution;
    this.#context.note(
      'warn',
      'checkpoint-lost',
      `restarting ${spec.name} from the beginning, because its checkpoint could not be fetched: ${error.message}`,
      { runId, module: spec.name },
    );
    return EMPTY_TREE;
  }

  /** Returns the remainder of the module's timeout in milliseconds; 0 if it has no timeout. */
  #timeLeft({ execution, startedAt }: Gathering): number {
    const { timeoutMs } = execution.spec;
    const tookMs = this.#context.now() - startedAt;
    return timeoutMs === 0 ? 0 : Math.max(1, Math.ceil(timeoutMs - tookMs));
  }

  /**
   * Starts an execution on the executor, and adds its start delay to the outcome.
   * @param filesMs The time spent fetching the execution's files.
   */
  #execute(
    execution: Execution,
    { done, kept, exited }: ExecutionCallbacks,
    filesMs: number,
  ): void {
    const { clock, executor } = this.#context.ports;
    const [wall, now] = [clock.wall(), clock.now()];
    executor.start(
      execution,
      (outcome) => {
        // The time between this call and the start of the module. It is capped at the elapsed
        // monotonic time, because the wall clock may have been changed.
        const idleMs = Math.min(outcome.startedAt - wall, clock.now() - now);
        // The executor reports a code blob that it cannot copy as NODE_EXHAUSTED.
        const code = outcome.error?.code;
        if (code === 'INPUT_MISSING' || code === 'NODE_EXHAUSTED') this.#recent.distrust();
        const named = namingItem(outcome, execution);
        done({ ...named, ...beginningOf(filesMs, filesMs + Math.max(0, idleMs)) });
      },
      kept,
      exited,
    );
  }

  #lives(gathering: Gathering): boolean {
    return this.#gathering.get(gathering.execution.fence) === gathering;
  }

  #end(gathering: Gathering): void {
    this.#gathering.delete(gathering.execution.fence);
    gathering.timeout?.cancel();
    gathering.giveUp();
  }

  #fail(gathering: Gathering, { error: cause, cid }: Failure): void {
    const code = codeOf(cause);
    const what =
      cid !== undefined && cid === gathering.code?.cid
        ? `the bundle of ${gathering.code.name}`
        : 'an input';
    const message =
      code === 'MODULE_INPUT' || code === 'INPUT_MISSING'
        ? `${what} could not be fetched: ${cause.message}`
        : cause.message;
    this.#endUnstarted(gathering, { error: { code, message } });
  }

  #endUnstarted(gathering: Gathering, { error, images, tail = '' }: Omit<NoImages, 'type'>): void {
    if (!this.#lives(gathering)) return;
    this.#end(gathering);
    gathering.release?.();
    const durationMs = Math.round(this.#context.now() - gathering.startedAt);
    const { execution, given } = gathering;
    const outcome: Outcome = {
      ok: false,
      values: {},
      error,
      exitCode: null,
      tail,
      startedAt: gathering.startedWall,
      durationMs,
      ...beginningOf(durationMs, durationMs),
      ...(images && { images }),
    };
    // Add the `foreach` item's name to the error only if the item is a value. If the item is a
    // file, its name is in a file list that may not have been fetched.
    const isNamed = given.item?.source.type === 'value';
    gathering.told.done(isNamed ? namingItem(outcome, execution) : outcome);
  }
}

/** Warnings come first, because the end of a long note is cut off. */
function withRemarks(
  outcome: Outcome,
  warnings: readonly string[],
  remarks: readonly string[],
): Outcome {
  const remark = [warnings, outcome.remark ?? [], remarks].flat().join('; ');
  return remark === '' ? outcome : { ...outcome, remark };
}

function beginningOf(filesMs: number, beganMs: number): Pick<Outcome, 'beginning'> {
  if (beganMs < AT_ONCE_MS) return {};
  return { beginning: { filesMs: Math.round(filesMs), beganMs: Math.round(beganMs) } };
}

/**
 * Turns a symlink entry into a regular file. A file that is passed to a module on its own cannot be
 * a symlink, because its target is not included.
 */
function unlinked({ link: _link, ...file }: BlobFile): BlobFile {
  return file;
}

function holdersOf({ inputHolders }: ClaimFiles): NodeId[] {
  return [...new Set(inputHolders.flat())];
}

/** Whether a file, or the list of a tree, probably fits into a pack. */
function isSmallRef({ kind, size, count }: FilesRef): boolean {
  return kind === 'tree' ? count <= SMALL_TREE_FILES_MAX : size <= PACK_FILE_BYTES_MAX;
}

/**
 * Maps a fetch error to the module's error code. A resource shortage on this node becomes
 * NODE_EXHAUSTED, which requeues the module, because another node may have capacity.
 */
function codeOf(cause: Error): ErrorCode {
  if (!isSkeinError(cause)) return 'MODULE_INPUT';
  if (
    cause.code === 'BLOB_DISK_FULL' ||
    cause.code === 'BLOB_STORE_FAILED' ||
    cause.code === 'LIMIT_EXCEEDED'
  )
    return 'NODE_EXHAUSTED';
  if (cause.code === 'BLOB_NOT_FOUND') return 'INPUT_MISSING';
  return cause.code.startsWith('BLOB_') ? 'MODULE_INPUT' : cause.code;
}

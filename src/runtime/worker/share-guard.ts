/**
 * Compares an execution's files on shares with the run's list before it starts, and again when it
 * has ended. The comparison also rejects a path that leads out of its share.
 */
import { sentence } from '../../core/cell/spec/sentences.ts';
import { replacedOriginalProblem } from '../../core/cell/spec/shares/replaced-originals.ts';
import { sharePathText } from '../../core/cell/spec/shares/share-path.ts';
import { skippedLinksProblem } from '../../core/cell/spec/shares/skipped-links.ts';
import type { FilesRef, ModuleError, Outcome } from '../../core/cell/spec/types.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import { Hasher } from '../../core/lib/hash.ts';
import { totalSize } from '../../core/lib/total-size.ts';
import type { Fence } from '../../core/lib/ids.ts';
import type { Execution } from '../../ports/executor.ts';
import type { StampedFile, Stamps } from '../../ports/shares.ts';
import { scriptOf } from '../../records/actions.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import { sharedPathsOf, type ShareUse } from './share-files.ts';
import { ShareSpace } from './share-space.ts';
import { changedItemError, containsItem, editableItemOf, withItemStamp } from './editable-item.ts';

/** The worker requeues a module with this code, and keeps offering its slots for other work. */
export const SHARE_LOST = 'SHARE_LOST';

/** A running module is stopped if its share is unavailable at two looks that are this far apart. */
const LOOK_EVERY_MS = 30_000;
/** The number of runs for which a full share is remembered. */
const FULL_SHARES_MAX = 256;

/** Whether the command ended by itself, so that a changed or missing file may be the cause. */
export function isOwnFailure(code: string): boolean {
  return /^MODULE_(?!CANCELLED|FENCED)/.test(code);
}

/** The state of an execution's files just before it starts. */
export interface ShareCheck {
  readonly uses: readonly ShareUse[];
  readonly stamps: readonly (readonly StampedFile[])[];
  /** The one of `uses` that the command may change. */
  readonly item: ShareUse | undefined;
  /** A file that differs from the run's list, and that only this execution gets, or ''. */
  readonly differing: string;
  /** See `Execution.shares`. */
  readonly version: string;
}

/** A share that was full while an item of a run was edited. */
interface FullShare {
  /** The number of items that are being restored, and need all the space that there is. */
  restoring: number;
  /** The free space after the last of them, which was not enough. */
  freeBytes: number;
}

type Stamped = readonly Stamps[] | Error;

export class ShareGuard {
  readonly space: ShareSpace;
  readonly #context: NodeContext;
  /** Ends the last comparison of an execution early. */
  readonly #ending = new Map<Fence, (code: string) => void>();
  /** Counts the executions that may have read a changing file. Their processes may remember it. */
  #disturbed = 0;
  /** By run and share. */
  readonly #fullShares = new Map<string, FullShare>();

  constructor(context: NodeContext) {
    this.#context = context;
    this.space = new ShareSpace(context);
  }

  /** Returns the directories of the shares that have these files, by name. */
  rootsOf(refs: readonly FilesRef[]): ReadonlyMap<string, string> | ModuleError {
    const roots = new Map<string, string>();
    for (const { share } of refs) {
      if (share === undefined) continue;
      const root = this.#context.ports.shares?.root(share.name);
      if (root === undefined) return shareLost(share.name);
      roots.set(share.name, root);
    }
    return roots;
  }

  /**
   * @param isCommon Whether another module or item of the run gets a file too.
   * @param begun Receives a function that abandons the check.
   */
  *before(
    execution: Execution,
    uses: readonly ShareUse[],
    isCommon: (file: string) => boolean,
    begun: (abandon: () => void) => void,
  ): Flow<ShareCheck | ModuleError> {
    const { spec, inputs } = execution;
    if (spec.action.type === 'run') {
      const variables = Object.keys({ ...execution.env, ...spec.env });
      const paths = sharedPathsOf(execution);
      const message = replacedOriginalProblem(spec.action.command, paths, variables);
      if (message !== '') return { code: 'MODULE_INPUT', message };
    }
    for (const { variable, files } of inputs) {
      if (files.every(({ realPath }) => realPath === undefined)) continue;
      const message = skippedLinksProblem(scriptOf(spec.action) ?? '', variable);
      if (message !== '') return { code: 'MODULE_INPUT', message };
    }
    const stamps = filesOrError(yield* wait<Stamped>((done) => begun(this.#stamp(uses, done))));
    if ('code' in stamps) return stamps;
    const item = editableItemOf(execution, uses);
    const refusal = item && changedItemError(execution, item, stamps[uses.indexOf(item)]!);
    if (refusal !== undefined) return refusal;
    const stillFull =
      item && (yield* this.#stillFull(execution, item, totalSize(stamps[uses.indexOf(item)]!)));
    if (stillFull !== undefined) return stillFull;
    const hasher = new Hasher().word(this.#disturbed);
    let differing = '';
    for (const [at, use] of uses.entries()) {
      const isJudged = use === item || !containsItem(use, item);
      const changed = isJudged ? changedFiles(use, use.files, stamps[at]!, ({ cid }) => cid) : [];
      // The items of `skein exec` may edit themselves, which `changedItemError` has judged.
      const common = use === item ? undefined : changed.find(isCommon);
      if (common !== undefined) return commonFileChanged(common, use);
      differing ||= changed[0] ?? '';
      if (!use.isItem) for (const { path, cid } of stamps[at]!) hasher.text(path).text(cid);
    }
    return { uses, stamps, item, differing, version: hasher.hex() };
  }

  /**
   * Starts no further item of a run until the share has more space.
   * @returns A function to call once the item is restored, and the share is measured again.
   */
  stopEdits(runId: string, name: string): () => void {
    const create = (): FullShare => ({ restoring: 0, freeBytes: 0 });
    const full = getOrCreate(this.#fullShares, `${runId} ${name}`, create);
    trimOldest(this.#fullShares, FULL_SHARES_MAX);
    full.restoring++;
    return () => {
      full.restoring--;
      full.freeBytes = this.space.freeBytes(name) ?? 0;
    };
  }

  /** The next edits would fail too, and one that writes into its item cannot be undone. */
  *#stillFull(
    { runId }: Execution,
    { share: { name } }: ShareUse,
    itemBytes: number,
  ): Flow<ModuleError | undefined> {
    const full = this.#fullShares.get(`${runId} ${name}`);
    if (full === undefined) return undefined;
    yield* wait((done) => this.space.measure([name], done));
    const hasGrown = (this.space.freeBytes(name) ?? 0) >= full.freeBytes + itemBytes;
    if (hasGrown && full.restoring === 0) return undefined;
    const message = `it was not started, because share ${name} was full while an earlier item was edited; free space there, or run fewer items at once with -j`;
    return { code: 'MODULE_INPUT', message };
  }

  /** Watches the shares of a starting execution. Pass its outcome to the returned function. */
  during(
    { fence, spec }: Execution,
    check: ShareCheck,
    done: (outcome: Outcome) => void,
  ): (outcome: Outcome) => void {
    const { shares, executor } = this.#context.ports;
    let missing: string | undefined;
    let stop: ModuleError | undefined;
    const look = (): void => {
      const before = missing;
      missing = check.uses.find(({ share }) => shares!.root(share.name) === undefined)?.share.name;
      timer = this.#context.after(LOOK_EVERY_MS, look);
      if (missing === undefined || before === undefined || spec.effectful) return;
      stop = shareLost(missing);
      executor.cancel(fence, 'now', 'NODE_EXHAUSTED');
    };
    let timer = this.#context.after(LOOK_EVERY_MS, look);
    return (outcome) => {
      timer.cancel();
      const end = (error: ModuleError | undefined, own = outcome): void => {
        this.#ending.delete(fence);
        if (error !== undefined) this.#disturbed++;
        done(judged(own, check, error, spec.effectful));
      };
      if (outcome.error !== null && !isOwnFailure(outcome.error.code)) return end(stop);
      const abandon = this.#stamp(check.uses, (result) => {
        const { item, uses } = check;
        const error = changeSince(check, result);
        if (item === undefined || result instanceof Error) return end(error);
        end(error, withItemStamp(outcome, item, result[uses.indexOf(item)]!));
      });
      this.#ending.set(fence, (code) => {
        abandon();
        end({ code, message: 'stopped while its files on a share were being checked' });
      });
    };
  }

  cancel(fence: Fence, code: string): void {
    if (this.#ending.has(fence)) this.#context.defer(() => this.#ending.get(fence)?.(code));
  }

  #stamp(uses: readonly ShareUse[], done: (result: Stamped) => void): () => void {
    const requests = uses.map(({ share, files, isWhole }) =>
      isWhole ? { share } : { share, paths: files.map(({ path }) => path) },
    );
    return this.#context.ports.shares!.stamp(requests, done);
  }
}

export function shareLost(name: string): ModuleError {
  return { code: SHARE_LOST, message: `share ${name} is not available on this node` };
}

export function filesOrError(result: Stamped): ShareCheck['stamps'] | ModuleError {
  if (result instanceof Error) return { code: SHARE_LOST, message: result.message };
  const files: (readonly StampedFile[])[] = [];
  for (const stamps of result) {
    if ('problem' in stamps) return { code: 'MODULE_INPUT', message: stamps.problem };
    files.push(stamps.files);
  }
  return files;
}

function commonFileChanged(file: string, { share, isWhole }: ShareUse): ModuleError {
  const what = isWhole ? 'was added, changed or removed' : 'changed';
  const times = share.checksum
    ? ''
    : '. If nobody has touched it, the nodes see different times for it, so set `checksum: true`';
  return {
    code: 'MODULE_INPUT',
    message: `${file} ${what} after the run was submitted, and other modules or items may have read the earlier version; --resume repeats them with the new one${times}`,
  };
}

/** Names the files that were added, changed or removed. */
function changedFiles<File extends { readonly path: string }>(
  { share }: ShareUse,
  before: readonly File[],
  now: readonly File[],
  stampOf: (file: File) => string,
): string[] {
  const left = new Map(before.map((file) => [file.path, stampOf(file)]));
  const changed = now.filter((file) => left.get(file.path) !== stampOf(file));
  for (const { path } of now) left.delete(path);
  return [...changed.map(({ path }) => path), ...left.keys()].map((below) =>
    sharePathText({ name: share.name, path: [share.path, below].filter(Boolean).join('/') }),
  );
}

function changeSince({ uses, stamps, item }: ShareCheck, result: Stamped): ModuleError | undefined {
  const withoutEdits = (after: Stamps, at: number): Stamps =>
    containsItem(uses[at]!, item) ? { files: stamps[at]! } : after;
  const now = filesOrError(result instanceof Error ? result : result.map(withoutEdits));
  if ('code' in now) return { ...now, message: `after the module ran, ${now.message}` };
  for (const [at, use] of uses.entries()) {
    const [file] = changedFiles(use, stamps[at]!, now[at]!, ({ cid, version }) => cid + version);
    if (file === undefined) continue;
    const what = use.isWhole ? 'was added, changed or removed' : 'changed';
    return {
      code: 'MODULE_INPUT',
      message: `${file} ${what} while the module ran, so its outputs cannot be trusted`,
    };
  }
  return undefined;
}

/** @param error Why the files are not known to have stayed as they were. */
function judged(
  outcome: Outcome,
  { differing }: ShareCheck,
  error: ModuleError | undefined,
  isEffectful: boolean,
): Outcome {
  if (error === undefined)
    return differing === ''
      ? outcome
      : unreusable(outcome, `${differing} changed after the run was submitted`);
  // Any other code would requeue the module, and so repeat its effects.
  if (isEffectful && error.code !== 'MODULE_INPUT') return unreusable(outcome, error.message);
  const { files: _files, ...rest } = outcome;
  const hasOwnError = outcome.error !== null && error.code === 'MODULE_INPUT';
  const message = hasOwnError ? `${outcome.error.message}; ${error.message}` : error.message;
  return { ...rest, ok: false, values: {}, error: { ...error, message } };
}

function unreusable(outcome: Outcome, why: string): Outcome {
  const warning = sentence('warning', { warning: `${why}, so this result will not be reused` });
  return {
    ...outcome,
    inputsDiffered: true,
    remark: [warning, outcome.remark ?? []].flat().join('; '),
  };
}

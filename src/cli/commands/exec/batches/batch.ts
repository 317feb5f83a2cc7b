/**
 * What `skein exec` has delivered of a list of items, over one or more runs. Every change is an
 * entry, so that a journal can restore the state for `--resume`.
 */
import { unreachable } from '../../../../core/lib/assert.ts';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { isReadOnlyCommand } from '../../../../core/lib/read-only-programs.ts';
import type { PinnedPackages } from '../../../../core/cell/images/package-pins.ts';
import type { Packaging } from '../../../../pipeline/fields/module/action/packages.ts';
import type { ExecFlags } from '../flags.ts';
import { readJournal, type Journal, type StoredBatch } from './journal.ts';
import type { Layout } from '../delivery/layout.ts';

export interface Command {
  readonly words: readonly string[];
  /** Every variable in `env` has its value. */
  readonly flags: ExecFlags;
}

/** A command that wrote a result. */
export interface Writer {
  readonly number: number;
  readonly argument?: string | undefined;
  /** The CID of the file, or the target of the symlink. */
  readonly content: string;
  /** Whether the command changed a file that it was sent. */
  readonly isChange: boolean;
  /** The path of the result in the directory for results that cannot be placed. */
  readonly aside: string;
  /** The permissions that the command left, if it changed a file that it was sent. */
  readonly mode?: number | undefined;
}

/** How a result took its place, so that it can be taken back. */
export interface Placement {
  /** The path of the file, if a symlink led there. */
  readonly real?: string;
  /** The size and modification time, which show whether the user has changed the file since. */
  readonly size: number;
  readonly modifiedMs: number;
  /** The `fileVersion` of a large edited input just after the move. */
  readonly version?: string;
  /** What had the path before: an identical file, another file, or the command's input. */
  readonly replaced?: 'same' | 'other' | 'input';
  /** Where the replaced file is now. */
  readonly kept?: string;
}

/** The results for one local path. */
export interface PathResults {
  writers: Writer[];
  /** It is undefined if the results were set aside. */
  placement: Placement | undefined;
  /** Why they were set aside, unless they collide. */
  problem: string | undefined;
}

export interface StdoutRef {
  readonly cid: string;
  readonly size: number;
}

export interface Ended {
  readonly number: number;
  readonly runId: string;
  readonly hasSucceeded: boolean;
  readonly stdout?: StdoutRef;
  readonly problems?: readonly string[];
}

/** The stamps of an item's file on a share, around the last run that included it. */
export interface ShareItem {
  readonly before: string;
  /** It is '' for a removed file, null if the report was lost, and absent without a report. */
  after?: string | null;
}

/** A regular file that receives standard output. */
export interface OutputFile {
  /** Its device and inode. */
  readonly id: string;
  readonly size: number;
}

export type Entry =
  | ({ readonly type: 'command' } & Command)
  /** Further lines of the list. Their numbers follow those of the earlier ones. */
  | { readonly type: 'lines'; readonly lines: readonly string[] }
  | { readonly type: 'start'; readonly pid: number; readonly staging: string }
  /** @property foundMs A time before the run's local files were read. */
  | {
      readonly type: 'run';
      readonly layout: Layout;
      readonly foundMs: number;
      readonly packages?: Packaging['packages'];
      /** Set if the run may stream. It confirms the run's items. */
      readonly requestKey?: string | undefined;
    }
  | { readonly type: 'pins'; readonly runId: string; readonly pins: readonly PinnedPackages[] }
  /** Precedes the move of a result to `path`, or without `placement` to the other directory. */
  | {
      readonly type: 'result';
      readonly path: string;
      readonly writer: Writer;
      readonly placement?: Placement | undefined;
      readonly problem?: string | undefined;
    }
  | { readonly type: 'takenBack'; readonly path: string; readonly problem?: string | undefined }
  | ({ readonly type: 'ended' } & Ended)
  | { readonly type: 'stamped'; readonly number: number; readonly stamp: string | null }
  /** The items must run again. Earlier runs cannot provide their results. */
  | { readonly type: 'redo'; readonly numbers: readonly number[] }
  /** The offsets of standard outputs in the journal's spool, by CID. */
  | { readonly type: 'spooled'; readonly offsets: Readonly<Record<string, number>> }
  /** Precedes a write of `bytes` to a file. */
  | { readonly type: 'writing'; readonly file: OutputFile; readonly bytes: number }
  | {
      readonly type: 'written';
      readonly numbers: readonly number[];
      readonly file: OutputFile | undefined;
    }
  /** The file with the output so far has been emptied. */
  | { readonly type: 'unwritten' }
  | { readonly type: 'stop'; readonly isInterrupted: boolean };

type Of<Type extends Entry['type']> = Extract<Entry, { readonly type: Type }>;

export class Batch {
  /** It is undefined if the batch cannot be resumed. */
  journal: Journal | undefined;
  command: Command | undefined;
  readonly lines: string[] = [];
  readonly runs = new Map<string, Of<'run'>>();
  /** What `--packages` resolved to in each run. */
  readonly pins = new Map<string, readonly PinnedPackages[]>();
  /** The run that has, or will have, the valid result of each item. */
  readonly runOf = new Map<number, string>();
  /** The items whose files have been delivered. */
  readonly ended = new Map<number, Ended>();
  readonly results = new Map<string, PathResults>();
  /** Unlike `ended`, this outlasts a failure and a `redo`, as an edit on a share does. */
  readonly shareItems = new Map<number, ShareItem>();
  readonly spooled = new Map<string, number>();
  /** The items whose standard output has been written. */
  readonly written = new Set<number>();
  /** The highest number that has been in `written`, including the items that run again. */
  lastWritten = 0;
  /** The file that last received standard output, and a write to it that may be unfinished. */
  outputFile: OutputFile | undefined;
  writing: Of<'writing'> | undefined;
  /** The process that works on the batch, or was killed while it did. */
  worker: Of<'start'> | undefined;
  isInterrupted = false;

  /** @throws SkeinError OPTION_INVALID */
  static load(stored: StoredBatch): Batch {
    const batch = new Batch();
    readJournal(stored, (entry) => batch.#apply(entry as Entry));
    return batch;
  }

  add(entry: Entry): void {
    this.journal?.append(entry);
    this.#apply(entry);
  }

  isDone(number: number): boolean {
    return this.ended.get(number)?.hasSucceeded === true;
  }

  #apply(entry: Entry): void {
    switch (entry.type) {
      case 'command':
        this.command = entry;
        return;
      case 'lines':
        for (const text of entry.lines) this.lines.push(text);
        return;
      case 'start':
        this.worker = entry;
        this.isInterrupted = true;
        return this.#forgetUnfinished();
      case 'run':
        this.runs.set(entry.layout.runId, entry);
        for (const { number, stamp } of entry.layout.tasks) {
          this.runOf.set(number, entry.layout.runId);
          if (stamp !== undefined) this.#addShareItem(number, stamp);
        }
        return;
      case 'stamped':
        this.shareItems.get(entry.number)!.after = entry.stamp;
        return;
      case 'pins':
        return void this.pins.set(entry.runId, entry.pins);
      case 'result':
        return this.#addResult(entry);
      case 'takenBack':
        Object.assign(this.#resultsAt(entry.path), {
          placement: undefined,
          problem: entry.problem,
        });
        return;
      case 'ended':
        return this.#addEnded(entry);
      case 'redo':
        for (const number of entry.numbers) {
          this.ended.delete(number);
          this.runOf.delete(number);
        }
        return this.#forgetUnfinished();
      case 'spooled':
        for (const [cid, offset] of Object.entries(entry.offsets)) this.spooled.set(cid, offset);
        return;
      case 'writing':
        this.writing = entry;
        return;
      case 'written':
        for (const number of entry.numbers) this.written.add(number);
        this.lastWritten = Math.max(this.lastWritten, ...entry.numbers);
        this.outputFile = entry.file;
        this.writing = undefined;
        return;
      case 'unwritten':
        this.written.clear();
        this.lastWritten = 0;
        this.writing = undefined;
        return;
      case 'stop':
        this.worker = undefined;
        this.isInterrupted = entry.isInterrupted;
        return;
      default:
        return unreachable(entry);
    }
  }

  #addShareItem(number: number, before: string): void {
    const { words, flags } = this.command!;
    const isReadOnly = isReadOnlyCommand(words[0]!, flags.shell === true);
    this.shareItems.set(number, isReadOnly ? { before, after: before } : { before });
  }

  #addEnded(ended: Ended): void {
    this.ended.set(ended.number, ended);
    const item = this.shareItems.get(ended.number);
    if (ended.hasSucceeded && item !== undefined && item.after === undefined)
      item.after = item.before;
  }

  #addResult({ path, writer, placement, problem }: Of<'result'>): void {
    const results = this.#resultsAt(path);
    if (results.writers.at(-1)?.number !== writer.number) results.writers.push(writer);
    if (results.writers.length === 1 || placement !== undefined)
      Object.assign(results, { placement, problem });
  }

  #resultsAt(path: string): PathResults {
    const none = (): PathResults => ({ writers: [], placement: undefined, problem: undefined });
    return getOrCreate(this.results, path, none);
  }

  /** An item that runs again must not collide with its own earlier results. */
  #forgetUnfinished(): void {
    for (const number of this.ended.keys()) if (!this.isDone(number)) this.ended.delete(number);
    for (const number of this.written) if (!this.isDone(number)) this.written.delete(number);
    for (const results of this.results.values())
      results.writers = results.writers.filter(({ number }) => this.isDone(number));
  }
}

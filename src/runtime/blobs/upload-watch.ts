/**
 * Follows the runs whose files are still arriving from their clients, and fails the modules whose
 * files will not arrive. See src/io/blobs/upload/DESIGN.md.
 */
import { ITEMS_PER_ENTRY_MAX } from '../../core/cell/spec/limits.ts';
import type { CellEvent } from '../../core/cell/spec/types.ts';
import { yieldProblem } from '../../core/cell/state/lineage/remote-executions.ts';
import { countOf, isRunFinal, type RunRecord } from '../../core/cell/state/state.ts';
import { arrivalOf, isWhole, uploadOf } from '../../core/cell/state/requests/uploads.ts';
import { isWindowFull } from '../../core/cell/streams/window.ts';
import type { RunNumber } from '../../core/lib/ids.ts';
import type { Upload } from '../../records/upload.ts';
import { UPLOAD_SILENCE_MS } from './upload-limits.ts';
import type { NodeContext } from '../context.ts';
import type { Duty, Holds } from '../leader/duties/duty.ts';
import type { Replica } from '../member/replica.ts';

/** The time between two searches of one run for modules to fail. */
const SEARCH_EVERY_MS = 1000;

const CHANGED = 'an input file changed or became unreadable before the client could upload it';
const NOT_SENT =
  'the client could not upload an input file, which has changed, is unreadable or does not fit on the node';
const SILENT = `the client has not reported on its upload for ${UPLOAD_SILENCE_MS / 1000} s`;

export interface UploadWatchInit {
  readonly context: NodeContext;
  readonly replica: Replica;
  /** Called when more files of some run have arrived. */
  readonly progressed: () => void;
  /** Called when all files of a run have arrived. */
  readonly finished: (run: RunNumber, upload: Upload) => void;
}

/** All times are monotonic. A new leader starts them again, so an election costs no client time. */
interface Watched {
  sequence: number;
  heardAt: number;
  searchAt: number;
}

export class UploadWatch implements Duty {
  /**
   * It has no holds. A merge or a partition stops the timer of each run by itself, and a new leader
   * starts the timers again.
   */
  readonly holds: Holds = {};
  readonly #init: UploadWatchInit;
  readonly #runs = new Map<RunNumber, Watched>();

  constructor(init: UploadWatchInit) {
    this.#init = init;
    const { state } = init.replica;
    if (state.tables.uploads.rows.size > 0) for (const run of state.runs.keys()) this.#add(run);
  }

  applied(events: readonly CellEvent[]): void {
    for (const event of events)
      if (event.type === 'runSubmitted' || event.type === 'runAdopted' || event.type === 'streamed')
        this.#add(event.run);
  }

  /**
   * Watches a run that has an upload, until the run ends. Even a complete upload can be set back, if
   * its node fails before it has answered the last report.
   */
  #add(number: RunNumber): void {
    const { state } = this.#init.replica;
    const run = state.runs.get(number);
    const upload = run && !isRunFinal(run.phase) ? uploadOf(state, run.requestKey) : undefined;
    const isWatched =
      (upload?.lists.length ?? 0) > 0 || (run?.streams === true && run.spec.delivers === true);
    if (!isWatched || isRunFinal(run!.phase) || this.#runs.has(number)) return;
    const heardAt = this.#init.context.now();
    this.#runs.set(number, { sequence: upload?.sequence ?? -1, heardAt, searchAt: 0 });
  }

  /** Takes note of new reports. */
  refresh(): void {
    const { context, replica, progressed, finished } = this.#init;
    for (const [number, watched] of this.#runs) {
      const run = replica.state.runs.get(number);
      const upload = run && uploadOf(replica.state, run.requestKey);
      if (run === undefined || isRunFinal(run.phase)) this.#runs.delete(number);
      if (upload === undefined || upload.sequence === watched.sequence) continue;
      Object.assign(watched, { sequence: upload.sequence, heardAt: context.now() });
      progressed();
      if (upload.windows === undefined && upload.lists.every(isWhole)) finished(number, upload);
    }
  }

  /** Excuses time in which this process was paused, and so could not receive reports. */
  extendAll(ms: number): void {
    for (const watched of this.#runs.values()) watched.heardAt += ms;
  }

  tick(now: number): void {
    this.refresh();
    const { state } = this.#init.replica;
    for (const [number, watched] of this.#runs) {
      const run = state.runs.get(number)!;
      // The client reports to the cell that continues the run.
      if (yieldProblem(state, run) !== '' || state.held.has(number)) watched.heardAt = now;
      else if (now >= watched.searchAt) {
        watched.searchAt = now + SEARCH_EVERY_MS;
        this.#failUnsent(run, now - watched.heardAt > UPLOAD_SILENCE_MS);
      }
    }
  }

  #failUnsent(run: RunRecord, isSilent: boolean): void {
    const { replica } = this.#init;
    const { state } = replica;
    const {
      sequence = 0,
      lists = [],
      windows = [],
      problem = '',
    } = uploadOf(state, run.requestKey) ?? {};
    if (!run.streams && windows.length === 0 && lists.every(isWhole)) return;
    const stopped = problem === '' && isSilent ? SILENT : problem;
    if (stopped === '' && [...lists, ...windows].every(({ failed }) => failed.length === 0)) return;
    if (countOf(run, 'ready') === 0) return;
    const ready = run.modules.filter(({ phase }) => phase === 'ready');
    const {
      failed = [],
      pending = [],
      arrived = [],
    } = Object.groupBy(ready, (one) => arrivalOf(state, one));
    const fail = (unsent: typeof ready, message: string): void => {
      const modules = unsent.slice(0, ITEMS_PER_ENTRY_MAX).map(({ index }) => index);
      if (modules.length === 0) return;
      const now = replica.stamp();
      replica.propose({ type: 'uploadFailed', now, run: run.number, sequence, modules, message });
    };
    fail(failed, windows.length === 0 ? CHANGED : NOT_SENT);
    if (stopped === '') return;
    fail(pending, `an input file was never uploaded: ${stopped}`);
    if (run.spec.delivers === true && isWindowFull(state, run))
      fail(arrived, `the nodes have no space for its results: ${stopped}`);
  }
}

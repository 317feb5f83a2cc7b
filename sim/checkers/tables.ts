/**
 * Checks pauses and drains across snapshots, takeovers and merges. The checker does not rely on the
 * state's table rows. It uses write IDs to determine which pauses had reached a cell before each
 * resume.
 *
 * @invariant S47 A pause or drain lasts until a resume that has seen it, and no resume is undone. A
 *   run's pause covers its duplicates. The latest placement policy stays in force. A target is not
 *   checked if a write that the checker cannot identify has also paused or resumed it.
 */
import { beginsAs } from '../../src/core/cell/spec/sentences.ts';
import { findRun } from '../../src/core/cell/state/accessors.ts';
import type { CellState } from '../../src/core/cell/state/state.ts';
import type { Command } from '../../src/core/cell/spec/types.ts';
import { writeIdOf } from '../../src/core/cell/state/requests/writes.ts';
import type { CellId, NodeId } from '../../src/core/lib/ids.ts';
import type { Applied, Checker, Report } from './checker.ts';
import { continues } from './observed.ts';

/** The target of a pause or resume: `queue`, `node ID` or `run ID`. */
export type Target = 'queue' | `node ${string}` | `run ${string}`;

/**
 * Builds a write ID that describes the write, so that the checker can interpret one that first
 * appears after a takeover.
 */
export function flagWriteId(serial: number, on: boolean, target: Target): string {
  return `flag:${serial}:${on ? 'on' : 'off'}:${target}`;
}

interface Write {
  readonly id: string;
  readonly on: boolean;
  /** A run is named by its request key here, because it may have several ids. */
  readonly target: string;
}

export class TableChecker implements Checker {
  readonly #report: Report;
  readonly #writes = new Map<string, Write>();
  /**
   * The IDs of the writes in each cell. `own` were applied there or inherited from its predecessor,
   * and `imported` arrived through a merge.
   */
  readonly #cells = new Map<CellId, { own: Set<string>; imported: Set<string>; index: number }>();
  /** Pauses that a resume has certainly ended, and pauses that a resume may have ended. */
  readonly #ended = new Set<string>();
  readonly #mayHaveEnded = new Set<string>();
  /** Pauses that were resent to a second cell, and may be in force there. */
  readonly #doubled = new Set<string>();
  /**
   * Targets that were also paused or resumed without a write ID from `flagWriteId`. They are not
   * checked.
   */
  readonly #unknown = new Set<string>();
  readonly #departed = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** Called on a graceful leave, which also clears the node's drain flag. */
  leaving(node: NodeId): void {
    this.#departed.add(`node ${node}`);
  }

  applied({ node, cell, entry, command, reply, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    const known = this.#cells.get(cell) ?? this.#inherit(cell, state, command);
    known.index = entry.index;
    if (command?.type === 'adopt')
      for (const { id } of this.#writesOf(state)) if (!known.own.has(id)) known.imported.add(id);
    const target = command === undefined ? undefined : targetOf(state, command);
    if (target === undefined || reply?.type !== 'ok') return;
    const write = parse(state, writeIdOf(command!) ?? '');
    if (write === undefined) return void this.#unknown.add(target);
    if (known.own.has(write.id) || known.imported.has(write.id)) return;
    if (this.#writes.has(write.id)) this.#doubled.add(write.id);
    this.#writes.set(write.id, write);
    known.own.add(write.id);
    if (write.on) return;
    // In a merge, a run's pauses arrive with the run itself. That may be before or after their
    // write IDs arrive.
    const isOfRun = target.startsWith('run ');
    for (const { id } of this.#pausesOf(target)) {
      const isImported = known.imported.has(id);
      if (known.own.has(id) || (isImported && !isOfRun)) this.#ended.add(id);
      if (known.own.has(id) || isImported || (isOfRun && state.lineage.origins.size > 0))
        this.#mayHaveEnded.add(id);
    }
  }

  /**
   * Starts tracking a new cell from the writes in its state. After a takeover, these include writes
   * that the previous cell never committed.
   */
  #inherit(cell: CellId, state: CellState, first: Command | undefined) {
    const parent = this.#cells.get(state.lineage.former.at(-1)?.id as CellId);
    const known = { own: new Set<string>(), imported: new Set<string>(), index: 0 };
    this.#cells.set(cell, known);
    const firstId = first === undefined ? undefined : writeIdOf(first);
    for (const write of this.#writesOf(state)) {
      const { id, on, target } = write;
      if (id === firstId) continue;
      const wasCommitted = parent?.own.has(id) === true;
      (wasCommitted ? known.own : known.imported).add(id);
      if (wasCommitted || parent?.imported.has(id) === true) continue;
      if (this.#writes.has(id)) this.#doubled.add(id);
      this.#writes.set(id, write);
      if (!on) for (const pause of this.#pausesOf(target)) this.#mayHaveEnded.add(pause.id);
    }
    return known;
  }

  #writesOf(state: CellState): Write[] {
    return [...state.writes].flatMap(([id, { type }]) => (type === 'ok' && parse(state, id)) || []);
  }

  #pausesOf(target: string): Write[] {
    return [...this.#writes.values()].filter((write) => write.on && write.target === target);
  }

  /** @param state The state of the final merged cell. */
  finish(state: CellState): void {
    if (this.#cells.get(state.cellId as CellId)?.index !== state.appliedIndex) return;
    for (const target of new Set(Array.from(this.#writes.values(), (write) => write.target))) {
      const flags = flagsOf(state, target);
      if (this.#unknown.has(target)) continue;
      const pauses = this.#pausesOf(target).map(({ id }) => id);
      if (flags.includes(true) && pauses.every((id) => this.#ended.has(id)))
        this.#report(
          'S47',
          `${target} is still paused although every pause was followed by a resume`,
          pauses.some((id) => this.#doubled.has(id)) ? 'resent-pause' : undefined,
        );
      const lost = pauses.find((id) => !this.#mayHaveEnded.has(id));
      if (flags.includes(false) && lost !== undefined)
        this.#report(
          'S47',
          `${target} is not paused although no resume came after the pause ${lost}`,
          this.#departed.has(target) ? 'node-left' : undefined,
        );
    }
  }
}

function parse(state: CellState, id: string): Write | undefined {
  if (!id.startsWith('flag:')) return undefined;
  const [, , on, target = ''] = id.split(':');
  const run = target.startsWith('run ') ? findRun(state, target.slice(4)) : undefined;
  return { id, on: on === 'on', target: run === undefined ? target : `run ${run.requestKey}` };
}

function targetOf({ runs }: CellState, command: Command): string | undefined {
  if (command.type === 'queuePause') return 'queue';
  if (command.type === 'nodeDrain') return `node ${command.node}`;
  return command.type === 'runPause' ? `run ${runs.get(command.run)?.requestKey}` : undefined;
}

/**
 * Returns whether the target is paused or drained. A request has one answer for each of its runs
 * that continues.
 */
function flagsOf(state: CellState, target: string): boolean[] {
  if (target === 'queue') return [state.queuePaused !== null];
  if (target.startsWith('node ')) return [state.drained.has(target.slice(5) as NodeId)];
  const live = [...state.runs.values()].filter(
    (run) => `run ${run.requestKey}` === target && continues(run),
  );
  // No client has written the pause that a merge gives a rerun and its original.
  return live
    .filter(({ paused }) => !beginsAs(paused?.reason ?? '', 'effectRanElsewhere'))
    .map(({ paused }) => paused !== null);
}

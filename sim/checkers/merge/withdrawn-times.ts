/**
 * Checks triggers that one side of a partition has removed or paused.
 *
 * @invariant S105 A scheduled time after a trigger's removal, or during its pause, starts no module
 *   in a cell that the change has reached.
 */
import type { CommandOf } from '../../../src/core/cell/spec/commands.ts';
import { moduleName } from '../../../src/core/cell/state/accessors.ts';
import { isFired, triggerIdOf } from '../../../src/core/cell/state/trigger-runs.ts';
import type { Entry } from '../../../src/core/raft/types.ts';
import { commandType, decodeCommand } from '../../../src/protocol/command-codec.ts';
import type { Applied, Checker, NodeView, ReplicaView, Report } from '../checker.ts';
import type { LogListener, LogTrack } from '../consensus/logs.ts';
import { continues, newClaims } from '../observed.ts';
import { positionOf, type Knowledge, type Position } from './knowledge.ts';

type Write = CommandOf<'trigger'>;

interface Withdrawal extends Position {
  readonly write: Write;
  /** The latest time that had come, by the leader's clock or because a cell had fired it. */
  readonly after: number;
  /** The resumes that were applied before it, and so cannot end it. */
  readonly earlier: ReadonlySet<string>;
}

interface Resume {
  readonly row: string;
  /** The entries that hold it. A resent write has several. */
  readonly positions: Position[];
  /** The first time that is no longer paused. */
  from: number;
}

export class WithdrawnTimeChecker implements Checker, LogListener {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  readonly #withdrawals: Withdrawal[] = [];
  /** The resumes in any log. A takeover commits entries that no replica applies. */
  readonly #resumes = new Map<string, Resume>();
  readonly #appliedResumes = new Set<string>();
  readonly #writes = new Set<string>();
  /** The latest time that each trigger has fired in any cell. */
  readonly #fired = new Map<string, number>();

  constructor(report: Report, knowledge: Knowledge) {
    this.#report = report;
    this.#knowledge = knowledge;
  }

  appended(_node: NodeView, { cell }: ReplicaView, _track: LogTrack, entry: Entry): void {
    const { kind, data, index } = entry;
    if (kind !== 'command' || commandType(data) !== 'trigger') return;
    const write = decodeCommand(data) as Write;
    if (write.action !== 'resume') return;
    const key = keyOf(write);
    const resume = this.#resumes.get(key) ?? { row: write.row, positions: [], from: write.wall };
    resume.positions.push({ cell, index });
    this.#resumes.set(key, resume);
  }

  applied(applied: Applied): void {
    const { node, cell, command, reply, first } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    if (command?.type === 'fire' && command.kind === 'schedule') {
      const { row, occasion } = command;
      this.#fired.set(row, Math.max(Number(occasion), this.#fired.get(row) ?? 0));
      if (reply?.type === 'run') this.#redateResumes(command, positionOf(applied));
    }
    if (command?.type === 'trigger' && reply?.type === 'ok')
      this.#written(command, positionOf(applied));
    if (this.#withdrawals.length === 0) return;
    for (const module of newClaims(state, applied)) {
      const { run } = module;
      const { trigger } = run.spec;
      if (trigger?.kind !== 'schedule' || !isFired(run) || !continues(run)) continue;
      const by = this.#withdrawals.find(
        (one) =>
          one.write.row === triggerIdOf(run) &&
          this.#knowledge.knows(cell, one) &&
          this.#covers(one, trigger.time),
      );
      if (by !== undefined)
        this.#report(
          'S105',
          `${moduleName(module)} of ${run.runId} was claimed although trigger ${trigger.name} was ${by.write.action}d ${trigger.time - by.write.wall} ms before its time`,
          trigger.backfill === true ? 'backfill' : undefined,
        );
    }
  }

  /**
   * A resume is dated by its leader's clock. If a later entry has an earlier date, the clock has gone
   * back, and only the order of the log shows that the pause had ended when this time came.
   */
  #redateResumes({ row, wall, occasion }: CommandOf<'fire'>, fired: Position): void {
    const isEarlier = (one: Position): boolean =>
      one.cell === fired.cell ? one.index < fired.index : this.#knowledge.knows(fired.cell, one);
    for (const resume of this.#resumes.values())
      if (resume.row === row && wall < resume.from && resume.positions.some(isEarlier))
        resume.from = Number(occasion);
  }

  #written(write: Write, position: Position): void {
    const { action, row, wall } = write;
    if (action === 'resume') this.#appliedResumes.add(keyOf(write));
    if (action !== 'pause' && action !== 'remove') return;
    // Neither a resent write nor a second removal changes anything.
    const id = action === 'remove' ? row : (write.write ?? keyOf(write));
    if (this.#writes.has(id)) return;
    this.#writes.add(id);
    const after = Math.max(wall, this.#fired.get(row) ?? 0);
    this.#withdrawals.push({ ...position, write, after, earlier: new Set(this.#appliedResumes) });
  }

  #covers({ write, after, earlier }: Withdrawal, time: number): boolean {
    if (time <= after) return false;
    const endsPause = ([key, { row, from }]: readonly [string, Resume]): boolean =>
      row === write.row && from <= time && !earlier.has(key);
    return write.action === 'remove' || ![...this.#resumes].some(endsPause);
  }
}

function keyOf({ write = '', wall }: Write): string {
  return `${write} ${wall}`;
}

/**
 * Keeps the recorded problems of triggers equal to what `triggerProblems` finds, while this node
 * leads. It proposes only the differences, so a lost proposal is made again at the next check.
 */
import type { Row } from '../../../core/cell/tables/table.ts';
import { dueNotification, openAlertsOf, putOffAlertsOf } from '../core/alerts.ts';
import { triggerProblems, type Problem } from '../core/trigger-problems.ts';
import type { ProblemCode } from '../../../records/automation/trigger-problems.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { Duty, Holds, Pause } from '../../../runtime/leader/duties/duty.ts';
import type { Leadership } from '../../../runtime/leader/duties/leadership.ts';
import type { Replica } from '../../../runtime/member/replica.ts';
import { unreadableSecrets } from '../../../runtime/secrets/sealed-rows.ts';
import { checkIntervalMs, isGraceOver } from '../../notifications/runtime/grace-period.ts';

/** A check proposes at most this many commands, and leaves the rest to the next one. */
const PROPOSALS_MAX = 100;

export class TriggerWatch implements Duty {
  readonly holds: Holds = {
    rehearsal: 'No trigger fires, so all of them would seem to have problems.',
    restart: 'A trigger that seems overdue or stuck may be running in the cell that took over.',
    merge: 'The triggers do not fire here any more, and the merge target watches them.',
  };
  readonly #leadership: Leadership;
  readonly #context: NodeContext;
  readonly #replica: Replica;
  /** The number of consecutive checks that found each problem that is not recorded yet. */
  #seen = new Map<string, number>();
  #pending = 0;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#context = leadership.context;
    this.#replica = leadership.replica;
  }

  tick(): Pause {
    const { state } = this.#replica;
    if (state.tables.triggers.rows.size === 0 || this.#pending > 0) return;
    const found = triggerProblems(state, {
      now: this.#replica.logNow,
      wall: this.#replica.wall,
      unreadableSecrets: new Set(unreadableSecrets(state, this.#context.ports.sealer)),
      isRejectedBy: this.#context.ports.isRejectedBy,
    });
    const before = this.#seen;
    this.#seen = new Map();
    for (const { name, row, problems } of found) this.#compare(name, row, problems, before);
    return checkIntervalMs(this.#context.timing);
  }

  #compare(
    name: string,
    row: Row,
    problems: readonly Problem[],
    before: ReadonlyMap<string, number>,
  ): void {
    const { state, wall } = this.#replica;
    const recorded = openAlertsOf(state, row.id);
    for (const { code } of recorded)
      if (problems.every((problem) => problem.code !== code)) this.#propose(name, row, code, '');
    for (const alert of putOffAlertsOf(state, row.id))
      if (dueNotification(state, row, alert, wall)) this.#propose(name, row, alert.code, '');
    for (const { code, message, graceMs } of problems) {
      const alert = recorded.find((one) => one.code === code);
      if (alert === undefined) {
        const key = `${row.id} ${code}`;
        const checks = before.get(key) ?? 0;
        this.#seen.set(key, checks + 1);
        if (isGraceOver(checks, graceMs)) this.#propose(name, row, code, message);
      } else if (alert.message !== message || dueNotification(state, row, alert, wall))
        this.#propose(name, row, code, message);
    }
  }

  #propose(name: string, { id: row }: Row, code: ProblemCode, message: string): void {
    if (this.#pending >= PROPOSALS_MAX) return;
    this.#pending++;
    this.#leadership.propose(
      { type: 'triggerAlert', name, row, code, message },
      () => void this.#pending--,
    );
  }
}

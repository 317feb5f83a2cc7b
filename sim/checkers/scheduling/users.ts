/**
 * Checks each granted claim against what the users hold. It adds up the claims itself, and takes a
 * run's user and slot limit from the submit in the log. S171 requires that all modules have one
 * priority and one size, and that any node can run them.
 *
 * @invariant S170 No claim is granted that takes the runs of a token over its slot limit in that
 *   cell.
 * @invariant S171 Among modules of one priority and size, no claim goes to a user who holds more
 *   slots than another who waits.
 */
import { isRunFinal, type CellState, type RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Actor } from '../../../src/records/access.ts';
import type { Applied, Checker, Report } from '../checker.ts';
import { requestsOf } from '../observed.ts';

/** A plan may be this much older than its entry, and cannot know what has changed since. */
const PLAN_AGE_MS = 1000;

export class UserChecker implements Checker {
  readonly #report: Report;
  /** Who submitted each request key. */
  readonly #actors = new Map<string, Actor>();
  /** The log time of the latest entry that can end claims which the planner did not expect to end. */
  #releasedAt = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  applied(applied: Applied): void {
    const { node, command, reply, first } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    for (const { command: one } of requestsOf(applied))
      if (one?.type === 'submit' && one.by) this.#actors.set(one.requestKey, one.by);
    if (command?.type === 'release' || command?.type === 'sessionExpire')
      this.#releasedAt = state.now;
    if (command?.type !== 'claimBatch' || reply?.type !== 'claims') return;
    const held = this.#slotsHeld(state);
    const waiting = this.#waiting(state);
    const exemption = state.now <= this.#releasedAt + PLAN_AGE_MS ? 'stale-plan' : undefined;
    for (const [position, { run }] of command.claims.entries()) {
      const actor = reply.fences[position] ? this.#actorOf(state.runs.get(run)!) : undefined;
      if (actor === undefined) continue;
      const { name, cap } = actor;
      const own = held.get(name)!;
      if (cap !== undefined && own > cap.slots)
        this.#report('S170', `${name} holds ${own} slots, but is limited to ${cap.slots}`);
      for (const other of waiting) {
        const theirs = held.get(other.name) ?? 0;
        if (own > theirs + 1 && theirs < (other.cap?.slots ?? Infinity))
          this.#report(
            'S171',
            `${name} got slot ${own} while ${other.name} waits with ${theirs}`,
            exemption,
          );
      }
    }
  }

  #actorOf({ requestKey }: RunRecord): Actor | undefined {
    return this.#actors.get(requestKey);
  }

  #slotsHeld({ sessions, awaitingCopies }: CellState): Map<string, number> {
    const held = new Map<string, number>();
    for (const { claims } of sessions.values())
      for (const [fence, { run, requirement }] of claims) {
        const name = this.#actorOf(run)?.name;
        if (name === undefined || awaitingCopies.has(fence)) continue;
        held.set(name, (held.get(name) ?? 0) + requirement.requires.cpu);
      }
    return held;
  }

  #waiting({ runs, now }: CellState): Actor[] {
    const waits = ({ phase, modules, submittedAt }: RunRecord): boolean =>
      !isRunFinal(phase) &&
      modules.some(
        (one) =>
          one.phase === 'ready' &&
          Math.max(submittedAt, one.readyAt, one.notBefore) + PLAN_AGE_MS < now,
      );
    return [...runs.values()].filter(waits).flatMap((run) => this.#actorOf(run) ?? []);
  }
}

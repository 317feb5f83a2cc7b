/**
 * Receives the alarms of the Raft core about other members. Only a leader can evict a member, so any
 * other node logs the alarm, and acts on it if it is elected soon afterwards.
 */
import { nodeOfMember, type MemberId } from '../../core/lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { Autopilot } from '../leader/autopilot.ts';

/** An alarm repeats with every heartbeat, but is logged only this often. */
const LOG_AGAIN_MS = 60_000;

interface Alarm {
  readonly reason: string;
  readonly raisedAt: number;
  readonly loggedAt: number;
}

export class Alarms {
  readonly #context: NodeContext;
  readonly #unhandled = new Map<MemberId, Alarm>();

  constructor(context: NodeContext) {
    this.#context = context;
  }

  raise(member: MemberId, reason: string, autopilot: Pick<Autopilot, 'alarm'> | undefined): void {
    if (autopilot !== undefined) return autopilot.alarm(member, reason);
    const now = this.#context.now();
    const { loggedAt = -Infinity } = this.#unhandled.get(member) ?? {};
    const isDue = now - loggedAt >= LOG_AGAIN_MS;
    this.#unhandled.set(member, { reason, raisedAt: now, loggedAt: isDue ? now : loggedAt });
    if (!isDue) return;
    this.#context.note(
      'error',
      'member-suspect',
      `the disk of ${this.#context.nameOf(nodeOfMember(member))} appears to be restored or cloned: ${reason}`,
      { member, reason },
    );
  }

  /** Passes on the alarms that were raised while this node was being elected. */
  elected(autopilot: Pick<Autopilot, 'alarm'>): void {
    const since = this.#context.now() - this.#context.timing.electionMs;
    for (const [member, { reason, raisedAt }] of this.#unhandled)
      if (raisedAt >= since) autopilot.alarm(member, reason);
    this.#unhandled.clear();
  }
}

/**
 * Makes a run stream once its own files fill the nodes, or fails it if it cannot. It also begins the
 * rounds of publishers, and tells the nodes when files are spent.
 * See src/core/cell/streams/DESIGN.md.
 */
import { stuckList } from './results/out-of-space.ts';
import type { CellEvent } from '../../core/cell/spec/events.ts';
import type { Requirement } from '../../core/cell/spec/matching.ts';
import { findRun, sessionOf, specOf } from '../../core/cell/state/accessors.ts';
import { sessionFits } from '../../core/cell/state/scheduling/node-capacity.ts';
import { isRunFinal, type RunRecord } from '../../core/cell/state/state.ts';
import { itemLimit } from '../../core/cell/streams/item-limit.ts';
import { canStream, hasReceiver, streamedOutputs } from '../../core/cell/streams/receivers.ts';
import { hasDueWork } from '../../core/cell/rules/streams/commands.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { LogIndex, RunNumber } from '../../core/lib/ids.ts';
import type { Duty, Holds, KeepaliveFields, KeepaliveReceiver } from './duties/duty.ts';
import type { Leadership } from './duties/leadership.ts';
import type { SoftSession } from './sessions/leader-sessions.ts';

/** For this long after the last change, keepalive replies tell the nodes to sweep. */
const NEWS_KEPT_MS = 60_000;

export class Streams implements Duty {
  readonly holds: Holds = { merge: 'A merging cell refuses new work, and a round is such work.' };
  readonly #leadership: Leadership;
  /** The live runs that stream. */
  readonly #runs = new Set<RunNumber>();
  /** The runs for which a command is on its way. */
  readonly #proposed = new Set<RunNumber>();
  /** The log index at which each run was last found to have no due work. */
  readonly #checkedAt = new WeakMap<RunRecord, LogIndex>();
  #revision = 0;
  #newsUntil = -Infinity;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    for (const run of leadership.state().runs.values())
      if (run.streams) this.#noteChange(run.number);
  }

  applied(events: readonly CellEvent[]): void {
    for (const event of events)
      if (
        ['streamed', 'runSubmitted', 'runAdopted', 'runFinal'].includes(event.type) &&
        'run' in event
      )
        this.#noteChange(event.run);
    if (this.#runs.size > 0) this.#leadership.tickNow(this);
  }

  #noteChange(number: RunNumber): void {
    const { context, state } = this.#leadership;
    const run = state().runs.get(number);
    if (run === undefined) return;
    if (run.streams) this.#runs.add(number);
    else if (run.phase !== 'cancelled' || !this.#fillsNode(run)) return;
    this.#revision = state().appliedIndex;
    this.#newsUntil = context.now() + NEWS_KEPT_MS;
  }

  #fillsNode({ runId }: RunRecord): boolean {
    const sessions = [...this.#leadership.sessions.all()];
    return sessions.some(({ shortage }) => shortage?.crowdedBy.includes(runId));
  }

  tick(): void {
    const state = this.#leadership.state();
    for (const number of this.#runs) {
      const run = state.runs.get(number);
      if (run === undefined || isRunFinal(run.phase)) this.#runs.delete(number);
      else if (this.#checkedAt.get(run) === state.appliedIndex) continue;
      else if (itemLimit(state, run) !== run.itemsMax || hasDueWork(state, run)) this.#propose(run);
      else this.#checkedAt.set(run, state.appliedIndex);
    }
    for (const run of this.#crowdingRuns()) if (this.#doesNotFit(run)) this.#begin(run);
    for (const run of this.#fillingRuns()) this.#failIfStuck(run);
  }

  #fillingRuns(): Set<RunRecord> {
    const { sessions, state } = this.#leadership;
    const runIds = [...sessions.all()].flatMap(({ shortage }) => shortage?.filledBy ?? []);
    return new Set(runIds.flatMap((runId) => findRun(state(), runId) ?? []));
  }

  #failIfStuck(run: RunRecord): void {
    const { number } = run;
    if (this.#proposed.has(number) || mutant(this.#leadership.context.init, 'stuck-run-waits'))
      return;
    const stuck = stuckList(this.#leadership.state(), run, [...this.#leadership.sessions.all()]);
    if (stuck === undefined) return;
    this.#proposed.add(number);
    this.#leadership.propose({ type: 'outOfSpace', run: number, ...stuck }, () =>
      this.#proposed.delete(number),
    );
  }

  #crowdingRuns(): Set<RunRecord> {
    const { sessions, state } = this.#leadership;
    const runs = new Set<RunRecord>();
    for (const { shortage } of sessions.all())
      for (const runId of shortage?.crowdedBy ?? []) {
        const run = findRun(state(), runId);
        if (run !== undefined && !run.streams && canStream(run)) runs.add(run);
      }
    return runs;
  }

  /** Whether every node that could take some unfinished item or publisher of the run lacks space. */
  #doesNotFit(run: RunRecord): boolean {
    const waiting = run.modules.filter(
      (module) => module.phase === 'ready' && (hasReceiver(module) || specOf(module).publishes),
    );
    const requirements = new Set(waiting.map(({ requirement }) => requirement));
    return [...requirements].some((requirement) => {
      const able = this.#ableSessions(requirement);
      const isCrowded = able.some(({ shortage }) => shortage?.crowdedBy.includes(run.runId));
      return isCrowded && able.every(({ shortage }) => shortage !== undefined);
    });
  }

  /** Returns the nodes that take such modules, or would if they had the space. */
  #ableSessions(requirement: Requirement): SoftSession[] {
    const { sessions, state } = this.#leadership;
    return [...sessions.all()].filter(({ id, node, slots, shortage }) => {
      const record = state().sessions.get(id);
      const takesWork = (slots > 0 || shortage !== undefined) && !state().drained.has(node);
      return takesWork && record !== undefined && sessionFits(record, requirement);
    });
  }

  #begin(run: RunRecord): void {
    if (this.#proposed.has(run.number)) return;
    this.#leadership.context.note(
      'info',
      'run-streams',
      `run ${run.shortId} does not fit on the nodes, so they keep each item's files only until it is delivered`,
      { run: run.number },
    );
    this.#propose(run);
  }

  #propose(run: RunRecord): void {
    const { number } = run;
    if (this.#proposed.has(number)) return;
    this.#proposed.add(number);
    const itemsMax = itemLimit(this.#leadership.state(), run);
    this.#leadership.propose({ type: 'stream', run: number, itemsMax }, () =>
      this.#proposed.delete(number),
    );
  }

  keepaliveFields({ node }: KeepaliveReceiver): KeepaliveFields {
    const { context, state } = this.#leadership;
    if (this.#runs.size === 0 && context.now() >= this.#newsUntil) return {};
    const session = sessionOf(state(), node);
    const hasWaitingRound = [...this.#runs].some((number) => {
      const run = state().runs.get(number);
      if (run === undefined || session === undefined) return false;
      return streamedOutputs(run.spec).some(({ publisher }) => {
        const { phase, requirement } = run.modules[publisher]!;
        // The claim must find the slot still on offer when it arrives.
        const isWanted = phase === 'ready' || phase === 'claimed';
        return isWanted && sessionFits(session, requirement);
      });
    });
    return { streams: { revision: this.#revision, hasWaitingRound } };
  }
}

/**
 * What this node executes, and what it was given and cannot begin yet. `Worker` talks with the leader; this class decides
 * what to take, start, stop and hand back.
 */
import { copiesWanted } from '../../core/cell/state/copies.ts';
import { GRACE_MS } from '../../core/cell/spec/limits.ts';
import { graceMsOf, isExclusive } from '../../core/cell/spec/policy.ts';
import type { CarriedClaim, PlacedClaim } from '../../core/cell/rules/carried-claims.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Outcome, ResultItem, RunningClaim, RunSpec } from '../../core/cell/spec/types.ts';
import type { Fence, RunId, RunNumber, SessionId } from '../../core/lib/ids.ts';
import type { AssignItem, WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Deliveries } from './deliveries.ts';
import { claimOf, executionOf, filesOfClaim, requiresOfClaim, templateOf } from './execution.ts';
import { FenceMemory } from './fence-memory.ts';
import type { InputGate } from './input-gate.ts';
import type { LeaderWord } from './leader-word.ts';
import { Luggage } from './luggage.ts';
import { Rest, type RestReason } from './rest.ts';
import { SpecCache } from './spec-cache.ts';

/**
 * What kept a node from executing modules is shown to users for at least this long, even if it is
 * over in a moment.
 */
const TROUBLE_SHOWN_MS_MIN = 30_000;

interface Running {
  /** As the present cell calls it. */
  item: AssignItem;
  readonly cpu: number;
  readonly exclusive: boolean;
  /** From SIGTERM to SIGKILL. */
  readonly graceMs: number;
  /** Since when it is told to stop, monotonic ms. */
  stoppedAt: number;
  /** How many nodes must have its files for the result to count; 0 when it leaves none. */
  readonly copies: number;
}

/**
 * What has not ended so long after it was told to stop is still on this node, although the leader counts its room as free: less
 * is offered meanwhile.
 */
const STOPS_LONG_MS = 1_000;

export interface ExecutionsHooks {
  readonly inputs: Pick<InputGate, 'start' | 'cancel'>;
  /** Specification of a run if this node holds the log. */
  specOf(run: RunNumber): { readonly runId: RunId; readonly spec: RunSpec } | undefined;
  /** Whether the disk has room for what modules write. */
  hasRoom(): boolean;
}

export interface ExecutionsInit {
  readonly context: NodeContext;
  readonly hooks: ExecutionsHooks;
  readonly results: Deliveries;
  readonly word: LeaderWord;
  readonly sessionId: () => SessionId;
  /** Tells the leader that claims are handed back, or that the specification of their runs is missing here. */
  readonly decline: (claims: RunningClaim[], needSpec: boolean) => void;
  /** The present session is worth nothing any more, and the next keepalive asks for a new one. */
  readonly voidSession: () => void;
  /** The leader should hear soon how much this node offers. */
  readonly changed: () => void;
}

export class Executions {
  readonly #init: ExecutionsInit;
  readonly #specs: SpecCache;
  readonly #running = new Map<Fence, Running>();
  /**
   * Executions for the cell that this node was in before. They are kept apart, since the same fence may name another
   * execution here.
   */
  readonly #foreign = new Map<Fence, Running>();
  readonly #luggage = new Luggage<Running>();
  readonly #done = new FenceMemory();
  /** Claims that were handed back. The leader may not have heard it and send them again. */
  readonly #declined = new FenceMemory();
  /** Claims of runs whose specification is not here yet. */
  readonly #waitingForSpec = new Map<Fence, AssignItem>();
  #cpuUsed = 0;
  readonly #rest = new Rest();
  /**
   * How many supervisors were lost. Each loss gives this node another `bootId`, as if it had been
   * started anew.
   */
  supervisorsLost = 0;
  #supervisorLostNow = false;
  /** Whether the node stops, and takes no more work. */
  stopping = false;

  constructor(init: ExecutionsInit) {
    this.#init = init;
    this.#specs = new SpecCache(init.context, (run) => this.#startWaiting(run));
  }

  get slotsUsed(): number {
    return this.#cpuUsed;
  }

  get idle(): boolean {
    return this.#running.size === 0 && this.#init.results.empty && this.#waitingForSpec.size === 0;
  }

  /** How many slots this node offers now. */
  slotsOffered(now: number): number {
    const closed = this.stopping || !this.#init.hooks.hasRoom();
    if (closed) return 0;
    const { slots } = this.#init.context.capabilities;
    return this.#rest.slotsOf(Math.max(0, slots - this.#slotsOfStopping(now)), now);
  }

  #slotsOfStopping(now: number): number {
    let cpu = 0;
    for (const running of this.#running.values()) if (stopsLong(running, now)) cpu += running.cpu;
    return cpu;
  }

  /** The longest time that anything here may take to end. */
  get graceMs(): number {
    return Math.max(GRACE_MS, ...Array.from(this.#running.values(), ({ graceMs }) => graceMs));
  }

  /** All claims that this node has: executed, waiting, or with a result that is not recorded yet. */
  claims(): RunningClaim[] {
    return [
      ...[...this.#running.values()].map(({ item }) => claimOf(item)),
      ...[...this.#waitingForSpec.values()].map(claimOf),
      ...this.#init.results.claims(),
    ];
  }

  /** Asks the leader for specifications that are missing and not on their way. */
  askForSpecs(): void {
    const unknown = [...this.#waitingForSpec.values()].filter(
      (item) => !this.#specs.expects(item.run),
    );
    if (unknown.length > 0) this.#decline(unknown.map(claimOf), true);
  }

  specCame({
    run,
    runId,
    offset,
    total,
    bytes,
  }: Extract<WorkMessage, { readonly type: 'runSpec' }>): void {
    if (this.#specs.add(run, runId, offset, total, bytes)) this.#startWaiting(run);
  }

  /** The result under this fence is recorded, or refused for good. */
  recorded(fence: Fence): void {
    this.#done.add(fence);
  }

  /** Drops claims that have not begun. */
  forgetWaiting(): void {
    this.#waitingForSpec.clear();
  }

  /** Results that no cell has recorded yet. */
  unrecorded(): ResultItem[] {
    return [...this.#init.results.items(), ...this.#luggage.results()];
  }

  /** What this node has brought along from another cell, and nobody has placed yet. */
  carried(): CarriedClaim[] {
    return this.#luggage.claims();
  }

  /** Goes on with what has a place in the present cell, and ends the rest. */
  unpack(placed: readonly PlacedClaim[]): void {
    const places = new Map(placed.map((place) => [place.fence, place]));
    for (const [fence, { runId, running, result }] of this.#luggage.unpack()) {
      const place = mutant(this.#init.context.init, 'work-left-behind')
        ? undefined
        : places.get(fence);
      if (place === undefined) {
        if (running !== undefined) this.#init.hooks.inputs.cancel(fence, 'now', 'MODULE_CANCELLED');
        continue;
      }
      this.#luggage.note(place.run, runId, () => this.claims());
      // The leader asks for more copies where one is too few.
      if (result !== undefined)
        this.#init.results.add({ ...result, ...place }, result.outcome.files === undefined ? 0 : 1);
      if (running === undefined) continue;
      running.item = { ...running.item, ...place };
      this.#foreign.delete(fence);
      this.#running.set(fence, running);
      this.#cpuUsed += running.cpu;
    }
  }

  /** This node belongs to its cell no more. What it is at goes on, for the next one. */
  leaveCell(): void {
    for (const result of this.#init.results.items()) this.#luggage.pack(result, { result });
    for (const [fence, running] of this.#running) {
      this.#foreign.set(fence, running);
      this.#luggage.pack(running.item, { running });
    }
    if (this.stopping) this.unpack([]);
    this.#running.clear();
    this.#waitingForSpec.clear();
    this.#done.clear();
    this.#declined.clear();
    this.#cpuUsed = 0;
    this.#init.results.clear();
    this.#specs.clear();
  }

  /** Hands back the execution that has most on the disk, since there is no room for the log. */
  endLargest(): void {
    this.#init.context.ports.executor.largest((fence) => {
      if (fence !== undefined && this.#running.has(fence))
        this.#init.hooks.inputs.cancel(fence, 'now', 'NODE_EXHAUSTED');
    });
  }

  /**
   * Takes no more work.
   * @param now also hands back what runs.
   */
  drain(now: boolean): void {
    this.stopping = true;
    this.unpack([]);
    const claims = [...this.#waitingForSpec.values()].map(claimOf);
    this.#waitingForSpec.clear();
    if (claims.length > 0) this.#decline(claims, false);
    if (now)
      for (const fence of this.#running.keys())
        this.#init.hooks.inputs.cancel(fence, 'grace', 'NODE_STOPPING');
  }

  /** Gives what was handed back no more time. */
  kill(): void {
    for (const fence of this.#running.keys())
      this.#init.hooks.inputs.cancel(fence, 'now', 'NODE_STOPPING');
  }

  /** Kills exclusive modules, since others may be executing them. */
  fence(): void {
    for (const [fence, { exclusive }] of [...this.#running, ...this.#foreign]) {
      if (exclusive) this.#init.hooks.inputs.cancel(fence, 'now', 'MODULE_FENCED');
    }
  }

  /** Takes a claim, unless it is known already, and begins with it as soon as the specification of its run is here. */
  assigned(item: AssignItem): void {
    const { fence } = item;
    if (
      this.#running.has(fence) ||
      this.#done.has(fence) ||
      this.#waitingForSpec.has(fence) ||
      this.#init.results.has(fence)
    )
      return;
    if (this.stopping || this.#declined.has(fence)) return this.#decline([claimOf(item)], false);
    const known = this.#init.hooks.specOf(item.run) ?? this.#specs.get(item.run);
    if (known === undefined) {
      this.#waitingForSpec.set(fence, item);
      if (!this.#specs.expects(item.run)) this.#decline([claimOf(item)], true);
      return;
    }
    this.#start(item, known.runId, known.spec);
  }

  #startWaiting(run: RunNumber): void {
    const known = this.#specs.get(run);
    if (known === undefined) return;
    for (const [fence, item] of this.#waitingForSpec) {
      if (item.run !== run) continue;
      this.#waitingForSpec.delete(fence);
      this.#start(item, known.runId, known.spec);
    }
  }

  #start(item: AssignItem, runId: RunId, spec: RunSpec): void {
    const module = spec.modules[templateOf(item)];
    const cpu = module === undefined ? 1 : requiresOfClaim(module, item).cpu;
    const hasRoom =
      this.#cpuUsed + cpu <= this.#init.context.capabilities.slots &&
      !this.#foreign.has(item.fence);
    if (module === undefined || !hasRoom) return this.#decline([claimOf(item)], false);
    const exclusive = isExclusive(module);
    if (!this.#init.hooks.hasRoom()) return this.#decline([claimOf(item)], false);
    const mayBegin = (): boolean => !exclusive || this.#init.word.mayBegin();
    if (!mayBegin()) return this.#decline([claimOf(item)], false);
    const running: Running = {
      item,
      cpu,
      exclusive,
      graceMs: graceMsOf(module),
      stoppedAt: Infinity,
      copies: copiesWanted(spec, templateOf(item)),
    };
    this.#cpuUsed += cpu;
    this.#running.set(item.fence, running);
    this.#luggage.note(item.run, runId, () => this.claims());
    this.#init.context.init.probe?.started?.(
      this.#init.context.self,
      this.#init.sessionId(),
      item.fence,
    );
    this.#init.hooks.inputs.start(executionOf(item, runId, spec), filesOfClaim(item, spec), {
      mayBegin,
      done: (outcome) => this.#finished(running, outcome),
      kept: (files) =>
        void (
          this.#running.get(item.fence) === running &&
          this.#init.results.checkpointed({
            type: 'checkpoint',
            claim: claimOf(running.item),
            inputsHash: item.inputsHash,
            files,
          })
        ),
    });
  }

  #finished(running: Running, outcome: Outcome): void {
    const {
      item,
      item: { fence },
    } = running;
    if (this.#foreign.get(fence) === running) return this.#finishedOnTheWay(running, outcome);
    if (this.#running.get(fence) !== running || this.#init.context.stopped) return;
    this.#running.delete(fence);
    this.#init.results.ended(fence);
    this.#cpuUsed -= running.cpu;
    if (stopsLong(running, this.#init.context.now())) this.#init.changed();
    if (outcome.error?.code === 'SUPERVISOR_LOST') {
      if (!this.stopping) return this.#lost(fence, outcome.error.message);
      // A node that stops opens no new session, which would tell of the lost supervisor. So it
      // hands the module back instead.
      outcome = { ...outcome, error: { ...outcome.error, code: 'NODE_STOPPING' } };
    }
    const code = outcome.error?.code;
    if (code === 'NODE_EXHAUSTED') this.#takeRest('exhausted', outcome.error?.message ?? '');
    if (
      (code === 'NODE_STOPPING' || code === 'MODULE_FENCED' || code === 'NODE_EXHAUSTED') &&
      outcome.tail === '' &&
      outcome.log === undefined
    ) {
      // The module did not fail, so another node executes it. If it has printed something, a result
      // carries its log, and counts for nothing else.
      this.#decline([claimOf(item)], false);
      return;
    }
    this.#init.results.add(resultOf(item, outcome), running.copies);
  }

  #finishedOnTheWay(running: Running, outcome: Outcome): void {
    const { item } = running;
    this.#foreign.delete(item.fence);
    const piece = this.#luggage.get(item.fence);
    if (piece?.running !== running) return;
    piece.running = undefined;
    // That is a loss of the node, which the module is not to answer for.
    if (outcome.error?.code !== 'SUPERVISOR_LOST') piece.result = resultOf(item, outcome);
  }

  /** Offers fewer slots for a while, and reports why. */
  #takeRest(reason: RestReason, why: string): void {
    const restMs = this.#rest.begin(reason, this.#init.context.now(), this.#cpuUsed);
    this.#init.context.troubles.report(reason, why, Math.max(restMs, TROUBLE_SHOWN_MS_MIN));
    this.#init.changed();
  }

  /**
   * Treats an execution that ended with its supervisor as if this node had been started anew. The
   * next session has another `bootId`, so the cell counts the loss of a node and not an attempt.
   * Executions that go on are listed in that session and kept.
   */
  #lost(fence: Fence, why: string): void {
    // A leader that has not heard of the loss may send the claim again.
    this.#declined.add(fence);
    this.#init.voidSession();
    if (this.#supervisorLostNow) return;
    this.#supervisorLostNow = true;
    // All executions of that supervisor end in this turn, and count as one loss.
    this.#init.context.defer(() => {
      this.#supervisorLostNow = false;
      this.supervisorsLost += 1;
      this.#takeRest('supervisor-lost', why);
    });
  }

  /**
   * Stops executions and answers for each one: with its result, or by saying that nothing runs.
   * Without an answer the limits that the claim holds would stay taken.
   */
  stopAll(fences: readonly Fence[], timeout: boolean): void {
    const idle: RunningClaim[] = [];
    for (const fence of fences) {
      const running = this.#running.get(fence);
      if (running !== undefined) {
        running.stoppedAt = Math.min(running.stoppedAt, this.#init.context.now());
        this.#init.hooks.inputs.cancel(
          fence,
          'grace',
          timeout ? 'MODULE_TIMEOUT' : 'MODULE_CANCELLED',
        );
      } else if (!this.#init.results.stop(fence)) {
        const item = this.#waitingForSpec.get(fence);
        this.#waitingForSpec.delete(fence);
        // Of a claim that never arrived only the fence is known, which is enough.
        idle.push(item === undefined ? { run: 0, module: 0, fence } : claimOf(item));
      }
    }
    if (idle.length > 0) this.#decline(idle, false);
  }

  #decline(claims: RunningClaim[], needSpec: boolean): void {
    // They count as handed back even when nobody can be told now. The next leader will send them
    // again, and a fence is never executed twice.
    if (!needSpec) for (const claim of claims) this.#declined.add(claim.fence);
    this.#init.decline(claims, needSpec);
  }
}

function resultOf(item: AssignItem, outcome: Outcome): ResultItem {
  const { run, module, generation, fence, inputsHash } = item;
  return { run, module, generation, fence, inputsHash, outcome };
}

function stopsLong({ stoppedAt }: Running, now: number): boolean {
  return now - stoppedAt >= STOPS_LONG_MS;
}

/**
 * Runs `--on-idle`. An idle node asks the leader with each keepalive, and takes work until its
 * request is granted. From then on it declines every claim, until it has slept or the command has
 * evidently not put it to sleep.
 */
import { mutant } from '../../../core/lib/mutants.ts';
import type { SleepAnswer } from '../../../records/automation/elastic.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { baseStalledMs } from '../../../runtime/init.ts';
import { FAILURE_SHOWN_MS } from './limits.ts';
import type { Worker } from '../../../runtime/worker/worker.ts';

/**
 * How long a node stays closed after its command has succeeded, in multiples of `baseStalledMs`. A
 * command such as `systemctl suspend` returns before the machine sleeps.
 */
const SETTLE = 4;

type State =
  | { readonly type: 'working' }
  /** The command has run for this idle period, and the node is still awake. */
  | { readonly type: 'done' }
  | { readonly type: 'asking'; readonly id: string }
  | { readonly type: 'resting'; readonly id: string; readonly until: number };

export class IdleHook {
  readonly #context: NodeContext;
  readonly #worker: () => Worker;
  #idleSince: number;
  #claimsReceived = 0;
  #state: State = { type: 'working' };
  /** The node makes no request before this time. */
  #notBefore = 0;

  constructor(context: NodeContext, worker: () => Worker) {
    this.#context = context;
    this.#worker = worker;
    this.#idleSince = context.now();
  }

  /** The ID of the current request, or '' if there is none. */
  get request(): string {
    return 'id' in this.#state ? this.#state.id : '';
  }

  get isResting(): boolean {
    return this.#state.type === 'resting' && !mutant(this.#context.init, 'works-while-resting');
  }

  tick(): void {
    const hook = this.#context.init.elastic?.onIdle;
    if (hook === undefined) return;
    const now = this.#context.now();
    const { idle, claimsReceived, sessionId } = this.#worker();
    // The count reveals modules that began and ended between two ticks.
    if (!idle || sessionId === 0 || claimsReceived !== this.#claimsReceived) this.#idleSince = now;
    this.#claimsReceived = claimsReceived;
    const state = this.#state;
    if (state.type === 'resting') {
      if (now >= state.until) this.#reopen('done');
    } else if (now - this.#idleSince <= hook.afterMs) this.#reopen('working');
    else if (state.type === 'working' && now >= this.#notBefore)
      this.#state = { type: 'asking', id: this.#context.newWriteId() };
  }

  answered({ idle, refusal }: SleepAnswer): void {
    // Work may have arrived since the last tick.
    this.tick();
    if (this.#state.type !== 'asking' || this.#state.id !== idle) return;
    if (refusal === '') return this.#run(idle);
    const { troubles, timing } = this.#context;
    troubles.report('kept-awake', `this node stays awake, because ${refusal}`, timing.sessionTtlMs);
    this.#state = { type: 'working' };
  }

  /** Reopens the node after it has slept, and gives work the whole delay to arrive. */
  suspended(): void {
    this.#idleSince = this.#context.now();
    this.#reopen('working');
  }

  #run(id: string): void {
    const context = this.#context;
    const { init, troubles, timing } = context;
    const { onIdle, cooldownMs } = init.elastic!;
    this.#state = { type: 'resting', id, until: Infinity };
    this.#notBefore = context.now() + cooldownMs;
    troubles.clear('kept-awake');
    troubles.clear('on-idle-failed');
    troubles.report('going-to-sleep', 'this node is idle, and runs its --on-idle command');
    const idleSeconds = Math.floor((context.now() - this.#idleSince) / 1000);
    onIdle!.run({ node: init.name, nodeId: context.self, idleSeconds }, (problem) => {
      if (this.request !== id || context.stopped) return;
      const until = context.now() + SETTLE * baseStalledMs(timing);
      if (problem === '') return void (this.#state = { type: 'resting', id, until });
      troubles.report('on-idle-failed', `the --on-idle command ${problem}`, FAILURE_SHOWN_MS);
      this.#notBefore = context.now() + cooldownMs;
      this.#reopen('working');
    });
  }

  #reopen(type: 'working' | 'done'): void {
    this.#state = { type };
    this.#context.troubles.clear('going-to-sleep');
  }
}

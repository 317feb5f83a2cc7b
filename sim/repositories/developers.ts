/** People who push, tag, propose, approve and cancel, and the unreliable webhook that reports them. */
import { isRunFinal, type RunRecord } from '../../src/core/cell/state/state.ts';
import type { WriteRequest } from '../../src/protocol/messages.ts';
import type { Revision } from '../../src/records/automation/repository.ts';
import type { RepositoryChecker } from '../checkers/automation/repositories.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { MAIN, type Commit, type SimForge } from './forge.ts';

export const TRIGGER = 'app';
const TOPIC = 'refs/heads/topic';
const ACT_EVERY_MS = 900;
const LATE_DELIVERY_MS = 15_000;
const MISHAPS = ['fails', 'fails-on-main', 'broken', 'filtered'] as const;

export class Developers {
  readonly #cluster: Cluster;
  readonly #forge: SimForge;
  readonly #checker: RepositoryChecker;
  readonly #random: Prng;
  readonly #overlap: Commit['overlap'];
  #writes = 0;
  #isWorking = true;

  constructor(cluster: Cluster, forge: SimForge, checker: RepositoryChecker) {
    this.#cluster = cluster;
    this.#forge = forge;
    this.#checker = checker;
    this.#random = cluster.random.fork('developers');
    this.#overlap = this.#random.pick(['queue', 'replace'] as const);
  }

  start(): void {
    this.#cluster.kernel.after(this.#random.exponential(ACT_EVERY_MS), undefined, () => {
      if (!this.#isWorking) return;
      this.#act();
      this.start();
    });
  }

  stop(): void {
    this.#isWorking = false;
  }

  /** Cancels the runs that a merge has paused for a user to decide. */
  cancelPaused(node: SimNode): void {
    for (const run of liveRuns(node)) if (run.paused !== null) this.#cancel(node, run);
  }

  /** Force-pushes an earlier commit to the default branch. */
  rollBack(): void {
    const recent = this.#forge.pushes.filter(({ ref }) => ref === MAIN).slice(-4, -1);
    // The checker tells pushes apart by identity, and this one has not been delivered yet.
    if (recent.length > 0) this.#push({ ...this.#random.pick(recent) });
  }

  #act(): void {
    const random = this.#random;
    const node = random.pick(this.#cluster.up());
    const main = this.#forge.headOf(MAIN);
    const number = random.int(1, 3);
    const pullRequest = {
      number,
      head: number > 1 ? 'main' : 'fix',
      base: 'main',
      isFork: number > 1,
    };
    const pull = { ref: `refs/pull/${number}/head`, pullRequest };
    const actions: [weight: number, act: () => void][] = [
      [5, () => this.#push({ ref: MAIN, commit: this.#commit() })],
      [1, () => this.rollBack()],
      [1, () => this.#push({ ref: TOPIC, commit: this.#commit() })],
      [2, () => this.#push({ ref: TOPIC, commit: main })],
      [1, () => this.#push({ ...random.pick([pull, { ref: TOPIC }]), commit: '' })],
      [1, () => this.#push({ ref: `refs/tags/v${number}`, commit: main })],
      [4, () => this.#push({ ...pull, commit: this.#commit() })],
      [4, () => this.#review(node)],
      [1, () => this.#cancel(node, random.shuffle(liveRuns(node))[0])],
    ];
    random.pick(actions.flatMap(([weight, act]) => Array<() => void>(weight).fill(act)))();
  }

  #commit(): string {
    const kind = this.#random.chance(0.4) ? this.#random.pick(MISHAPS) : 'passes';
    return this.#forge.commit({
      kind,
      durationMs: this.#random.pick([50, 500, 4000]),
      overlap: this.#overlap,
    });
  }

  #push(revision: Revision): void {
    const random = this.#random;
    const before = this.#forge.headOf(revision.ref);
    if (before === revision.commit) return;
    this.#forge.push(revision);
    if (!this.#isWorking) return this.#deliver(revision, before);
    for (let copies = random.pick([0, 1, 1, 1, 2, 3]); copies > 0; copies--) {
      const delayMs = random.between(0, random.chance(0.3) ? LATE_DELIVERY_MS : 200);
      this.#cluster.kernel.after(delayMs, undefined, () => this.#deliver(revision, before));
    }
  }

  /** Sends the request that the webhook receiver would send. */
  #deliver(revision: Revision, before: string): void {
    const { incarnation, replica, name } = this.#random.pick(this.#cluster.up());
    const row = replica?.state.tables.triggers.rows.get(TRIGGER)?.[0];
    if (row === undefined) return;
    const trigger = { name: TRIGGER, row: row.id, version: row.versions[0].id };
    const changes = [{ revision, ...(!revision.pullRequest && { before: { commit: before } }) }];
    incarnation?.process.run(() =>
      incarnation.runtime.request(
        { type: 'revisions', ...trigger, from: 'delivery', changes },
        (_error, reply) => {
          if (reply === undefined) return;
          this.#cluster.line('forge', `${name} acknowledged ${revision.ref} ${revision.commit}`);
          this.#checker.delivered.add(revision);
        },
      ),
    );
  }

  #review(node: SimNode): void {
    const asking = liveRuns(node).filter(({ spec }) => spec.occasion!.build!.role === 'approval');
    if (asking.length === 0) return;
    const { number: run, spec } = this.#random.pick(asking);
    const verb = this.#random.chance(0.8) ? 'approve' : 'reject';
    if (verb === 'approve') this.#checker.approved.add(spec.git!.commit);
    const answer = { verb, name: 'approve', values: {}, by: 'ada' } as const;
    send(node, { type: 'answer', run, ...answer, write: `review ${++this.#writes}` });
  }

  #cancel(node: SimNode, run: RunRecord | undefined): void {
    if (run !== undefined) send(node, { type: 'cancel', run: run.number, reason: '' });
  }
}

function liveRuns({ replica }: SimNode): RunRecord[] {
  return [...(replica?.state.runs.values() ?? [])].filter(({ phase }) => !isRunFinal(phase));
}

function send({ incarnation, runtime }: SimNode, request: WriteRequest): void {
  const cell = runtime?.cell;
  // A run's number means another run in another cell.
  incarnation?.process.run(() =>
    incarnation.runtime.write(
      request,
      () => undefined,
      () => incarnation.runtime.cell !== cell,
    ),
  );
}

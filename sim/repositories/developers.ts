/** People who work on a repository at random, and the unreliable webhook that reports them. */
import { isRunFinal, type RunRecord } from '../../src/core/cell/state/state.ts';
import type { Revision } from '../../src/records/automation/repository.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { DOCS, SOURCE, type Commit } from './commit-graph.ts';
import type { SimForge } from './forge.ts';
import { MAIN, TOPIC } from './pipeline-file.ts';
import type { Project } from './project.ts';

/** People work in bursts, in which runs overlap. These are the mean pauses that are drawn. */
const PAUSES_MS = [300, 300, 3600];
const PROMPT_DELIVERY_MS = 200;
const LATE_DELIVERY_MS = 15_000;
const MISHAPS = ['fails', 'fails-on-main', 'invalid', 'invalid'] as const;
/** The numbers of pull requests, as often as they are drawn. All but the first come from forks. */
const PULL_REQUESTS = [1, 1, 2, 3];

type Ref = Omit<Revision, 'commit'>;
type Action = readonly [weight: number, act: () => void];

export class Developers {
  /** A `lossy` webhook loses and repeats deliveries, and a `late` one also delays them. */
  webhook: 'off' | 'reliable' | 'lossy' | 'late' = 'late';
  readonly #project: Project;
  readonly #cluster: Cluster;
  readonly #forge: SimForge;
  readonly #random: Prng;
  #isWorking = true;

  constructor(project: Project) {
    this.#project = project;
    this.#cluster = project.scene.cluster;
    this.#forge = project.forge;
    this.#random = this.#cluster.random.fork('developers');
  }

  start(): void {
    this.#pushCommits({ ref: MAIN });
    this.#actLater();
  }

  stop(): void {
    this.#isWorking = false;
  }

  /** Does one thing to the repository or to its runs. */
  act(): void {
    const actions = [...this.#forgeActions(), ...this.#clusterActions()];
    this.#random.pick(actions.flatMap(([weight, act]) => Array<() => void>(weight).fill(act)))();
  }

  /** Pushes to the default branch and to a pull request. */
  pushChanges(): void {
    this.#pushCommits({ ref: MAIN });
    this.#pushCommits(this.#pullRequest(this.#random.pick(PULL_REQUESTS)));
  }

  /** Force-pushes an earlier commit to the default branch. */
  rollBack(): void {
    const recent = this.#forge.pushes.filter(({ revision }) => revision.ref === MAIN).slice(-4, -1);
    if (recent.length > 0) this.#move({ ref: MAIN }, this.#random.pick(recent).revision.commit);
  }

  #actLater(): void {
    const pauseMs = this.#random.exponential(this.#random.pick(PAUSES_MS));
    this.#cluster.kernel.after(pauseMs, undefined, () => {
      if (!this.#isWorking) return;
      this.act();
      this.#actLater();
    });
  }

  #forgeActions(): Action[] {
    const main = this.#forge.headOf(MAIN);
    const number = this.#random.pick(PULL_REQUESTS);
    const pull = this.#pullRequest(number);
    const side = this.#random.pick([pull, { ref: TOPIC }]);
    return [
      [8, () => this.#pushCommits({ ref: MAIN })],
      [2, () => this.#pushCommits({ ref: TOPIC })],
      [5, () => this.#pushCommits(pull)],
      [2, () => this.rollBack()],
      [2, () => this.#move({ ref: TOPIC }, main)],
      [1, () => this.#move(side, '')],
      [1, () => this.#move({ ref: `refs/tags/v${number}` }, main)],
      [1, () => this.#merge(side)],
      [2, () => this.#retarget(pull)],
    ];
  }

  #clusterActions(): Action[] {
    const random = this.#random;
    const { client } = this.#project;
    const node = random.pick(this.#cluster.up());
    const runs = this.#project.runs(node);
    const live = runs.filter(({ phase }) => !isRunFinal(phase));
    const asking = live.filter(({ spec }) => spec.occasion!.build!.role === 'approval');
    const recent = runs.filter(({ phase }) => isRunFinal(phase)).slice(-6);
    const verb = random.chance(0.8) ? 'approve' : 'reject';
    const withOneOf = (some: readonly RunRecord[], act: (run: RunRecord) => void): void => {
      if (some.length > 0) act(random.pick(some));
    };
    return [
      [4, () => withOneOf(asking, (run) => client.review(node, run, verb))],
      [2, () => withOneOf(live, (run) => client.cancel(node, run))],
      [2, () => withOneOf(recent, (run) => client.rerun(node, run))],
      [2, () => this.#build(node)],
      [1, () => this.#project.contend(node)],
    ];
  }

  /** Returns the open pull request with this number, or a new one. */
  #pullRequest(number: number): Ref {
    const ref = `refs/pull/${number}/head`;
    const isFork = number > 1;
    const isStacked = this.#forge.heads.has(TOPIC) && this.#random.chance(0.3);
    const branches = { head: isFork ? 'main' : 'fix', base: isStacked ? 'topic' : 'main' };
    return this.#forge.heads.get(ref) ?? { ref, pullRequest: { number, ...branches, isFork } };
  }

  #pushCommits(target: Ref): void {
    const random = this.#random;
    const base = `refs/heads/${target.pullRequest?.base ?? 'main'}`;
    const parent = this.#forge.headOf(target.ref) || this.#forge.headOf(base);
    const commits = Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, (): Partial<Commit> => ({
      paths: random.pick([SOURCE, DOCS]),
      isMarked: random.chance(0.25),
      kind: random.chance(0.3) ? random.pick(MISHAPS) : 'passes',
      durationMs: random.pick([50, 500, 4000]),
    }));
    this.#move(target, this.#forge.graph.extend(parent, commits));
  }

  #merge(side: Ref): void {
    const forge = this.#forge;
    const [main, head] = [forge.headOf(MAIN), forge.headOf(side.ref)];
    if (forge.graph.since([main], head).length === 0) return;
    this.#move({ ref: MAIN }, forge.graph.add({ parents: [main, head], paths: [] }));
    this.#move(side, '');
  }

  #retarget({ ref, pullRequest }: Ref): void {
    const commit = this.#forge.headOf(ref);
    const base = pullRequest!.base === 'main' ? 'topic' : 'main';
    if (commit !== '' && this.#forge.heads.has(`refs/heads/${base}`))
      this.#push({ ref, commit, pullRequest: { ...pullRequest!, base } });
  }

  #build(node: SimNode): void {
    const event = this.#random.pick(['manual', 'manual', 'push', 'pull-request'] as const);
    const head = this.#forge.heads.get(event === 'pull-request' ? 'refs/pull/1/head' : MAIN);
    if (head !== undefined) this.#project.client.build(node, head, event);
  }

  #move({ ref, pullRequest }: Ref, commit: string): void {
    if (this.#forge.headOf(ref) !== commit)
      this.#push({ ref, commit, ...(pullRequest && { pullRequest }) });
  }

  #push(revision: Revision): void {
    const random = this.#random;
    const push = this.#forge.push(revision);
    const deliver = (): void => this.#project.client.deliver(random.pick(this.#cluster.up()), push);
    if (this.webhook === 'off') return;
    if (this.webhook === 'reliable') return deliver();
    for (let copies = random.pick([0, 1, 1, 1, 2, 3]); copies > 0; copies--) {
      const isLate = this.webhook === 'late' && random.chance(0.3);
      const delayMs = random.between(0, isLate ? LATE_DELIVERY_MS : PROMPT_DELIVERY_MS);
      this.#cluster.kernel.after(delayMs, undefined, deliver);
    }
  }
}

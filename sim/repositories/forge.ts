/** A simulated forge with one repository: its refs, the pipelines of its commits and their statuses. */
import type { Notifier, SendResult, StatusReport } from '../../src/ports/notifier.ts';
import type { BuildOutcome, Repositories } from '../../src/ports/repositories.ts';
import type { RepositorySettings, Revision } from '../../src/records/automation/repository.ts';
import type { Cluster } from '../cluster.ts';
import type { Process } from '../kernel/kernel.ts';
import type { Prng } from '../kernel/prng.ts';
import { modulesOf } from '../runner/stage.ts';
import type { SimNode } from '../sim-node.ts';

export const MAIN = 'refs/heads/main';
/** A status request may take effect this long after it was sent, whatever its sender saw. */
export const LATE_STATUS_MS = 20_000;
const PENDING = new Set(['waiting', 'approved', 'running']);

export interface Commit {
  readonly kind: 'passes' | 'fails' | 'fails-on-main' | 'broken' | 'filtered';
  readonly durationMs: number;
  readonly overlap: 'queue' | 'replace';
}

/** Returns the settings that follow the forge. They need the secrets TOKEN and DEPLOY. */
export function repositorySettings(pollMs: number): RepositorySettings {
  return {
    url: 'https://forge.test/team/app',
    file: 'skein.yaml',
    forge: { kind: 'gitea', api: 'https://forge.test/api/v1', project: 'team/app' },
    tokenSecret: 'TOKEN',
    webhookSecret: '',
    pollMs,
    grants: [{ secret: 'DEPLOY', branches: ['main'], tags: [] }],
    approvers: [],
    params: {},
  };
}

export class SimForge {
  readonly heads = new Map<string, Revision>();
  readonly commits = new Map<string, Commit>();
  /** Every change of a ref, in order. */
  readonly pushes: Revision[] = [];
  /** The status that is shown, by commit and event. */
  readonly statuses = new Map<string, StatusReport>();
  readonly unreachableFrom = new Set<SimNode>();
  /** The share of requests that are slow. */
  slowRate = 0;
  onFetch: ((revision: Revision) => void) | undefined;
  readonly #cluster: Cluster;
  readonly #random: Prng;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork('forge');
    cluster.forge = this;
    cluster.repositories = (node) => this.#repositories(node, node.incarnation!.process);
  }

  commit(commit: Commit): string {
    const id = `c${this.commits.size}`;
    this.commits.set(id, commit);
    return id;
  }

  headOf(ref: string): string {
    return this.heads.get(ref)?.commit ?? '';
  }

  push(revision: Revision): void {
    const { ref, commit } = revision;
    this.#cluster.line('forge', `${ref} ${commit} ${this.commits.get(commit)?.kind ?? 'is gone'}`);
    this.pushes.push(revision);
    if (commit === '') this.heads.delete(ref);
    else this.heads.set(ref, revision);
  }

  #repositories(node: SimNode, process: Process): Repositories {
    // The server is read at once, so a slow answer is out of date.
    const answer = <T>(value: T, done: (result: T | Error) => void): (() => void) => {
      const result = this.unreachableFrom.has(node) ? new Error('connection refused') : value;
      const delayMs = this.#random.between(10, this.#random.chance(this.slowRate) ? 5000 : 300);
      const timer = process.setTimer(delayMs, () => done(result));
      return () => timer.cancel();
    };
    return {
      list: (_repository, done) => {
        const all = [...this.heads.values()];
        const refs = all.filter(({ pullRequest }) => pullRequest === undefined);
        const pullRequests = all.filter(({ pullRequest }) => pullRequest !== undefined);
        return answer({ defaultBranch: 'main', refs, pullRequests }, done);
      },
      prepare: ({ revision }, done) => {
        this.onFetch?.(revision);
        // The git ref of a pull request outlasts it.
        const head = revision.pullRequest
          ? this.pushes.findLast(({ ref, commit }) => ref === revision.ref && commit !== '')!.commit
          : this.headOf(revision.ref);
        return answer({ revision, head, outcome: this.#compile(revision), warnings: [] }, done);
      },
    };
  }

  /** Every pipeline asks for the secret, and those of branches also deploy. */
  #compile({ ref, commit }: Revision): BuildOutcome {
    const { kind, durationMs, overlap } = this.commits.get(commit)!;
    if (kind === 'broken') return { type: 'invalid', problem: 'skein.yaml:1:1: unknown key' };
    if (kind === 'filtered') return { type: 'ignored', reason: '[skip ci]' };
    const fails = kind === 'fails' || (kind === 'fails-on-main' && ref === MAIN);
    const retry = { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
    const test = { name: 'test', env: { REF: ref, COMMIT: commit }, secrets: ['DEPLOY'], retry };
    const deploy = { ...test, name: 'deploy', needs: [0], effectful: true };
    const modules = [
      ...modulesOf(1, { kind: fails ? 'fail' : 'ok', durationMs }, test),
      ...modulesOf(Number(ref.startsWith('refs/heads/')), { kind: 'ok', durationMs: 50 }, deploy),
    ];
    return {
      type: 'run',
      spec: { name: 'app', params: {}, env: {}, bundles: {}, modules },
      overlap,
    };
  }

  /** Like the real port, it reads the status first, and its write is unconditional. */
  statusSender(node: SimNode, process: Process): NonNullable<Notifier['sendStatus']> {
    return (_target, report, done) => {
      const key = `${report.revision.commit} ${report.event}`;
      const shown = this.statuses.get(key);
      const isNeedless =
        shown?.shortId === report.shortId &&
        (shown.state === report.state || (PENDING.has(report.state) && !PENDING.has(shown.state)));
      const isDown = this.unreachableFrom.has(node);
      const isLate = this.#random.chance(this.slowRate);
      if (!isDown && !isNeedless)
        this.#cluster.kernel.after(
          isLate ? this.#random.between(0, LATE_STATUS_MS) : 10,
          undefined,
          () => {
            this.#cluster.line('forge', `status of ${key}: ${report.state}, from ${node.name}`);
            this.statuses.set(key, report);
          },
        );
      const result: SendResult =
        isDown || isLate ? { type: 'retry', error: 'bad gateway' } : { type: 'delivered' };
      const timer = process.setTimer(20, () => done(result));
      return () => timer.cancel();
    };
  }
}

/** A simulated forge with one repository: its refs, the pipelines of its commits and their statuses. */
import type { Notifier, SendResult, StatusReport } from '../../src/ports/notifier.ts';
import type { BuildRequest, PreparedBuild, Repositories } from '../../src/ports/repositories.ts';
import type { RepositorySettings, Revision } from '../../src/records/automation/repository.ts';
import type { Cluster } from '../cluster.ts';
import type { Process } from '../kernel/kernel.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { CommitGraph } from './commit-graph.ts';
import { MAIN, UNFILTERED, type PipelineFile } from './pipeline-file.ts';
import { prepareOutcome } from './prepare.ts';

/** A status request may take effect this long after it was sent, whatever its sender saw. */
export const LATE_STATUS_MS = 20_000;
const PENDING = new Set(['waiting', 'approved', 'running']);

/** A change of a ref: new commits, a deletion, or another base for a pull request. */
export interface Push {
  readonly revision: Revision;
  /** The commit that the ref had before, or ''. */
  readonly before: string;
  /** Virtual time in ms. */
  readonly at: number;
  /** How far its webhook delivery has got. One that is only `sent` may have been stored too. */
  delivery: 'none' | 'sent' | 'acknowledged';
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
  readonly graph = new CommitGraph();
  readonly file: PipelineFile;
  /** Every change of a ref, in order. */
  readonly pushes: Push[] = [];
  /** The status that is shown, by commit and event. */
  readonly statuses = new Map<string, StatusReport>();
  readonly unreachableFrom = new Set<SimNode>();
  isTokenExpired = false;
  /** The share of requests that are slow. */
  slowRate = 0;
  onFetch: ((revision: Revision) => void) | undefined;
  readonly #cluster: Cluster;
  readonly #random: Prng;

  constructor(cluster: Cluster, file = UNFILTERED) {
    this.file = file;
    this.#cluster = cluster;
    this.#random = cluster.random.fork('forge');
    cluster.forge = this;
    cluster.repositories = (node) => this.#repositories(node, node.incarnation!.process);
  }

  headOf(ref: string): string {
    return this.heads.get(ref)?.commit ?? '';
  }

  push(revision: Revision): Push {
    const { ref, commit, pullRequest } = revision;
    const before = this.headOf(ref);
    const push: Push = { revision, before, at: this.#cluster.kernel.now, delivery: 'none' };
    const added = this.graph.since([before || this.headOf(MAIN)], commit);
    const name = pullRequest ? `${ref} into ${pullRequest.base}` : ref;
    const log = added.map((id) => this.graph.describe(id)).join(', ');
    this.#cluster.line('forge', `${name} is ${commit || 'gone'} (${log})`);
    this.pushes.push(push);
    if (commit === '') this.heads.delete(ref);
    else this.heads.set(ref, revision);
    return push;
  }

  /** Returns why a node's requests fail, if they do. */
  #refusalOf(node: SimNode): Error | undefined {
    if (this.unreachableFrom.has(node)) return new Error('connection refused');
    return this.isTokenExpired ? new Error('the token has expired') : undefined;
  }

  #repositories(node: SimNode, process: Process): Repositories {
    // The server is read at once, so a slow answer is out of date.
    const answer = <T>(value: T, done: (result: T | Error) => void): (() => void) => {
      const result = this.#refusalOf(node) ?? value;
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
      prepare: (request, done) => answer(this.#prepare(request), done),
    };
  }

  #prepare(request: BuildRequest): PreparedBuild {
    const wanted = request.revision;
    const ref = wanted.ref === 'HEAD' ? MAIN : wanted.ref;
    const head = wanted.pullRequest ? this.#lastCommitOf(ref) : this.headOf(ref);
    const revision = { ...wanted, ref, commit: wanted.commit || head };
    if (revision.commit === '') {
      const outcome = { type: 'invalid', problem: 'the repository has no such ref' } as const;
      return { revision: wanted, head, outcome, warnings: [] };
    }
    this.onFetch?.(revision);
    const outcome = prepareOutcome(this, { ...request, revision });
    const isRewind = this.graph.history(request.previous).has(revision.commit);
    return { revision, head, isRewind, outcome, warnings: [] };
  }

  /** The git ref of a pull request outlasts it. */
  #lastCommitOf(ref: string): string {
    const { revision, before } = this.pushes.findLast((push) => push.revision.ref === ref)!;
    return revision.commit || before;
  }

  /** Like the real port, it reads the status first, and its write is unconditional. */
  statusSender(node: SimNode, process: Process): NonNullable<Notifier['sendStatus']> {
    return (_target, report, done) => {
      const key = `${report.revision.commit} ${report.event}`;
      const shown = this.statuses.get(key);
      const isNeedless =
        report.shortId !== '' &&
        shown?.shortId === report.shortId &&
        (shown.state === report.state || (PENDING.has(report.state) && !PENDING.has(shown.state)));
      const isDown = this.#refusalOf(node) !== undefined;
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

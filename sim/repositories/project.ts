/** A repository that a simulated cluster follows, with its forge, its client and its checkers. */
import { ISOLATION_TOOL, ownTools } from '../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../src/core/cell/state/state.ts';
import { isApprovalRun } from '../../src/core/cell/state/trigger-runs.ts';
import { copiesAt } from '../../src/core/cell/tables/combined.ts';
import { standInRun } from '../../src/features/triggers/core/occasions/stand-ins.ts';
import type { Revision } from '../../src/records/automation/repository.ts';
import { COMPILE_RETRY_MS_MAX } from '../../src/records/automation/trigger-limits.ts';
import type { Schedule } from '../../src/records/automation/trigger.ts';
import { checkChanges } from '../checkers/automation/changes.ts';
import { RepositoryChecker } from '../checkers/automation/repositories.ts';
import { chain, send } from '../scenarios/apart.ts';
import type { Scene } from '../scenarios/scene.ts';
import type { SimNode } from '../sim-node.ts';
import { addReceiver } from '../workload/notifying.ts';
import { setSecret } from '../workload/secrets.ts';
import { TriggerClient } from '../workload/triggering.ts';
import { RepositoryClient, TRIGGER } from './client.ts';
import type { Commit } from './commit-graph.ts';
import { Notices, verdictsOf } from './evidence.ts';
import { repositorySettings, SimForge, type Push } from './forge.ts';
import { MAIN, UNFILTERED, type PipelineFile } from './pipeline-file.ts';

/** Fewer heartbeats make a seed cheaper. */
export const BUILD_NODES = {
  capabilities: { tools: { ...ownTools, [ISOLATION_TOOL]: '' } },
  timing: { heartbeatMs: 330 },
};
/** An outage of this length makes the leader give up a fetch. */
export const LONG_OUTAGE_MS = COMPILE_RETRY_MS_MAX + 60_000;

const IDLE_WITHIN_MS = 300_000;
const IDLE_CHECK_MS = 500;
/** The time in which a listing or a delivery reaches the log of a healthy cluster. */
const REPORT_MS = 1500;

export interface ProjectSettings extends Partial<PipelineFile> {
  readonly pollMs: number;
  readonly passFiltered?: boolean;
  readonly schedule?: readonly Schedule[];
}

export class Project {
  readonly scene: Scene;
  readonly settings: ProjectSettings;
  readonly forge: SimForge;
  readonly client: RepositoryClient;
  readonly triggers = new TriggerClient();
  readonly #checker: RepositoryChecker;
  readonly #notices: Notices;

  constructor(scene: Scene, settings: ProjectSettings) {
    const { cluster } = scene;
    this.scene = scene;
    this.settings = settings;
    this.forge = new SimForge(cluster, { ...UNFILTERED, ...settings });
    this.#checker = new RepositoryChecker(cluster.report.bind(cluster), cluster.ledger, this.forge);
    this.#notices = new Notices(cluster);
    this.client = new RepositoryClient(cluster, this.#checker.approved);
    cluster.checkers.watch(this.#checker);
    cluster.checkers.watch(this.#notices);
  }

  get #state(): CellState {
    return this.scene.replica(this.scene.newLeader()).state;
  }

  /** Registers the repository, which is still empty, and a receiver. */
  follow(): void {
    const { scene } = this;
    const { pollMs, passFiltered, schedule = [] } = this.settings;
    scene.cluster.line('forge', `the settings are ${JSON.stringify(this.settings)}`);
    scene.until('the latest protocol level', () => this.#state.level === LEVEL, 60_000, 10);
    const { leader } = scene;
    for (const [at, name] of ['TOKEN', 'DEPLOY'].entries())
      send(scene, leader, setSecret(leader, name, at));
    send(scene, leader, addReceiver(leader, 'ops', ['failure', 'approval']));
    const repository = { ...repositorySettings(pollMs), ...(passFiltered && { passFiltered }) };
    this.triggers.put(leader, TRIGGER, { repository, schedule }, standInRun(TRIGGER));
    scene.run(3000);
  }

  /** Adds commits to a branch in one push, which is not delivered. */
  commit(ref: string, ...commits: readonly Partial<Commit>[]): Push {
    const { forge } = this;
    const parent = forge.headOf(ref) || forge.headOf(MAIN);
    return forge.push({ ref, commit: forge.graph.extend(parent, commits) });
  }

  deliver(push: Push): Push {
    this.client.deliver(this.scene.leader, push);
    return push;
  }

  /** Returns the runs of the repository that a node knows. */
  runs({ replica }: SimNode = this.scene.newLeader()): RunRecord[] {
    return [...(replica?.state.runs.values() ?? [])].filter(({ spec }) => spec.occasion?.build);
  }

  /** Submits an unrelated run with the pipeline's concurrency group, if it has one. */
  contend(node: SimNode): void {
    const { concurrency } = this.forge.file;
    if (concurrency === undefined) return;
    const spec = { name: 'other', params: {}, env: {}, bundles: {}, modules: chain(500) };
    this.scene.submitRun({ ...spec, concurrency }, { node });
  }

  /** Waits until the latest pushes are handled, and checks what became of all of them. */
  settle(): void {
    this.scene.run(this.settings.pollMs + REPORT_MS);
    this.#awaitIdle(1);
    this.#demandCoverage();
    this.#checker.demandCurrentBases(this.settings.pollMs > 0);
    this.#checker.demandBuilds(this.#state, this.settings.pollMs > 0);
  }

  /** Waits until the leader has corrected what late requests did to statuses, and checks them. */
  demandStatuses(): void {
    this.#awaitIdle(2);
    this.#checker.demandStatuses(this.#state);
  }

  /** Lets the token expire before `push`, checks that somebody is notified, and renews it. */
  withExpiredToken(push: () => void): void {
    this.forge.isTokenExpired = true;
    push();
    this.scene.run(LONG_OUTAGE_MS);
    this.#demandCoverage();
    this.forge.isTokenExpired = false;
  }

  #demandCoverage(): void {
    const { cluster } = this.scene;
    const { graph, file, pushes, isTokenExpired } = this.forge;
    const runs = this.runs();
    const problems = cluster.receivers.arrivals.map(({ notification }) => notification.problem);
    checkChanges(cluster.report.bind(cluster), {
      graph,
      file,
      pushes,
      isPolled: this.settings.pollMs > 0,
      verdicts: verdictsOf(runs, this.client.cancelled),
      notices: this.#notices.all(runs),
      isOutageNotified: isTokenExpired && problems.includes('poll-failed'),
      // No status can be corrected without a token.
      isGreen: (revision) => !isTokenExpired && this.#isGreen(revision),
    });
  }

  #isGreen({ ref, commit, pullRequest }: Revision): boolean {
    const shown = this.forge.statuses.get(`${commit} ${pullRequest ? 'pull-request' : 'push'}`);
    return shown?.state === 'succeeded' && shown.revision.ref === ref;
  }

  /** @param rounds How often each status must have been sent or checked. */
  #awaitIdle(rounds: number): void {
    const { scene } = this;
    for (let waitedMs = 0; ; waitedMs += IDLE_CHECK_MS) {
      const work = this.#workLeft(rounds);
      if (work === '') return;
      scene.demand('L40', waitedMs < IDLE_WITHIN_MS, `the cluster still has ${work}`);
      // A merge pauses some runs for a user to decide.
      for (const run of this.runs())
        if (run.paused !== null && !isRunFinal(run.phase)) this.client.cancel(scene.leader, run);
      this.triggers.clearSchedules(scene.leader);
      scene.run(IDLE_CHECK_MS);
    }
  }

  #workLeft(rounds: number): string {
    const state = this.#state;
    if (this.scene.cluster.up().some(({ runtime }) => runtime?.cell !== state.cellId))
      return 'several cells';
    for (const run of state.runs.values())
      if (!isRunFinal(run.phase) && !isApprovalRun(run)) return `the ${run.phase} run ${run.runId}`;
    for (const key of state.tables.repositories.rows.keys())
      if (copiesAt(state, 'repositories', key)[0]!.queue.length > 0) return 'queued commits';
    for (const key of state.tables.commitStatuses.rows.keys())
      if (copiesAt(state, 'commitStatuses', key)[0]!.rounds < rounds)
        return 'statuses to send or check';
    return state.tables.outbox.rows.size > 0 ? 'notifications to send' : '';
  }
}

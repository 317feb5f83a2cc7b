/** Deploys tasks, fills their backlogs, and counts how often each job has run. */
import { ownTools } from '../../../src/core/cell/spec/builtin-tools.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';
import type { JobSettings } from '../../../src/records/automation/job-settings.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import type { SimNode } from '../../sim-node.ts';
import { REFUSED_UNTIL_VARIABLE } from '../../workload/behaviour.ts';
import { JobClient, taskRun, type JobRequest } from '../../workload/job-client.ts';
import type { Scene } from '../scene.ts';

/** All but two jobs of a task are stored, and snapshots are frequent. */
export const SMALL_WINDOWS = {
  capabilities: { tools: ownTools },
  storage: {
    jobWindows: { freeRuns: 0, min: 2, total: 2, crowdedRuns: 9000 },
    snapshotEntries: 20,
    snapshotLogBytesMax: 0,
    tailEntriesMax: 10,
  },
};

/** Besides, postponed jobs return to the backlog at once. */
export const CROWDED_WINDOWS = {
  ...SMALL_WINDOWS,
  storage: {
    ...SMALL_WINDOWS.storage,
    jobWindows: { ...SMALL_WINDOWS.storage.jobWindows, crowdedRuns: 1 },
  },
};

export interface StartedJob {
  readonly request: JobRequest;
  readonly runId: RunId;
}

export class Tasks {
  readonly client: JobClient;
  readonly #scene: Scene;
  readonly #executions = new Map<unknown, ExecutionRecord[]>();

  /** Deploys effectful tasks with these names, and pauses them. */
  constructor(scene: Scene, ...names: readonly string[]) {
    this.#scene = scene;
    this.client = new JobClient(scene.cluster);
    scene.cluster.ledger.watchers.push({
      opened: (record, { params: { input } }) =>
        this.#executions.set(input, [...(this.#executions.get(input) ?? []), record]),
      closed: () => undefined,
    });
    const leader = scene.newLeader();
    for (const name of names)
      this.client.deploy(
        leader,
        taskRun(name, { kind: 'ok', durationMs: 200 }, { effectful: true }),
      );
    scene.run(1000);
    this.setPaused(leader, true, ...names);
  }

  /** Deploys a version of a task whose jobs throw `RetryLater` until this much time has passed. */
  refuseFor(node: SimNode, name: string, ms: number): void {
    const env = { [REFUSED_UNTIL_VARIABLE]: String(this.#scene.cluster.kernel.now + ms) };
    const run = taskRun(name, { kind: 'ok', durationMs: 200 }, { effectful: true, env });
    this.client.deploy(node, run);
    this.#scene.run(1000);
  }

  /** Waits until a node has this many postponed jobs as records. */
  demandPostponed(node: SimNode, count: number): void {
    const isStored = (): boolean => {
      const lanes = this.#scene.replica(node).state.backlog.postponedLanes();
      return lanes.reduce((sum, { jobs }) => sum + jobs.size, 0) === count;
    };
    this.#scene.demandWithin('L2', 20_000, isStored, `${count} jobs have not been demoted`);
  }

  /** Demands that each job has been postponed once, and has then run in its first attempt. */
  demandPostponedOnce(jobs: readonly StartedJob[]): void {
    this.demandRuns(jobs, 1);
    for (const { request, runId } of jobs) {
      const attempts = this.#executions.get(request.settings.input)!.map(({ attempt }) => attempt);
      const message = `job ${runId} has had executions in the attempts ${attempts.join()}`;
      this.#scene.demand('S261', attempts.join() === '1,1', message);
    }
  }

  setPaused(node: SimNode, on: boolean, ...names: readonly string[]): void {
    for (const name of names) this.client.setPaused(node, name, on);
    this.#scene.run(100);
  }

  cancelWaiting(node: SimNode, name: string): void {
    this.client.cancelWaiting(node, name);
    this.#scene.run(100);
  }

  start(node: SimNode, name: string, count: number, options?: JobSettings): StartedJob[] {
    return Array.from({ length: count }, () =>
      this.send(node, this.client.newJob(node, name, options)!),
    );
  }

  send(node: SimNode, request: JobRequest): StartedJob {
    let runId: RunId | undefined;
    this.client.start(node, request, (reply) => {
      if (reply?.type === 'run') runId = reply.runId;
    });
    this.#scene.until('the job is accepted', () => runId !== undefined, 30_000);
    return { request, runId: runId! };
  }

  newJobs(node: SimNode, name: string, count: number): JobRequest[] {
    return Array.from({ length: count }, () => this.client.newJob(node, name)!);
  }

  /** Sends the jobs of one task in batches. */
  sendAll(node: SimNode, requests: readonly JobRequest[]): StartedJob[] {
    const ids = new Map<JobRequest, RunId>();
    this.client.startAll(node, requests, (request, reply) => {
      if (reply?.type === 'run') ids.set(request, reply.runId);
    });
    this.#scene.until('the jobs are accepted', () => ids.size === requests.length, 30_000);
    const areDistinct = new Set(ids.values()).size === ids.size;
    this.#scene.demand('S260', areDistinct, 'two jobs of a batch have the same ID');
    return requests.map((request) => ({ request, runId: ids.get(request)! }));
  }

  demandSameIdsTogether(node: SimNode, jobs: readonly StartedJob[]): void {
    const requests = jobs.map(({ request }) => request);
    for (const [at, { runId }] of this.sendAll(node, requests).entries()) {
      const first = jobs[at]!.runId;
      this.#scene.demand('S261', runId === first, `job ${first} was accepted again as ${runId}`);
    }
  }

  demandStored(node: SimNode, countMin: number): void {
    const { size } = this.#scene.replica(node).state.backlog;
    this.#scene.demand('script', size >= countMin, `${node.name} has only ${size} stored jobs`);
  }

  /** Waits until all jobs have ended, and makes the final checks. */
  demandDrained(): void {
    const scene = this.#scene;
    const { cluster } = scene;
    const isDrained = (): boolean =>
      cluster.nodes.every(({ replica }) => {
        const { runs, finished, backlog, appliedIndex } = replica?.state ?? {};
        const isCurrent = appliedIndex === cluster.leader()?.replica?.appliedIndex;
        return backlog?.size === 0 && runs?.size === finished?.size && isCurrent;
      });
    scene.demandWithin('L2', 120_000, isDrained, 'some jobs have not ended');
    cluster.checkers.states.compareAll(cluster.nodes);
    cluster.checkers.jobs.finish(scene.replica(scene.leader).state);
  }

  /** Demands that each job has run to its end this many times. */
  demandRuns(jobs: readonly StartedJob[], expected: number): void {
    for (const { request, runId } of jobs) {
      const { length } = this.#executions.get(request.settings.input)?.filter(({ ok }) => ok) ?? [];
      const message = `job ${runId} has run ${length} times instead of ${expected}`;
      this.#scene.demand(length < expected ? 'S260' : 'S261', length === expected, message);
    }
  }

  /** Demands that sending each job again gives its ID. */
  demandSameIds(node: SimNode, jobs: readonly StartedJob[]): void {
    for (const { request, runId } of jobs) {
      const again = this.send(node, request).runId;
      this.#scene.demand('S261', again === runId, `job ${runId} was accepted again as ${again}`);
    }
  }
}

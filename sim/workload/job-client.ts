/** A client of deployed tasks. It tells `JobChecker` what it sends and what it is told. */
import { findRunOrJob } from '../../src/core/cell/job-views/view.ts';
import { occasionKey } from '../../src/core/cell/spec/occasion-key.ts';
import { encodeStoredRun } from '../../src/core/cell/occasions/stored-run.ts';
import { TASK_EXPORT } from '../../src/core/cell/spec/task-modules.ts';
import type { ModuleSpec, Reply, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { CellState } from '../../src/core/cell/state/state.ts';
import { encodeValue } from '../../src/core/cell/tables/values.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { SkeinError } from '../../src/errors.ts';
import type { ClientRequest } from '../../src/protocol/messages.ts';
import type { JobSettings } from '../../src/records/automation/job-settings.ts';
import { inputOf, type SentJob } from '../checkers/automation/jobs.ts';
import type { Cluster } from '../cluster.ts';
import { modulesOf } from './modules.ts';
import type { SimNode } from '../sim-node.ts';
import { commandOf, type Behaviour } from './behaviour.ts';
import { bundledRun, uploadRunFiles } from './bundles.ts';
import { batchesOf } from '../../src/runtime/client/job-batches.ts';
import { encodedSpec } from '../../src/protocol/spec-codec.ts';

export interface JobRequest extends SentJob {
  /** The ID of the trigger, and its version when the job was made. */
  readonly row: string;
  readonly version: string;
  readonly occasion: string;
  /** Set for a job that brings the run of its task, and has no trigger. */
  readonly submitted?: RunSpec;
}

/** Is called with the reply, or with the error that the node reports. */
type Answered = (reply?: Reply, error?: SkeinError) => void;

export function taskRun(
  name: string,
  behaviour: Behaviour,
  fields: Partial<ModuleSpec> = {},
): RunSpec {
  const { bundles } = bundledRun(name, []);
  const [bundle] = Object.keys(bundles) as [string];
  const sourceName = commandOf(behaviour);
  const action = { type: 'bundle', bundle, export: TASK_EXPORT, sourceName } as const;
  const modules = modulesOf(1, behaviour, { name, action, ...fields });
  return { name, params: {}, env: {}, bundles, modules };
}

export class JobClient {
  readonly #cluster: Cluster;
  #serial = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  deploy(node: SimNode, run: RunSpec, flag?: '--waiting'): void {
    if (!uploadRunFiles(node, run)) return;
    const value = encodeValue('triggers', {
      on: { schedule: [], overlap: 'default', catchUpMs: 0 },
      spec: encodeStoredRun(run),
      by: '',
      ...(flag && { waiting: { edit: 0 } }),
    });
    const write = this.#newWrite();
    send(node, { type: 'trigger', action: 'put', name: run.name, row: '', value, write });
  }

  remove(node: SimNode, name: string): void {
    const row = stateAt(node)?.tables.triggers.rows.get(name)?.[0]?.id;
    const write = this.#newWrite();
    if (row) send(node, { type: 'trigger', action: 'remove', name, row, value: '', write });
  }

  /** Returns a request with a new key, or undefined if the node does not know the task. */
  newJob(node: SimNode, task: string, options: JobSettings = {}): JobRequest | undefined {
    const row = stateAt(node)?.tables.triggers.rows.get(task)?.[0];
    if (row === undefined) return undefined;
    const occasion = String(++this.#serial);
    const settings = { ...options, input: occasion };
    const requestKey = occasionKey(row.id, 'manual', occasion);
    return { task, requestKey, settings, row: row.id, version: row.versions[0].id, occasion };
  }

  /** Returns jobs as `skein.run` makes them. Only `startAll` sends these. */
  newSubmissions(task: string, count: number): JobRequest[] {
    const submitted = taskRun(task, { kind: 'ok', durationMs: 200 });
    return Array.from({ length: count }, () => {
      const input = String(++this.#serial);
      const names = { task, requestKey: `job-${input}`, row: '', version: '', occasion: input };
      return { ...names, settings: { input }, submitted };
    });
  }

  /** Sends jobs of one task as a node sends those of one request. */
  startAll(
    node: SimNode,
    all: readonly JobRequest[],
    done: (job: JobRequest, ...answer: Parameters<Answered>) => void = () => {},
  ): void {
    const { jobs } = this.#cluster.checkers;
    const alone = (job: JobRequest): void =>
      this.start(node, job, (reply, error) => done(job, reply, error));
    const sizeMax = node.incarnation?.runtime.batchSize() ?? 1;
    const sent = all.map((one) => ({ occasion: one.occasion, job: one.settings, request: one }));
    for (const batch of batchesOf(sent, sizeMax)) {
      const requests = batch.map(({ request }) => request);
      for (const job of requests) jobs.sent(job);
      sendBatch(node, requests, (answer, error) => {
        if (error?.code === 'VERSION_MISMATCH') return requests.forEach(alone);
        for (const [position, job] of requests.entries()) {
          const reply = answer?.type === 'jobs' ? answer.replies[position] : undefined;
          if (reply?.type === 'run') jobs.answered(job, reply.runId);
          done(job, reply, error);
        }
      });
    }
  }

  start(node: SimNode, job: JobRequest, done: Answered = () => {}): void {
    const { jobs } = this.#cluster.checkers;
    const { occasion, settings } = job;
    const fire = {
      ...deploymentOf(node, job),
      kind: 'manual',
      occasion,
      spec: '',
      job: settings,
    } as const;
    jobs.sent(job);
    send(node, { type: 'fire', ...fire }, (reply, error) => {
      if (reply?.type === 'run') jobs.answered(job, reply.runId);
      done(reply, error);
    });
  }

  cancel(node: SimNode, runId: RunId): void {
    const state = stateAt(node);
    const run = state && findRunOrJob(state, runId);
    if (run === undefined || inputOf(run.spec.params) === '') return;
    this.#cluster.checkers.jobs.cancelAsked(inputOf(run.spec.params));
    send(node, { type: 'cancel', run: run.number, reason: 'the job is not needed' });
  }

  pauseJob(node: SimNode, runId: RunId, on = true): void {
    const state = stateAt(node);
    const run = state && findRunOrJob(state, runId)?.number;
    if (run) send(node, { type: 'pauseRun', run, on, reason: '', write: this.#newWrite() });
  }

  cancelWaiting(node: SimNode, task: string): void {
    const state = stateAt(node);
    if (state === undefined) return;
    const { now: acceptedBy, cellId: cell } = state;
    const reason = 'no waiting job is needed';
    const answered = this.#cluster.checkers.jobs.cancelOfTaskAsked({ task, reason, cell });
    send(node, { type: 'cancelJobs', task, acceptedBy, reason, write: this.#newWrite() }, answered);
  }

  setPaused(node: SimNode, task: string, on: boolean): void {
    send(node, { type: 'pauseTask', task, on, reason: '', write: this.#newWrite() });
  }

  #newWrite(): string {
    return `jobs:${++this.#serial}`;
  }
}

function sendBatch(node: SimNode, requests: readonly JobRequest[], done: Answered): void {
  const { submitted } = requests[0]!;
  if (submitted === undefined) {
    const jobs = requests.map(({ occasion, settings }) => ({ occasion, job: settings }));
    return send(node, { type: 'fireJobs', ...deploymentOf(node, requests[0]!), jobs }, done);
  }
  const jobs = requests.map(({ requestKey, settings }) => ({ requestKey, job: settings }));
  const { incarnation } = node;
  if (!uploadRunFiles(node, submitted)) return;
  incarnation?.process.run(() =>
    incarnation.runtime.submitJobs(
      { type: 'submitJobs', jobs },
      encodedSpec(submitted),
      (error, reply) => done(reply, error),
    ),
  );
}

/** Names the trigger of a job, at the version that the node knows. */
function deploymentOf(
  node: SimNode,
  { task: name, row, version }: JobRequest,
): { readonly name: string; readonly row: string; readonly version: string } {
  const known = stateAt(node)
    ?.tables.triggers.rows.get(name)
    ?.find(({ id }) => id === row);
  return { name, row, version: known?.versions[0].id ?? version };
}

/** Returns the state of the cell that a node works for, if it has that log. */
function stateAt({ runtime, replica }: SimNode): CellState | undefined {
  return replica?.cell === runtime?.cell ? replica?.state : undefined;
}

function send({ incarnation }: SimNode, request: ClientRequest, done: Answered = () => {}): void {
  incarnation?.process.run(() =>
    incarnation.runtime.request(request, (error, reply) => done(reply, error)),
  );
}

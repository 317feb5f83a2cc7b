/**
 * The requests of one simulated HTTP worker. Each goes through the runtime API of the given node, as
 * the HTTP routes do, and the checker sees it and its reply.
 */
import type { SkeinError } from '../../src/errors.ts';
import type {
  Claim,
  Done,
  HttpWorkersApi,
  Poll,
  PollRequest,
  ProgressReply,
  ResultReply,
  WorkerRegistration,
} from '../../src/features/http-workers/runtime/api.ts';
import type { SentResult } from '../checkers/scheduling/http-workers.ts';
import type { Cluster } from '../cluster.ts';
import type { SimNode } from '../sim-node.ts';
import { awkwardOutputs } from '../awkward/runs.ts';
import { listOutput, sumOf } from '../workload/behaviour.ts';
import { storeOutputFiles, type BlobAdded } from '../workload/files.ts';

/** No method calls back if the node is down, or dies before it replies. */
export class WorkerClient {
  readonly registration: WorkerRegistration;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster, registration: WorkerRegistration) {
    this.#cluster = cluster;
    this.registration = registration;
    cluster.checkers.httpWorkers.declare(registration);
  }

  get id(): string {
    return this.registration.id;
  }

  register(node: SimNode, done: Done<unknown>): void {
    this.#call(node, (api) => api.register(this.registration, done));
  }

  remove(node: SimNode, done: Done): void {
    this.#call(node, (api) => api.remove(this.id, done));
  }

  heartbeat(node: SimNode, done: Done<unknown>): void {
    this.#call(node, (api) => api.heartbeat(this.id, done));
  }

  poll(node: SimNode, request: Omit<PollRequest, 'worker'>, done: Done<Claim | null>): Poll {
    const { incarnation } = node;
    let poll: Poll | undefined;
    this.#call(node, (api) => {
      poll = api.poll({ worker: this.id, ...request }, (error, claim) => {
        if (claim != null) this.#cluster.checkers.httpWorkers.received(this.id, request.key, claim);
        done(error, claim);
      });
    });
    return { abandon: () => incarnation?.process.run(() => poll?.abandon()) };
  }

  progress(node: SimNode, claim: Claim, done: Done<ProgressReply>): void {
    this.#call(node, (api) => api.progress(claim.id, { fraction: 0.5 }, done));
  }

  /** Ends the work on a claim. The result may then be sent any number of times. */
  finish(claim: Claim, ok: boolean): SentResult {
    return this.#cluster.checkers.httpWorkers.finished(claim, ok);
  }

  /** Sends a result. A worker without fences first looks up its claim, like the job queue API. */
  send(node: SimNode, result: SentResult, done: Done<ResultReply>): void {
    const { httpWorkers: checker } = this.#cluster.checkers;
    const { id, runId: run, module } = result.claim;
    const observe = checker.sending(result, () => node.runtime?.cell ?? '');
    const answered = (error: SkeinError | undefined, reply?: ResultReply): void => {
      observe(error?.code ?? reply!.recorded);
      done(error, reply);
    };
    this.#call(node, (api) => {
      if (this.registration.sendsNoFence !== true) return report(node, api, id, result, answered);
      api.findClaim({ worker: this.id, run, module }, (error, found) =>
        found === undefined ? done(error) : report(node, api, found, result, answered),
      );
    });
  }

  #call({ incarnation }: SimNode, request: (api: HttpWorkersApi) => void): void {
    incarnation?.process.run(() => request(incarnation.runtime.httpWorkers));
  }
}

/** Uploads the outputs to the node and reports the result. A node with a full disk never replies. */
function report(
  { blobs, incarnation }: SimNode,
  api: HttpWorkersApi,
  id: string,
  { claim: { execution }, ok, ticket }: SentResult,
  done: Done<ResultReply>,
): void {
  const log = [ticket];
  if (!ok) return api.fail(id, { message: 'failed', exitCode: 1, log }, done);
  const { process, runtime } = incarnation!;
  const sum = sumOf(execution);
  const added: BlobAdded = (cid, size) => runtime.blobs.added(cid, size);
  const files = storeOutputFiles(blobs, execution.spec, sum, process.wall(), added, true);
  const values = { ...awkwardOutputs(execution.spec), sum, ...listOutput(execution.spec.env, sum) };
  if (files !== undefined) api.complete(id, { values, files, log }, done);
}

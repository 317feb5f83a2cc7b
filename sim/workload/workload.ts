/**
 * Simulated clients. They submit random pipelines to random nodes, retry elsewhere with the same
 * request key (after a timeout or at random), and cancel and read their runs. Their history is
 * checked at the end (S23).
 */
import type { CellState } from '../../src/core/cell/state/state.ts';
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import { isSkeinError, type SkeinError } from '../../src/errors.ts';
import { answerQuery } from '../../src/runtime/client/queries.ts';
import { withAffinities } from './affinity.ts';
import { uploadRunFiles, reuploadBundles } from './bundles.ts';
import { withCheckpoints } from './checkpoints.ts';
import { withAwkwardData } from '../awkward/runs.ts';
import { ValueChecker } from '../checkers/values.ts';
import type { Cluster } from '../cluster.ts';
import { checkHistory, type HistoryVerdict } from '../history/check-history.ts';
import { Recorder } from '../history/recorder.ts';
import { observeRun, type ObservableRun } from '../history/run-seen.ts';
import { SimClient, type KnownRun, type ReplyCallback } from '../history/sim-client.ts';
import { Fleet, type HttpWorkerMix } from '../http-workers/fleet.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import { drawPipeline, type PipelineMix } from './pipelines.ts';
import { NO_PAUSES, Pausing } from './pausing.ts';
import { withGroup, withPolicies, type PolicyMix } from './policies.ts';
import { Repeating, type RepeatMix } from './repeating.ts';
import { Containers, type ContainerMix } from './containers.ts';
import { withGpus, type GpuMix } from './gpus.ts';
import { Secrets, type SecretMix } from './secrets.ts';
import { withSteps } from './steps.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import { Answering } from './waits.ts';
import { withEveryNode } from './every-node.ts';
import { withFailedValues } from './failed-values.ts';
import { reuploadLostFiles, uploadFileList, withFileList } from './file-lists.ts';
import { withBatch, type BatchMix } from './batches.ts';
import { withRows } from './rows.ts';
import { StoredJobs, type StoredJobMix } from './stored-jobs.ts';

export interface WorkloadMix {
  /** Mean interval in ms between two new runs, across all clients. */
  readonly submitEveryMs: number;
  readonly cancelRate: number;
  /** A client tries another node after waiting this long for a reply. */
  readonly answerTimeoutMs: number;
  /** Maximum total number of runs. */
  readonly runsMax: number;
  readonly pipelines: PipelineMix;
  /**
   * Client activity besides submitting and cancelling.
   * @default none
   */
  readonly curiosity?: ClientActivityMix;
  /**
   * Scheduling policies and pauses.
   * @default none
   */
  readonly policies?: PolicyMix;
  /** Probability that a module has checkpoints. @default 0 */
  readonly checkpointRate?: number;
  /**
   * Repeated submits and reruns.
   * @default none
   */
  readonly repeats?: RepeatMix;
  /** Secrets and key rotations. @default none */
  readonly secrets?: SecretMix;
  /** Modules in containers, and tags that move. @default none */
  readonly containers?: ContainerMix;
  /** Modules that request GPUs. @default none */
  readonly gpus?: GpuMix;
  /** HTTP workers, and modules for them. @default none */
  readonly httpWorkers?: HttpWorkerMix;
  /** Long lists of short items. @default none */
  readonly batches?: BatchMix;
  /** Modules with `foreach: nodes`, and deadlines. @default false */
  readonly everyNode?: boolean;
  /** Stages over a table, with independent rows. @default false */
  readonly rows?: boolean;
  /** Jobs of deployed tasks. @default none */
  readonly storedJobs?: StoredJobMix;
  /** Long lists of submitted files. @default false */
  readonly fileLists?: boolean;
  /** Probability that a run has awkward data. @default 0 */
  readonly awkwardRate?: number;
  /** How clients behave during long partitions. @default they pick any node, and never hang up */
  readonly partitioned?: PartitionedClientMix;
}

export interface PartitionedClientMix {
  /**
   * Probability that a submit goes first to a member that has long been without a leader, if there
   * is one. Such a member founds a cell only for a client.
   */
  readonly minorityRate: number;
  /** Probability that a client closes its connection after `answerTimeoutMs`. */
  readonly hangUpRate: number;
}

export interface ClientActivityMix {
  /** Mean interval in ms between two reads, across all clients. */
  readonly readEveryMs: number;
  /**
   * Fraction of reads that are linearizable and go to any node. The rest are local reads on the
   * client's own node.
   */
  readonly strongRate: number;
  /** Probability that a request is sent to two nodes at once. */
  readonly twiceRate: number;
  /** Probability that an answered request is sent again later. */
  readonly againRate: number;
  /** Probability that a client waits for the end of its run. */
  readonly resultRate: number;
}

export const CLIENT_ACTIVITY: ClientActivityMix = {
  readEveryMs: 250,
  strongRate: 0.4,
  twiceRate: 0.1,
  againRate: 0.1,
  resultRate: 0.2,
};

const CLIENTS = 6;
/** Maximum number of unanswered submits. No new run is submitted at this limit. */
const OPEN_MAX = 50;
/** Maximum number of attempts for one cancel. */
const CANCELS_MAX = 5;
/**
 * The run to read is picked from this many most recent runs, so that each run is read often while
 * it changes.
 */
const READ_AMONG = 4;
/** Mean delay before an answered request is repeated or its run is cancelled. */
const SECOND_THOUGHT_MS = 1000;
const RETRY_MS = 200;

interface Request {
  readonly client: SimClient;
  readonly key: string;
  readonly spec: RunSpec;
  attempt: number;
  /**
   * The nodes tried in the current round. Without this, an unlucky client could keep trying one
   * dead node for minutes.
   */
  readonly asked: Set<SimNode>;
  answered: boolean;
}

export class Workload {
  readonly #cluster: Cluster;
  readonly #mix: WorkloadMix;
  readonly #random: Prng;
  readonly #curious: Prng;
  readonly #recorder: Recorder;
  readonly #clients: readonly SimClient[];
  readonly #prober: SimClient;
  readonly #open = new Set<Request>();
  readonly #known: KnownRun[] = [];
  readonly #policies: Prng;
  readonly #groups: Prng;
  readonly #checkpoints: Prng;
  readonly #steps: Prng;
  readonly #batches: Prng;
  readonly #everyNode: Prng;
  readonly #fileLists: Prng;
  readonly #rows: Prng;
  readonly #affinities: Prng;
  readonly #failedValues: Prng;
  readonly #awkward: Prng;
  readonly #values: ValueChecker;
  readonly #answering: Answering;
  readonly #containers: Containers | undefined;
  readonly #gpus: Prng;
  readonly #partitioned: Prng;
  readonly #fleet: Fleet | undefined;
  readonly #secrets: Secrets | undefined;
  readonly #jobs: StoredJobs | undefined;
  readonly #pausing: Pausing | undefined;
  readonly #repeating: Repeating | undefined;
  /**
   * The runs whose end clients are waiting for, each with the node and boot number of the process
   * that serves the client.
   */
  readonly #waits = new Set<{
    readonly node: SimNode;
    readonly boot: number;
    readonly runId: RunId;
  }>();
  /** Runs that a client has tried to cancel. */
  readonly unwanted = new Set<RunId>();
  /** Changes each new run. */
  adapt: (spec: RunSpec) => RunSpec = (spec) => spec;
  #stopped = false;
  submitted = 0;
  answered = 0;
  retries = 0;
  cancels = 0;
  /** Number of submits whose client hung up before the reply. */
  hangUps = 0;
  /** Number of permanent rejections, by error code. */
  readonly refused = new Map<string, number>();

  constructor(cluster: Cluster, mix: WorkloadMix, random: Prng) {
    this.#cluster = cluster;
    this.#mix = mix;
    this.#random = random;
    this.#curious = random.fork('curious');
    this.#policies = random.fork('policies');
    this.#groups = random.fork('groups');
    this.#checkpoints = random.fork('checkpoints');
    this.#batches = random.fork('batches');
    this.#everyNode = random.fork('every-node');
    this.#fileLists = random.fork('file-lists');
    this.#rows = random.fork('rows');
    this.#steps = random.fork('steps');
    this.#affinities = random.fork('affinities');
    this.#failedValues = random.fork('failed-values');
    this.#awkward = random.fork('awkward');
    this.#values = new ValueChecker((...violation) => cluster.report(...violation));
    cluster.checkers.watch(this.#values);
    cluster.ledger.watchers.push(this.#values);
    this.#answering = new Answering(cluster, random.fork('waits'));
    this.#containers =
      mix.containers && new Containers(cluster, mix.containers, random.fork('containers'));
    this.#gpus = random.fork('gpus');
    this.#partitioned = random.fork('partitioned');
    this.#fleet = mix.httpWorkers && new Fleet(cluster, mix.httpWorkers, random.fork('fleet'));
    this.#secrets = mix.secrets && new Secrets(cluster, mix.secrets, random.fork('secrets'));
    this.#jobs = mix.storedJobs && new StoredJobs(cluster, mix.storedJobs, random.fork('jobs'));
    this.#pausing =
      (mix.policies ?? mix.repeats ?? mix.partitioned) === undefined
        ? undefined
        : new Pausing(cluster, mix.policies ?? NO_PAUSES, random.fork('pausing'), this.#known);
    this.#repeating =
      mix.repeats === undefined
        ? undefined
        : new Repeating(cluster, mix.repeats, random.fork('repeating'), this.unwanted);
    this.#recorder = new Recorder({
      now: () => cluster.kernel.now,
      onEvent: (event) => cluster.onClient?.(event),
    });
    this.#clients = Array.from(
      { length: CLIENTS },
      (_, index) => new SimClient(this.#recorder, `c${index + 1}`),
    );
    this.#prober = new SimClient(this.#recorder, 'prober');
  }

  get open(): number {
    return this.#open.size + (this.#jobs?.open ?? 0);
  }

  /** The client history so far. */
  get history(): Recorder['events'] {
    return this.#recorder.events;
  }

  start(): void {
    this.#next();
    this.#secrets?.start();
    this.#containers?.start();
    this.#jobs?.start();
    this.#pausing?.start();
    this.#repeating?.start(this.#clients, this.#known, () => this.#newKey());
    if (this.#mix.curiosity !== undefined) this.#look(this.#mix.curiosity);
  }

  /**
   * Submits one small run to this node only.
   * @returns A function that reports whether it was accepted.
   */
  probe(node: SimNode): () => boolean {
    const { checkers } = this.#cluster;
    const key = this.#newKey();
    const spec = drawPipeline(
      this.#random,
      {
        ...this.#mix.pipelines,
        modulesMax: 1,
        hangRate: 0,
        foreachRate: 0,
        bundleRate: 0,
        durationMeanMs: 20,
      },
      'probe',
    );
    let answered = false;
    this.#prober.submit(node, spec, key, (_error, value) => {
      if (value === undefined) return;
      answered = true;
      checkers.requests.answered(key, value.runId);
      this.#known.push(value);
    });
    return () => answered;
  }

  #newKey(): string {
    return requestKey(WALL_EPOCH_MS + this.#cluster.kernel.now, this.#random);
  }

  /** Stops submitting new runs. Unanswered requests are still retried until they are answered. */
  stop(): void {
    this.#stopped = true;
    this.#secrets?.stop();
    this.#containers?.stop();
    this.#jobs?.stop();
    this.#pausing?.stop();
    this.#repeating?.stop();
    this.#answering.stop();
    this.#fleet?.stop();
  }

  /** Number of acknowledged pauses of runs and of the queue. */
  get pauses(): number {
    return this.#pausing?.pauses ?? 0;
  }

  /** Number of reruns of finished runs. */
  get reruns(): number {
    return this.#repeating?.reruns ?? 0;
  }

  /**
   * Resumes everything that is paused and uploads files that may be lost. Called while waiting
   * for all runs to end.
   */
  resumeAll(state: CellState, nodes: readonly SimNode[]): void {
    this.#pausing?.resumeAll(state, nodes);
    this.#jobs?.resumeAll(state, nodes);
    this.#answering.answerAll(nodes);
    for (const node of nodes) reuploadBundles(node);
    reuploadLostFiles(state, nodes);
  }

  // ── Submits ────────────────────────────────────────────────────────────────────────────────────

  #next(): void {
    this.#after(this.#random.exponential(this.#mix.submitEveryMs), () => {
      if (this.#stopped || this.submitted >= this.#mix.runsMax) return;
      if (this.#open.size < OPEN_MAX) this.#submit();
      this.#next();
    });
  }

  #submit(): void {
    this.submitted += 1;
    const small = drawPipeline(
      this.#random,
      this.#mix.pipelines,
      `pipeline-${this.#random.int(1, 5)}`,
    );
    const { policies, batches, checkpointRate = 0 } = this.#mix;
    const drawn = batches === undefined ? small : withBatch(this.#batches, batches, small);
    const checkpointed =
      checkpointRate === 0 ? drawn : withCheckpoints(this.#checkpoints, checkpointRate, drawn);
    const listed =
      this.#mix.fileLists === true
        ? withFileList(this.#fileLists, this.#cluster.nodes, checkpointed)
        : checkpointed;
    const chosen = withFailedValues(this.#failedValues, listed);
    const kept = this.adapt(withSteps(this.#steps, withAffinities(this.#affinities, chosen)));
    const spec =
      policies === undefined
        ? kept
        : withGroup(this.#groups, policies, withPolicies(this.#policies, policies, kept));
    const { gpus } = this.#mix;
    const placed = gpus !== undefined ? withGpus(this.#gpus, gpus, spec) : spec;
    const named = this.#secrets?.name(placed) ?? placed;
    const enclosed = this.#containers?.enclose(named) ?? named;
    const isAwkward = this.#awkward.chance(this.#mix.awkwardRate ?? 0);
    const filled = isAwkward ? withAwkwardData(this.#awkward, enclosed) : enclosed;
    if (isAwkward) this.#values.expect(filled);
    const whole = this.#repeating?.instead(filled) ?? filled;
    const shared = this.#fleet?.assign(whole) ?? whole;
    const gated = this.#answering.withWaits(shared);
    const staged = this.#mix.rows === true ? withRows(this.#rows, gated) : gated;
    const hasLists = this.#mix.everyNode === true;
    const key = this.#newKey();
    const request: Request = {
      client: this.#curious.pick(this.#clients),
      key,
      spec: hasLists ? withEveryNode(this.#everyNode, staged) : staged,
      attempt: 0,
      asked: new Set(),
      answered: false,
    };
    this.#open.add(request);
    this.#attempt(request);
    if (this.#happens('twiceRate')) this.#ask(request, this.#curious.pick(this.#cluster.nodes));
  }

  #attempt(request: Request): void {
    const attempt = (request.attempt += 1);
    if (attempt > 1) this.retries += 1;
    const again = (delayMs: number): void => {
      this.#after(delayMs, () => {
        if (!request.answered && request.attempt === attempt) this.#attempt(request);
      });
    };
    const asked = this.#ask(request, this.#another(request), () => again(RETRY_MS));
    again(asked ? this.#mix.answerTimeoutMs * this.#random.between(0.8, 1.2) : RETRY_MS);
  }

  /** Picks a random node, without repeating one until all have been tried. */
  #another({ asked, attempt }: Request): SimNode {
    const { nodes } = this.#cluster;
    if (asked.size === nodes.length) asked.clear();
    let node = this.#random.pick(nodes);
    if (attempt === 1 && this.#partitioned.chance(this.#mix.partitioned?.minorityRate ?? 0))
      node = this.#partitioned.shuffle(this.#cluster.up()).find(isCutOff) ?? node;
    while (asked.has(node)) node = nodes[(node.index + 1) % nodes.length]!;
    asked.add(node);
    return node;
  }

  /**
   * Sends a submit.
   * @returns false if the node is down or has no disk space for the run's files.
   */
  #ask(request: Request, node: SimNode, failed: () => void = () => {}): boolean {
    if (!uploadRunFiles(node, request.spec) || !uploadFileList(node, request.spec)) return false;
    let connection: 'open' | 'answered' | 'closed' = 'open';
    const done: ReplyCallback<KnownRun> = (error, value) => {
      connection = 'answered';
      if (value !== undefined) this.#cluster.checkers.requests.answered(request.key, value.runId);
      if (request.answered) return;
      if (value !== undefined) this.#answered(request, value);
      else if (error !== undefined && isFinalRefusal(error)) this.#refused(request, error);
      else failed();
    };
    const isSent = request.client.submit(
      node,
      request.spec,
      request.key,
      done,
      () => connection === 'closed',
    );
    if (
      isSent &&
      !this.#stopped &&
      this.#partitioned.chance(this.#mix.partitioned?.hangUpRate ?? 0)
    )
      this.#after(this.#mix.answerTimeoutMs, () => {
        if (connection !== 'open') return;
        connection = 'closed';
        this.hangUps += 1;
      });
    return isSent;
  }

  #answered(request: Request, known: KnownRun): void {
    this.#close(request);
    this.answered += 1;
    this.#known.push(known);
    if (this.#happens('againRate'))
      this.#after(
        this.#curious.exponential(SECOND_THOUGHT_MS),
        () => void this.#ask(request, this.#curious.pick(this.#cluster.nodes)),
      );
    if (this.#happens('resultRate')) this.#wait(request, known);
    if (!this.#random.chance(this.#mix.cancelRate)) return;
    this.#after(this.#random.exponential(SECOND_THOUGHT_MS), () =>
      this.#cancel(request.client, known, 1),
    );
  }

  #wait({ client, key }: Request, known: KnownRun): void {
    const node = this.#homeOf(client);
    const wait = { node, boot: node.boot, runId: known.runId };
    this.#waits.add(wait);
    // Runs are removed only in the seeds that have such clients.
    const removable = this.#mix.partitioned && key;
    if (!client.result(node, known, () => this.#waits.delete(wait), removable))
      this.#waits.delete(wait);
  }

  /** Returns the runs that clients are still waiting for on a node that has not restarted since. */
  waiting(): string[] {
    return [...this.#waits]
      .filter(({ node, boot }) => node.boot === boot && node.state !== 'down')
      .map(({ node, runId }) => `${runId} at ${node.name}`);
  }

  #refused(request: Request, error: SkeinError): void {
    this.#close(request);
    this.refused.set(error.code, (this.refused.get(error.code) ?? 0) + 1);
  }

  #close(request: Request): void {
    request.answered = true;
    this.#open.delete(request);
  }

  // ── Cancels and reads ──────────────────────────────────────────────────────────────────────────

  /**
   * Retries a cancel until it gets a final reply or runs out of attempts, in which case its outcome
   * is unknown.
   */
  #cancel(client: SimClient, known: KnownRun, attempt: number): void {
    this.cancels += 1;
    this.unwanted.add(known.runId);
    let done = false;
    client.cancel(this.#random.pick(this.#cluster.nodes), known, (error) => {
      done ||= error === undefined || isFinalRefusal(error);
    });
    if (attempt >= CANCELS_MAX) return;
    this.#after(this.#mix.answerTimeoutMs * this.#random.between(0.8, 1.2), () => {
      if (!done && !this.#stopped) this.#cancel(client, known, attempt + 1);
    });
  }

  #look(mix: ClientActivityMix): void {
    this.#after(this.#curious.exponential(mix.readEveryMs), () => {
      if (this.#stopped) return;
      const client = this.#curious.pick(this.#clients);
      const newest = this.#known.slice(-READ_AMONG);
      if (newest.length > 0) {
        const strong = this.#curious.chance(mix.strongRate);
        client.read(
          strong ? this.#curious.pick(this.#cluster.nodes) : this.#homeOf(client),
          this.#curious.pick(newest),
          strong ? 'strong' : 'local',
        );
      }
      this.#look(mix);
    });
  }

  /** Returns the client's preferred node. Two consecutive clients share one. */
  #homeOf(client: SimClient): SimNode {
    const { nodes } = this.#cluster;
    return nodes[Math.floor(this.#clients.indexOf(client) / 2) % nodes.length]!;
  }

  // ── S23 ────────────────────────────────────────────────────────────────────────────────────────

  /** Records a final linearizable read of every acknowledged run, once the cluster is idle. */
  lookAtAll(state: CellState): void {
    for (const { runId } of this.#known) {
      if (!runId.endsWith(`-${state.cellId}`)) continue;
      const pending = this.#recorder.invoke('last look', {
        type: 'read',
        run: runId,
        consistency: 'strong',
        session: 'last look',
      });
      const answer = answerQuery(state, () => ({}), 'run', runId);
      pending.returned(
        isSkeinError(answer)
          ? { type: 'unknownRun' }
          : observeRun(answer as unknown as ObservableRun),
      );
    }
  }

  /** Checks that the client history is linearizable, and reports S23 if it is not. */
  checkHistory(): HistoryVerdict {
    const verdict = checkHistory(this.#recorder.events);
    if (verdict.verdict === 'violation') this.#cluster.report('S23', verdict.problems[0] ?? '');
    return verdict;
  }

  #happens(rate: Exclude<keyof ClientActivityMix, 'readEveryMs'>): boolean {
    const { curiosity } = this.#mix;
    return curiosity !== undefined && this.#curious.chance(curiosity[rate]);
  }

  #after(delayMs: number, callback: () => void): void {
    this.#cluster.kernel.after(delayMs, undefined, callback);
  }
}

function isCutOff({ runtime }: SimNode): boolean {
  return runtime?.isCutOff === true;
}

/** Whether a retry would get the same error. */
function isFinalRefusal(error: SkeinError): boolean {
  return (
    error.code !== 'NO_LEADER' &&
    error.code !== 'NO_QUORUM' &&
    error.code !== 'CELL_CLOSED' &&
    error.code !== 'API_UNREACHABLE' &&
    !error.code.startsWith('BLOB_')
  );
}

/** Returns a UUIDv7, from which the cell derives the request's age. */
function requestKey(wallMs: number, random: Prng): string {
  const digits = (count: number): string =>
    Array.from({ length: count }, () => random.int(0, 15).toString(16)).join('');
  const time = Math.floor(wallMs).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${digits(3)}-8${digits(3)}-${digits(12)}`;
}

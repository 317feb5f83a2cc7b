/**
 * Runs batches with the production reducer, planner and rate meters, but with modelled workers and
 * without consensus. That costs a small fraction of a `BatchCluster`.
 */
import { apply } from '../../src/core/cell/cell.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type {
  ClaimItem,
  Command,
  Reply,
  RunningClaim,
  RunSpec,
} from '../../src/core/cell/spec/types.ts';
import { inputsHashOfModule } from '../../src/core/cell/state/inputs.ts';
import { createCell, withoutParts, type ModuleRecord } from '../../src/core/cell/state/state.ts';
import { assert } from '../../src/core/lib/assert.ts';
import { cellId, nodeId } from '../../src/core/lib/ids.ts';
import { Planner } from '../../src/core/plan/planner.ts';
import { COPY_REPORT_MS } from '../../src/runtime/blobs/limits.ts';
import { copiesWanted } from '../../src/core/cell/state/files/copies.ts';
import { coarse } from '../../src/runtime/leader/plannable.ts';
import type { Timer } from '../../src/ports/clock.ts';
import { Kernel } from '../kernel/kernel.ts';
import { HostLinks } from '../ports/host-links.ts';
import { listOf } from '../workload/files.ts';
import { BATCH_MS_MAX, batchSpec, type BatchResult, type BatchRunner } from './batch-run.ts';
import type { BatchHost, BatchItem } from './cases.ts';
import { ModelHost } from './model-host.ts';

const CLAIMS_MAX = 512;
/** The time from an event to the next plan, which stands for a commit. */
const COMMIT_MS = 5;
/** A leader also plans when keepalives arrive. */
const KEEPALIVE_MS = 1000;
const anyBlob = listOf([]);
const plainNode = {
  memory: 2 ** 34,
  os: '',
  arch: '',
  gpus: [],
  tools: {},
  labels: {},
  functions: [],
};

/** A claim whose process has not ended. */
interface Job {
  readonly module: ModuleRecord;
  readonly host: ModelHost;
  phase: 'queued' | 'fetching' | 'running';
  hasInput: boolean;
  stopFetching?: () => void;
}

export class ModelCluster implements BatchRunner {
  readonly #kernel = new Kernel();
  readonly #state = createCell(withoutParts);
  readonly #hosts: readonly ModelHost[];
  readonly #origin: ModelHost;
  readonly #planner: Planner;
  readonly #jobs = new Map<ModuleRecord, Job>();
  #items: readonly BatchItem[] = [];
  #timeline: BatchResult['timeline'][number][] = [];
  #beganAt = 0;
  #nextPlan: Timer | undefined;
  #index = 0;

  constructor(hosts: readonly BatchHost[]) {
    const links = new HostLinks(this.#kernel);
    this.#hosts = hosts.map(
      (setup, at) => new ModelHost(nodeId(`n${at}`), setup, this.#kernel, links),
    );
    this.#origin = this.#hosts[0]!;
    this.#planner = new Planner(Infinity, {
      originOf: () => this.#origin.id,
      ratesOf: (node) => {
        const { sent, received } = this.#hostOf(node);
        return { send: coarse(sent.bytesPerSecond), receive: coarse(received.bytesPerSecond) };
      },
      readSizes: (_list, _holders, done) =>
        done(Float64Array.from(this.#items, ({ bytes }) => bytes)),
    });
    const now = this.#now;
    this.#enter({
      type: 'genesis',
      cellId: cellId('0'.repeat(32)),
      clusterName: 'model',
      createdAt: now,
      founder: this.#origin.id,
    });
    this.#enter({ type: 'level', now, level: LEVEL });
    for (const { id, setup } of this.#hosts) {
      const capabilities = { ...plainNode, slots: setup.slots };
      this.#enter({
        type: 'sessionOpen',
        now,
        node: id,
        member: '',
        bootId: id,
        name: id,
        capabilities,
        running: [],
      });
    }
  }

  /** The copies that no result waits for are not modelled. */
  run(
    items: readonly BatchItem[],
    options: Pick<RunSpec, 'oneCopy' | 'isReaderLocal'> = {},
  ): BatchResult {
    this.#items = items;
    this.#timeline = [];
    this.#beganAt = this.#kernel.now;
    const spec = { ...batchSpec(anyBlob, items, this.#origin.id), ...options };
    const reply = this.#enter({
      type: 'submit',
      now: this.#now,
      requestKey: `batch-${this.#index}`,
      spec,
    });
    this.#kernel.run(this.#beganAt + BATCH_MS_MAX);
    assert(
      reply.type === 'run' && this.#state.runs.get(reply.run)?.phase === 'succeeded',
      'the batch did not succeed',
    );
    return { ms: this.#kernel.now - this.#beganAt, timeline: this.#timeline };
  }

  get #now(): number {
    return 1 + Math.round(this.#kernel.now);
  }

  #hostOf(node: string): ModelHost {
    return this.#hosts.find(({ id }) => id === node)!;
  }

  #enter(command: Command): Reply {
    const { reply, events } = apply(this.#state, ++this.#index, command);
    if (reply.type === 'error') throw new Error(reply.message);
    this.#planner.onEvents(this.#state, events);
    if (events.some(({ type }) => type === 'runFinal')) this.#kernel.stop();
    this.#planIn(COMMIT_MS);
    return reply;
  }

  #planIn(ms: number): void {
    this.#nextPlan?.cancel();
    this.#nextPlan = this.#kernel.after(ms, undefined, () => this.#plan());
  }

  #plan(): void {
    const now = this.#now;
    const sessions = this.#hosts.map(({ id, setup, received }) => ({
      session: this.#state.sessionOfNode.get(id)!,
      slots: setup.slots,
      load: 0,
      bytesPerSecond: coarse(received.bytesPerSecond),
      canQueue: true,
    }));
    this.#claim(this.#planner.plan(this.#state, now, sessions, CLAIMS_MAX), false);
    const { claims, recalls } = this.#planner.planAhead(this.#state, now, sessions, CLAIMS_MAX);
    this.#claim(claims, true);
    this.#planIn(Math.min(KEEPALIVE_MS, this.#planner.nextWakeAt(now) - now));
    for (const module of recalls) this.#recall(module);
    this.#advance();
  }

  #claim(claims: readonly ClaimItem[], isAhead: boolean): void {
    if (claims.length === 0) return;
    this.#planner.proposed(claims);
    this.#enter({ type: 'claimBatch', now: this.#now, claims, ...(isAhead && { ahead: true }) });
    this.#planner.settled(this.#state, claims);
    for (const claim of claims) {
      const module = this.#state.runs.get(claim.run)!.modules[claim.module]!;
      assert(module.phase === 'claimed', 'a planned claim was refused');
      const host = this.#hostOf(module.nodeId);
      const { bytes } = this.#items[module.item]!;
      const job: Job = {
        module,
        host,
        phase: isAhead ? 'queued' : 'fetching',
        hasInput: host === this.#origin || bytes === 0,
      };
      this.#jobs.set(module, job);
      if (job.hasInput) continue;
      const arrived = (): void => {
        job.hasInput = true;
        this.#advance();
      };
      job.stopFetching = this.#origin.send(host, bytes, arrived, () => job.phase !== 'queued');
    }
  }

  #recall(module: ModuleRecord): void {
    const job = this.#jobs.get(module);
    if (job?.phase !== 'queued') return;
    job.stopFetching?.();
    this.#jobs.delete(module);
    this.#enter({ type: 'release', now: this.#now, reason: 'declined', claims: [claimOf(module)] });
  }

  /** Gives free slots to queued claims, and starts those that have a slot and their input. */
  #advance(): void {
    const jobs = [...this.#jobs.values()];
    const hasFreeSlot = (host: ModelHost): boolean =>
      jobs.filter((job) => job.host === host && job.phase !== 'queued').length < host.setup.slots;
    for (const job of jobs) {
      if (job.phase === 'queued' && hasFreeSlot(job.host)) {
        job.phase = 'fetching';
        this.#enter({
          type: 'start',
          now: this.#now,
          starts: [{ ...claimOf(job.module), agoMs: 0 }],
        });
      }
      if (job.phase === 'fetching' && job.hasInput) this.#start(job);
    }
  }

  #start(job: Job): void {
    const { module, host } = job;
    const { item } = module;
    const durationMs = Math.round(this.#items[item]!.workMs * host.setup.slowness);
    job.phase = 'running';
    this.#timeline.push({
      item,
      host: this.#hosts.indexOf(host),
      startMs: this.#kernel.now - this.#beganAt,
    });
    this.#kernel.after(durationMs, undefined, () => {
      this.#jobs.delete(module);
      this.#reportCopying(host);
      this.#deliver(job, durationMs);
      this.#advance();
    });
  }

  /** Frees the slots of the claims that still wait for their copies after a while. */
  #reportCopying(host: ModelHost): void {
    this.#kernel.after(COPY_REPORT_MS, undefined, () => {
      const session = this.#state.sessionOfNode.get(host.id)!;
      const claims = [...this.#state.sessions.get(session)!.claims.values()];
      const fences = claims.filter((module) => !this.#jobs.has(module)).map(({ fence }) => fence);
      if (fences.length > 0) this.#enter({ type: 'committing', now: this.#now, session, fences });
    });
  }

  /** Makes the second copy of a result, and records the result. */
  #deliver({ module, host }: Job, durationMs: number): void {
    const nearest = this.#hosts
      .slice(1)
      .reduce((a, b) => (b.setup.downMbit > a.setup.downMbit ? b : a));
    const keeper = host === this.#origin ? nearest : this.#origin;
    const size = this.#items[module.item]!.resultBytes;
    const files = {
      result: { kind: 'file', cid: anyBlob.cid, name: 'result', size, count: 1 },
    } as const;
    const result = {
      ...claimOf(module),
      generation: module.generation,
      inputsHash: inputsHashOfModule(this.#state, module),
      outcome: {
        ok: true,
        values: {},
        error: null,
        exitCode: 0,
        tail: '',
        startedAt: 0,
        durationMs,
        files,
      },
      holders: [host.id, keeper.id],
    };
    const isSent =
      host !== this.#origin || copiesWanted(module.run.spec, module.template, host.id) > 1;
    host.send(keeper, isSent ? size : 0, () =>
      this.#enter({ type: 'results', now: this.#now, jitter: 0, items: [result] }),
    );
  }
}

function claimOf({ run, index, fence }: ModuleRecord): RunningClaim {
  return { run: run.number, module: index, fence };
}

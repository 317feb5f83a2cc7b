/**
 * The Prometheus metrics of a node. Counting starts at the first scrape, so an unscraped node pays
 * nothing. Run metrics are recorded only by the leader, so sums over all nodes are correct. Labels
 * never contain IDs, and the number of pipeline names is limited. Each series is exported as zero
 * as early as possible, because Prometheus does not count the first value of a series as an increase.
 */
import { collectDefaultMetrics, Counter, Gauge, Histogram, Registry } from '@prometheus-io/client';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { ClusterStatus, NodeApi, RunEvent } from '../../runtime/api.ts';
import { BoundedNames } from './bounded-names.ts';
import { ReadyTimes } from './ready-times.ts';
import { triggerGauges, type Sample } from './trigger-gauges.ts';
import { activeSamples, taskGauges } from './queue-gauges.ts';

/**
 * The maximum number of distinct pipeline names in labels. The cluster remembers module durations
 * for the same number of pipelines.
 */
const PIPELINES_MAX = 64;
/**
 * Events older than this are not counted, because the event stream replays old events after a gap.
 */
const NEWS_MS = 60_000;
const LEADER_MS = 500;

const results: Readonly<Record<string, string>> = {
  succeeded: 'success',
  cached: 'success',
  failed: 'failure',
  cancelled: 'cancellation',
  skipped: 'skip',
};
const finalResults = ['success', 'failure', 'cancellation'];
/** Histogram buckets from 0.1 seconds to one day. */
const buckets = [0.1, 0.3, 1, 3, 10, 30, 100, 300, 1000, 3600, 10_000, 86_400];

interface MetricsInit {
  readonly api: NodeApi;
  readonly version: string;
  readonly blobs: {
    readonly sentBytes: number;
    list(): readonly { readonly size: number }[];
  };
}

export class NodeMetrics {
  readonly #init: MetricsInit;
  readonly #registry = new Registry();
  readonly #names = new BoundedNames(PIPELINES_MAX, (name) => this.#zeroPipeline(name));
  readonly #waits = new ReadyTimes();
  readonly #gauges = new Map<string, Gauge<string>>();
  readonly #runSeconds: Histogram<string>;
  readonly #runsFinished: Counter<string>;
  readonly #runErrors: Counter<string>;
  readonly #waitSeconds: Histogram<string>;
  readonly #moduleSeconds: Histogram<string>;
  readonly #sentBytes: Counter<string>;
  readonly #name: string;
  readonly #endEvents: () => void;
  #leads = false;
  #leadsSince = -Infinity;
  #sent: number;
  /** Whether the pipelines of recent runs have their series. They take at most half of the names. */
  #knowsPipelines = false;

  constructor(init: MetricsInit) {
    this.#init = init;
    this.#name = init.api.status().node.name;
    this.#sent = init.blobs.sentBytes;
    const registers = [this.#registry];
    collectDefaultMetrics({ register: this.#registry });
    this.#runSeconds = new Histogram({
      name: 'cicd_pipeline_run_duration_seconds',
      help: 'Time from the submission of a run to its end. Recorded by the leader; sum over all nodes',
      labelNames: ['cicd_pipeline_name', 'cicd_pipeline_result'],
      buckets,
      registers,
    });
    this.#runsFinished = new Counter({
      name: 'skein_runs_total',
      help: 'Number of finished runs, by result. Recorded by the leader; sum over all nodes',
      labelNames: ['result'],
      registers,
    });
    this.#runErrors = new Counter({
      name: 'cicd_pipeline_run_errors_total',
      help: 'Number of failed runs. Recorded by the leader; sum over all nodes',
      labelNames: ['cicd_pipeline_name', 'error_type'],
      registers,
    });
    this.#waitSeconds = new Histogram({
      name: 'skein_module_wait_seconds',
      help: 'Time from a module becoming ready to its first attempt. Recorded by the leader; sum over all nodes',
      buckets,
      registers,
    });
    this.#moduleSeconds = new Histogram({
      name: 'skein_module_run_seconds',
      help: 'Duration of module executions on this node',
      labelNames: ['result'],
      buckets,
      registers,
    });
    this.#sentBytes = new Counter({
      name: 'skein_blob_sent_bytes_total',
      help: 'Blob bytes that this node has sent to other nodes',
      registers,
    });
    for (const result of finalResults) {
      this.#runsFinished.inc({ result }, 0);
      this.#moduleSeconds.zero({ result });
    }
    this.#endEvents = init.api.follow('', undefined, (events) => {
      this.#lead();
      for (const event of events) if (event.at > Date.now() - NEWS_MS) this.#count(event);
    });
  }

  close(): void {
    this.#endEvents();
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  async text(): Promise<string> {
    const { api, blobs, version } = this.#init;
    this.#sentBytes.inc(Math.max(0, blobs.sentBytes - this.#sent));
    this.#sent = blobs.sentBytes;
    const status = api.status();
    this.#node(status, version);
    this.#replication(status);
    this.#set('skein_blob_bytes', 'Total size of the blobs on this node', [
      [{}, blobs.list().reduce((sum, { size }) => sum + size, 0)],
    ]);
    await Promise.all([this.#runs(), this.#triggers()]);
    return this.#registry.metrics();
  }

  #node(status: ClusterStatus, version: string): void {
    const { api } = this.#init;
    const { node, leaderId, voters, slots, term, commitIndex, lossesTolerated } = status;
    const nodes = api.nodes();
    const self = nodes.find((one) => one.self);
    const isThere = ({ state }: { state: string }): boolean =>
      state !== 'dead' && state !== 'suspect';
    const busy = nodes.filter((one) => isThere(one) && one.slotsUsed > 0).length;
    const here = nodes.filter(isThere).length;
    this.#set('skein_build_info', 'Version of this node', [[{ version }, 1]]);
    this.#set('skein_leader', 'Whether this node is the leader', [
      [{}, Number(leaderId === node.nodeId)],
    ]);
    this.#set('skein_quorum', 'Whether this node accepts writes: it has a quorum, or is cut off', [
      [{}, Number(status.quorum)],
    ]);
    this.#set(
      'skein_cut_off',
      'Whether this node is on a side of a partition that accepts only new runs',
      [[{}, Number(status.health.code === 'cut-off')]],
    );
    this.#set('skein_roaming', 'Whether this node is roaming', [
      [{}, Number(self?.capabilities.roaming === true)],
    ]);
    this.#set('skein_roaming_nodes', 'Number of online nodes that are roaming', [
      [{}, nodes.filter((one) => isThere(one) && one.capabilities.roaming).length],
    ]);
    this.#set('skein_term', 'Raft term, which rises with each election', [[{}, term]]);
    this.#set('skein_commit_index', 'Index of the last committed Raft log entry', [
      [{}, commitIndex],
    ]);
    this.#set('skein_voters_alive', 'Number of reachable voters', [
      [{}, voters.filter(({ alive }) => alive).length],
    ]);
    this.#set('skein_losses_tolerated', 'Number of voters that can fail without losing quorum', [
      [{}, lossesTolerated],
    ]);
    this.#set('skein_slots', 'CPU slots in the cluster, by state', [
      [{ state: 'used' }, slots.used],
      [{ state: 'free' }, Math.max(0, slots.total - slots.used)],
    ]);
    this.#set(
      'skein_gpu_in_use',
      'Whether a GPU of this node is assigned to a module',
      (self?.capabilities.gpuDevices ?? []).map(({ id, name }, at) => [
        { gpu: id, name },
        Number(self?.gpusUsed?.includes(at) === true),
      ]),
      ['gpu', 'name'],
    );
    const expected = nodes.filter(({ away }) => !away);
    this.#set('cicd_worker_count', 'Nodes in the cluster, by state', [
      [{ cicd_worker_state: 'busy' }, busy],
      [{ cicd_worker_state: 'available' }, here - busy],
      [{ cicd_worker_state: 'offline' }, expected.length - here],
    ]);
    this.#set('skein_nodes', 'Nodes in the cluster that are online or offline', [
      [{ state: 'online' }, here],
      [{ state: 'offline' }, expected.filter(({ asleep }) => !asleep).length - here],
    ]);
    const { severity, offline } = status.health;
    this.#set('skein_healthy', 'Whether `skein status --check` passes on this node', [
      [{}, Number(severity === 'ok')],
    ]);
    this.#set(
      'skein_node_offline',
      'Set to 1 for each node that has joined and is offline',
      offline.map(({ name, nodeId }) => [{ node: name, node_id: nodeId }, 1]),
      ['node', 'node_id'],
    );
    this.#set(
      'skein_state_differs',
      "Set to 1 for each node whose copy of the cluster's state differs from that of other nodes",
      (status.troubles ?? [])
        .filter(({ code }) => code === 'state-differs')
        .map(({ name, nodeId }) => [{ node: name, node_id: nodeId }, 1]),
      ['node', 'node_id'],
    );
    if (self?.memoryUsed !== undefined)
      this.#set('skein_memory_used_bytes', 'Memory in use on the host of this node', [
        [{}, self.memoryUsed],
      ]);
    if (self?.diskFree !== undefined)
      this.#set('skein_disk_free_bytes', 'Free space on the disk that holds the data directory', [
        [{}, self.diskFree],
      ]);
  }

  /**
   * Updates the gauges for files that lack a second copy. They are removed while the counts are
   * unknown, because 0 would wrongly suggest that every file is replicated.
   */
  #replication({ replication }: ClusterStatus): void {
    const set = (name: string, help: string, value: number | boolean | undefined): void => {
      if (value !== undefined) return this.#set(name, help, [[{}, Number(value)]]);
      this.#gauges.delete(name);
      this.#registry.removeSingleMetric(name);
    };
    set(
      'skein_single_copy_files',
      'Retained files of the cluster that exactly one online node has',
      replication?.singleCopyFiles,
    );
    set(
      'skein_single_copy_bytes',
      'Size of the retained files that exactly one online node has',
      replication?.singleCopyBytes,
    );
    set(
      'skein_offline_files',
      'Retained files of the cluster that only offline nodes have',
      replication?.offlineFiles,
    );
    set(
      'skein_offline_bytes',
      'Size of the retained files that only offline nodes have',
      replication?.offlineBytes,
    );
    set(
      'skein_replication_checking',
      'Whether the leader is still counting copies after a change of nodes',
      replication?.checking,
    );
    set(
      'skein_replication_out_of_space',
      'Whether some files lack a second copy because no other node has space',
      replication?.outOfSpace,
    );
  }

  /** Updates the run gauges. If the cell is unreachable, they keep their last values. */
  async #runs(): Promise<void> {
    const { api } = this.#init;
    const signal = AbortSignal.timeout(2000);
    try {
      const { modules, paused, oldest } = await api.queue({ consistency: 'local', signal });
      this.#set('skein_queue_paused', 'Whether the queue is paused', [
        [{}, Number(paused !== null)],
      ]);
      this.#set(
        'skein_queue_wait_seconds',
        'Longest time that a ready module has been waiting, or 0 if none is ready',
        [[{}, oldest === null ? 0 : Math.max(0, Date.now() - oldest.since) / 1000]],
      );
      this.#set('skein_modules', 'Modules of the unfinished runs in the cluster, by phase', [
        [{ phase: 'waiting' }, modules.waiting],
        [{ phase: 'ready' }, modules.ready],
        [{ phase: 'running' }, modules.claimed],
      ]);
      const {
        pipelines,
        tasks,
        load = 0,
      } = await api.queueCounts({ consistency: 'local', signal });
      this.#set(
        'skein_backlog_ratio',
        'How full the backlog of jobs is. At 1, new jobs are refused',
        [[{}, load]],
      );
      this.#set(
        'cicd_pipeline_run_active',
        'Unfinished runs in the cluster, by pipeline and state. Ready and delayed jobs are `pending`',
        activeSamples(pipelines, (name) => this.#names.of(name)),
      );
      for (const { name, help, samples, labelNames } of taskGauges(tasks))
        this.#set(name, help, samples, labelNames);
      if (this.#knowsPipelines) return;
      const { groups } = await api.runList({ limit: PIPELINES_MAX / 2, byName: true, signal });
      for (const { name } of groups) this.#names.of(name);
      this.#knowsPipelines = true;
    } catch {
      // Other metrics already show that the cluster is unhealthy.
    }
  }

  /** Updates the trigger gauges. If the cell is unreachable, they keep their last values. */
  async #triggers(): Promise<void> {
    const listed = this.#init.api.triggers.list({
      consistency: 'local',
      signal: AbortSignal.timeout(2000),
    });
    const triggers = await listed.catch(() => undefined);
    for (const { name, help, samples, labelNames } of triggers ? triggerGauges(triggers) : [])
      this.#set(name, help, samples, labelNames);
  }

  /** @param labelNames Needed for a gauge that may have no samples. */
  #set(
    name: string,
    help: string,
    samples: readonly Sample[],
    labelNames = Object.keys(samples[0]?.[0] ?? activeLabels),
  ): void {
    const gauge = getOrCreate(
      this.#gauges,
      name,
      () => new Gauge({ name, help, labelNames, registers: [this.#registry] }),
    );
    gauge.reset();
    for (const [labels, value] of samples) gauge.set(labels, value);
  }

  #zeroPipeline(name: string): void {
    this.#runErrors.inc({ cicd_pipeline_name: name, error_type: 'module_failed' }, 0);
    for (const result of finalResults)
      this.#runSeconds.zero({ cicd_pipeline_name: name, cicd_pipeline_result: result });
  }

  #lead(): void {
    const now = performance.now();
    if (now - this.#leadsSince < LEADER_MS) return;
    const { leaderId, node } = this.#init.api.status();
    [this.#leads, this.#leadsSince] = [leaderId === node.nodeId, now];
  }

  #count(event: RunEvent): void {
    const { type, phase, runId, runName, module, node, attempt, at, durationMs } = event;
    const result = results[phase];
    if (type === 'run' && result !== undefined && this.#leads)
      void this.#ended(runId, runName, at, result);
    if (type === 'run') this.#names.of(runName);
    if (type === 'run' && phase === 'queued') this.#waits.submitted(runId, at);
    if (type === 'run' && result !== undefined) this.#waits.ended(runId);
    if (type !== 'module') return;
    if (result !== undefined && node === this.#name && durationMs > 0)
      this.#moduleSeconds.observe({ result }, durationMs / 1000);
    const readyAt = this.#waits.left(runId, module);
    if (phase === 'ready') this.#waits.ready(runId, module, at);
    if (phase === 'running' && attempt === 1 && readyAt !== undefined && this.#leads)
      this.#waitSeconds.observe(Math.max(0, at - readyAt) / 1000);
  }

  async #ended(runId: string, runName: string, at: number, result: string): Promise<void> {
    const name = this.#names.of(runName);
    this.#runsFinished.inc({ result });
    if (result === 'failure')
      this.#runErrors.inc({ cicd_pipeline_name: name, error_type: 'module_failed' });
    // If the run has been deleted meanwhile, its duration is recorded as 0.
    const submittedAt = await this.#init.api.summary(runId).then(
      (run) => run.submittedAt,
      () => at,
    );
    this.#runSeconds.observe(
      { cicd_pipeline_name: name, cicd_pipeline_result: result },
      Math.max(0, at - submittedAt) / 1000,
    );
  }
}

/** The labels of `cicd_pipeline_run_active`, the only gauge that may start without samples. */
const activeLabels = { cicd_pipeline_name: '', cicd_pipeline_run_state: '' };

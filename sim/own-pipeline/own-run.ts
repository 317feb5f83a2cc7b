/** Simulates one run of a pipeline on a formed cluster, with only the faults from a script. */
import { isRunFinal, type RunRecord } from '../../src/core/cell/state/state.ts';
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import { uuidV7 } from '../../src/core/lib/uuid-v7.ts';
import { Cluster } from '../cluster.ts';
import { FORMATION_MS, isFormed } from '../runner/formation.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import { DEFAULT_SETTINGS } from './default-settings.ts';
import type { ScriptLine } from './script.ts';
import { ScriptPlayer } from './script-player.ts';
import { Submission } from './submission.ts';

/** Time for the nodes to settle before the run is submitted. */
const SETTLE_MS = 2000;
/** Time simulated after the run ends, so that all nodes learn of it. */
const AFTER_MS = 1000;

export interface OwnRunInit {
  readonly seed: string;
  readonly nodes: number;
  readonly slots: number;
  readonly spec: RunSpec;
  readonly script: readonly ScriptLine[];
  /** Time limit in virtual ms, measured from the submission. */
  readonly limitMs: number;
  readonly mutants: readonly string[];
}

export class OwnRun {
  readonly cluster: Cluster;
  readonly #init: OwnRunInit;
  #submission: Submission | undefined;
  #player: ScriptPlayer | undefined;
  /** Virtual time of the submission. */
  originMs = 0;
  /** Time from the submission to the end of the run; undefined until it has ended. */
  durationMs: number | undefined;

  constructor(init: OwnRunInit) {
    const { seed, nodes, slots, mutants } = init;
    this.#init = init;
    this.cluster = new Cluster({
      ...DEFAULT_SETTINGS,
      seed,
      nodes,
      slots,
      ...(mutants.length === 0 ? {} : { mutants: new Set(mutants) }),
    });
  }

  get runId(): RunId | undefined {
    return this.#submission?.accepted?.runId;
  }

  /** Number of script lines performed before the run ended. */
  get performed(): number {
    return this.#player?.performed ?? 0;
  }

  /** Boots all nodes and waits until they form one cell with all its voters. */
  form(): void {
    const { cluster } = this;
    for (const node of cluster.nodes) cluster.bootNode(node);
    if (!cluster.runUntil(() => isFormed(cluster, cluster.nodes), FORMATION_MS, 50))
      throw new Error(
        `the simulated nodes did not form a cluster within ${FORMATION_MS / 1000} s${cluster.violation === undefined ? '' : `: ${cluster.violation.message}`}`,
      );
    cluster.run(SETTLE_MS);
    this.originMs = cluster.kernel.now;
  }

  /** Submits the run, performs the script and waits for the run to end. */
  play(): void {
    const { cluster } = this;
    this.#player = new ScriptPlayer(cluster, this.originMs);
    this.#player.schedule(this.#init.script);
    const key = uuidV7(WALL_EPOCH_MS + this.originMs, new Uint8Array(16));
    this.#submission = new Submission(cluster, this.#init.spec, key);
    this.#submission.ask();
    const ended = (): boolean => isOver(this.record());
    if (cluster.runUntil(ended, this.#init.limitMs)) {
      this.durationMs = cluster.kernel.now - this.originMs;
      cluster.run(AFTER_MS);
    }
    this.#player.stop();
  }

  /** Returns the run from the most up-to-date replica. */
  record(): RunRecord | undefined {
    const accepted = this.#submission?.accepted;
    if (accepted === undefined) return undefined;
    const { run, runId } = accepted;
    let best: RunRecord | undefined;
    let applied = -1;
    for (const { replica } of this.cluster.nodes) {
      const record = replica?.state.runs.get(run);
      if (replica === undefined || record?.runId !== runId || replica.appliedIndex <= applied)
        continue;
      applied = replica.appliedIndex;
      best = record;
    }
    return best;
  }
}

function isOver(record: RunRecord | undefined): boolean {
  return record !== undefined && isRunFinal(record.phase);
}

/** Starts simulated nodes on the disks that `record-disks.ts` has recorded. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { StageSetup } from '../../sim/runner/stage.ts';
import { ScriptEnded } from '../../sim/runner/stage.ts';
import { Scene } from '../../sim/scenarios/scene.ts';
import type { SimNode } from '../../sim/sim-node.ts';
import { stateHash } from '../../src/core/cell/snapshot/snapshot.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { findRun } from '../../src/core/cell/state/accessors.ts';
import type { RecordedCluster, StoryName } from './record-disks.ts';

const folder = new URL('../protocol/released/', import.meta.url);
/** A new process must not have the boot ID of a recorded one. */
const FIRST_BOOT = 100;
const SETTLE_MS = 180_000;

let clusters: RecordedCluster[] | undefined;

export function recordedClusters(): RecordedCluster[] {
  return (clusters ??= readdirSync(folder)
    .filter((name) => name.endsWith('.disks.gz'))
    .flatMap((name) => JSON.parse(gunzipSync(readFileSync(new URL(name, folder))).toString())));
}

export function recordedCluster(story: StoryName, level: number): RecordedCluster {
  return recordedClusters().find((one) => one.story === story && one.level === level)!;
}

export function imageOf(files: Readonly<Record<string, string>>): Map<string, Uint8Array> {
  return new Map(
    Object.entries(files).map(([name, text]) => [
      name,
      Uint8Array.from(Buffer.from(text, 'base64')),
    ]),
  );
}

/** A simulated cluster whose nodes are switched off, and have the recorded disks. */
export class Upgrade extends Scene {
  readonly recorded: RecordedCluster;
  /** The events that each node has logged, with their data. */
  readonly notes: Array<{ node: SimNode; event: string; data: unknown }> = [];

  constructor(recorded: RecordedCluster, seed = '1', scenery: Partial<StageSetup> = {}) {
    const print = process.env['TRACE'] === undefined ? {} : { print: console.log };
    // With small slices, a crash can fall between the steps of the frozen reducer.
    const storage = { stepsPerSlice: 500 };
    const setup = { nodes: recorded.disks.length, takeover: 'two', storage, ...scenery } as const;
    super({ seed, mutants: new Set(), ...print }, setup);
    this.recorded = recorded;
    const { cluster } = this;
    cluster.hasRecordedDisks = true;
    cluster.onNote = (node, { event, data }) => void this.notes.push({ node, event, data });
    for (const node of cluster.nodes) {
      node.disk.platter.restore(imageOf(recorded.disks[node.index]!));
      node.boot = FIRST_BOOT;
    }
    this.run(recorded.at + 60_000);
  }

  /** Runs a script, and fails with the message of a violation. */
  play(script: (upgrade: this) => void): void {
    try {
      script(this);
    } catch (error) {
      if (!(error instanceof ScriptEnded)) throw error;
    }
    const { story, level } = this.recorded;
    const where = `${story}, level ${level}, seed ${this.cluster.init.seed}`;
    assert.equal(
      this.cluster.violation?.message,
      undefined,
      `${where}: ${this.cluster.violation?.message}`,
    );
  }

  /** Asserts that the nodes form one current cell, which finishes every run and repeats no success. */
  demandUpgraded(nodes: readonly SimNode[] = this.cluster.nodes): void {
    const keys = Object.keys(this.recorded.succeeded);
    const state = () => this.cluster.leader(nodes)?.replica?.state;
    const runOf = (key: string) => state()?.runs.get(state()!.requests.get(key)?.run ?? 0);
    const members = () => nodes.filter(({ runtime }) => runtime?.host.isMember === true);
    const isSettled = (): boolean =>
      state()?.level === LEVEL &&
      nodes.every(({ runtime }) => runtime?.cell === state()!.cellId) &&
      keys.every((key) => runOf(key)?.phase === 'succeeded') &&
      members().every(({ replica }) => replica!.appliedIndex === state()!.appliedIndex);
    this.until('one current cell in which every run has succeeded', isSettled, SETTLE_MS, 100);
    const hashes = new Set(members().map(({ replica }) => stateHash(replica!.state)));
    this.demand('S15', hashes.size === 1, 'the members have different states');
    for (const { runId, module } of this.cluster.ledger.records()) {
      const key = findRun(state()!, runId)?.requestKey ?? '';
      const isRepeated = this.recorded.succeeded[key]?.includes(module) === true;
      this.demand('S45', !isRepeated, `module ${module} of ${key} ran again after its success`);
    }
  }
}

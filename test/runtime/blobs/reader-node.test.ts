/** The node that a run names as its reader gets the second copies, but no result depends on it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { blobsOfOutcome } from '../../../src/core/cell/spec/files/files.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { hasDurably } from '../../../sim/checkers/files/copies.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import type { SimNode } from '../../../sim/sim-node.ts';

const modules = modulesOf(12, { kind: 'ok', durationMs: 300 }).map((module) => ({
  ...module,
  files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] },
}));

class Lab extends Stage {
  readonly reader: SimNode;

  constructor(seed: string) {
    super({ seed, mutants: new Set() }, { nodes: 3, slots: 1, takeover: 'always' });
    this.form();
    this.reader = this.others(this.leader)[0]!;
  }

  /** Submits the same request each time, as a client of this node would. */
  submitThrough(node: SimNode): void {
    const spec = { name: 'read', params: {}, env: {}, modules, bundles: {}, readerNode: node.id };
    this.submitRun(spec, { key: 'request', node });
  }

  succeededOn(node: SimNode): RunRecord {
    const find = (): RunRecord | undefined =>
      [...(node.replica?.state.runs.values() ?? [])].find(({ phase }) => phase === 'succeeded');
    this.until('the end of the run', () => find() !== undefined, 120_000, 5);
    return find()!;
  }

  /** Returns the nodes that have synced each blob of a run. */
  holdersOf(run: RunRecord): SimNode[][] {
    const blobs = run.modules.flatMap(({ outcome }) => blobsOfOutcome(outcome));
    assert.ok(blobs.length >= modules.length);
    return blobs.map(({ cid }) => this.cluster.nodes.filter((node) => hasDurably(node.blobs, cid)));
  }
}

test('the reader has every artifact when the run ends, without having requested one', () => {
  const lab = new Lab('reader');
  lab.submitThrough(lab.reader);
  for (const holders of lab.holdersOf(lab.succeededOn(lab.leader)))
    assert.ok(holders.length >= 2 && holders.includes(lab.reader));
});

test('results get two copies although the reader loses power [full]', () => {
  const lab = new Lab('reader dies');
  lab.submitThrough(lab.reader);
  lab.run(500);
  lab.crash(lab.reader, 'power');
  for (const holders of lab.holdersOf(lab.succeededOn(lab.leader))) assert.ok(holders.length >= 2);
});

test('a request that names another reader on each side of a partition merges [full]', () => {
  const lab = new Lab('two readers');
  const { leader, reader } = lab;
  lab.isolate(reader);
  lab.run(60_000);
  for (const node of [leader, reader]) lab.submitThrough(node);
  for (const node of [leader, reader]) lab.succeededOn(node);
  assert.notEqual(reader.runtime!.cell, leader.runtime!.cell);
  lab.heal(reader, ...lab.others(reader));
  lab.until('the merge', () => reader.runtime!.cell === leader.runtime!.cell, 120_000, 5);
  const isCopied = (): boolean =>
    lab.holdersOf(lab.succeededOn(leader)).every((holders) => holders.length >= 2);
  lab.until('two copies', isCopied, 120_000, 100);
});

test('a request that is repeated with another reader is a duplicate', () => {
  const lab = new Lab('repeated');
  lab.submitThrough(lab.reader);
  lab.run(200);
  const { runtime, incarnation, id } = lab.leader;
  const spec = { name: 'read', params: {}, env: {}, modules, bundles: {}, readerNode: id };
  let answer: Error | boolean | undefined;
  incarnation!.process.run(() =>
    runtime!.submit(spec, 'request', (error, reply) => void (answer = error ?? reply?.duplicate)),
  );
  lab.until('an answer', () => answer !== undefined);
  assert.equal(answer, true);
});

/** Tests runs whose files arrive while they run, on simulated nodes. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { ModuleRecord } from '../../../src/core/cell/state/state.ts';
import { UPLOAD_SILENCE_MS } from '../../../src/runtime/blobs/upload-limits.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import type { StageSetup } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { listOf, simBlobOf, storeSimBlob, type SimBlob } from '../../../sim/workload/files.ts';

const KEY = 'upload-1';
const COUNT = 6;
const files = Array.from({ length: COUNT }, (_, at) =>
  simBlobOf(new TextEncoder().encode(`film ${at}`)),
);
const list = listOf(files);

/** The module `each` has an item for each file, and `all` takes the whole list. */
function specOf(): RunSpec {
  const [each, all] = modulesOf(2, { kind: 'ok', durationMs: 20 });
  const source = { type: 'param', param: 'films' } as const;
  return {
    name: 'films',
    params: { films: { kind: 'tree', cid: list.cid, name: '', size: 36, count: COUNT } },
    env: {},
    modules: [
      { ...each!, name: 'each', foreach: { source, failFast: false, parallelMax: 0 } },
      { ...all!, name: 'all', files: { inputs: [{ variable: 'F', param: 'films' }], outputs: [] } },
    ],
    bundles: {},
  };
}

class Lab extends Scene {
  sequence = 0;
  list = list;

  constructor(setup: StageSetup = { nodes: 3 }) {
    super({ seed: '1', mutants: new Set() }, setup);
    this.form();
  }

  override run(ms: number): void {
    assert.ok(this.cluster.run(ms), this.cluster.violation?.message);
  }

  put(node: SimNode, blobs: readonly SimBlob[]): void {
    node.incarnation!.process.run(() => {
      const added = node.runtime!.blobs.added.bind(node.runtime!.blobs);
      for (const blob of blobs)
        storeSimBlob(node.blobs, blob, node.incarnation!.process.wall(), added);
    });
  }

  /** Returns the position that the node has recorded. */
  report(node: SimNode, sent: number, failed: number[] = [], problem = ''): number {
    let answer: number[] | Error | undefined;
    const lists = [{ cid: this.list.cid, sent, failed }];
    node.incarnation!.process.run(() =>
      node.runtime!.uploads.report(
        { requestKey: KEY, sequence: this.sequence++, lists, problem },
        (error, arrived) => (answer = error ?? arrived),
      ),
    );
    this.until('the answer to a report', () => answer !== undefined, 40_000, 1);
    if (answer instanceof Error) throw answer;
    return answer![0]!;
  }

  /** Submits the run through `node`, and uploads the first files. */
  begin(node: SimNode, sent: number): void {
    this.put(node, [list]);
    this.report(node, 0);
    this.submitRun(specOf(), { key: KEY, node });
    this.put(node, files.slice(0, sent));
    assert.equal(this.report(node, sent), sent);
    this.run(2000);
  }

  finish(node: SimNode): void {
    this.put(node, files);
    assert.equal(this.report(node, COUNT), COUNT);
  }

  /** Returns `all`, and then the items. */
  modules(node = this.leader): readonly ModuleRecord[] {
    return this.runOf(KEY, node)!.modules.slice(1);
  }

  /** Returns the first letter of each module's phase. */
  phases(node = this.leader): string {
    const [all, ...items] = this.modules(node).map(({ phase }) => phase[0]);
    return `${all} ${items.join('')}`;
  }

  demandFirstAttempts(): void {
    this.demandSuccess(KEY, 60_000);
    for (const { failures, inputsMissed } of this.modules())
      assert.deepEqual([failures, inputsMissed], [0, 0]);
  }

  holders({ cid }: SimBlob): number {
    return this.cluster.up().filter(({ blobs }) => blobs.whole.has(cid)).length;
  }
}

test('items start as their files arrive, and a module that takes the list waits for all of them [full]', () => {
  const lab = new Lab();
  const node = lab.others(lab.leader)[0]!;
  lab.begin(node, 2);
  assert.equal(lab.phases(), 'r ssrrrr');
  for (let beat = 0; beat < 2; beat++) {
    lab.run(UPLOAD_SILENCE_MS * 0.6);
    lab.report(node, 2);
  }
  assert.equal(lab.phases(), 'r ssrrrr', 'a slow client fails nothing');
  assert.equal(createNodeApi(lab.leader.runtime!).status().replication?.offlineFiles, 0);
  lab.finish(node);
  lab.demandFirstAttempts();
});

test('the node records only the files that it has found, whatever the client reports', () => {
  const lab = new Lab();
  lab.begin(lab.leader, 1);
  lab.put(lab.leader, [files[2]!]);
  assert.equal(lab.report(lab.leader, COUNT), 1);
  lab.run(2000);
  assert.equal(lab.phases(), 'r srrrrr');
});

test('a run without a report is still refused if its files are missing [full]', () => {
  const lab = new Lab();
  lab.put(lab.leader, [list]);
  lab.submitRun(specOf(), { key: KEY });
  lab.run(20_000);
  assert.equal(lab.runOf(KEY), undefined);
});

test('the items of a silent client fail without a claim, and the run cannot be rerun [full]', () => {
  const lab = new Lab();
  lab.begin(lab.leader, 2);
  lab.run(UPLOAD_SILENCE_MS + 2000);
  assert.equal(lab.phases(), 'f ssffff');
  const { number, phase } = lab.runOf(KEY)!;
  assert.equal(phase, 'failed');
  const { outcome, fence } = lab.modules().at(-1)!;
  assert.equal(fence, 0);
  assert.match(outcome!.error!.message, /never uploaded: the client has not reported/);
  let refusal: Error | undefined;
  const rerun = { run: number, failedOnly: true, modules: [], requestKey: 'again' };
  lab.leader.incarnation!.process.run(() =>
    lab.leader.runtime!.rerun(rerun, (error) => (refusal = error)),
  );
  lab.run(20_000);
  assert.match(refusal!.message, /never uploaded; repeat its command with `--resume/);
  assert.equal(createNodeApi(lab.leader.runtime!).status().replication?.offlineFiles, 0);
});

test('a file that the client gives up on fails only the modules that need it', () => {
  const lab = new Lab();
  lab.begin(lab.leader, 2);
  lab.put(lab.leader, files.toSpliced(3, 1));
  assert.equal(lab.report(lab.leader, COUNT, [3]), COUNT);
  lab.run(3000);
  assert.equal(lab.phases(), 'f sssfss');
});

test('a client that stops says why, and its items fail at once', () => {
  const lab = new Lab();
  lab.begin(lab.leader, 2);
  lab.report(lab.leader, 2, [], 'the disk is full');
  lab.run(2000);
  assert.equal(lab.phases(), 'f ssffff');
  assert.match(lab.modules().at(-1)!.outcome!.error!.message, /the disk is full/);
});

test('a request that is repeated with all its files ignores the upload of its first attempt', () => {
  const lab = new Lab();
  const node = lab.others(lab.leader)[0]!;
  lab.put(node, [list]);
  lab.report(node, 0, [], 'the command has ended');
  lab.put(node, files);
  lab.submitRun(specOf(), { key: KEY, node });
  lab.demandFirstAttempts();
});

test('a late report does not replace a newer one', () => {
  const lab = new Lab();
  lab.begin(lab.leader, 2);
  const { sequence } = lab;
  lab.sequence = sequence - 2;
  lab.report(lab.leader, 0, [], 'an old problem');
  lab.run(2000);
  assert.equal(lab.phases(), 'r ssrrrr');
});

test('an upload survives the loss of the leader and a power cut of all nodes [full]', () => {
  const lab = new Lab();
  const { leader } = lab;
  const node = lab.others(leader)[0]!;
  lab.begin(node, 2);
  lab.run(UPLOAD_SILENCE_MS - 5000);
  lab.crash(leader);
  lab.newLeader(lab.others(leader));
  lab.run(10_000);
  assert.equal(lab.phases(), 'r ssrrrr', 'the new leader starts its own timer');
  lab.boot(leader);
  lab.blackout();
  lab.bootAll();
  lab.newLeader();
  assert.equal(lab.report(node, 2), 2);
  lab.finish(node);
  lab.demandFirstAttempts();
});

test('another node tells the client to resend the files that were lost with the first', () => {
  const lab = new Lab();
  const [first, second] = lab.others(lab.leader) as [SimNode, SimNode];
  lab.put(second, files.slice(0, 2));
  lab.begin(first, 2);
  lab.put(first, files.slice(2, 4));
  lab.crash(first);
  assert.equal(lab.report(lab.leader, 4), 2, 'the files on a third node count');
  lab.finish(lab.leader);
  lab.demandFirstAttempts();
});

test('a silent client fails its items even if its upload was complete for a moment [full]', () => {
  const lab = new Lab();
  const node = lab.others(lab.leader)[0]!;
  const pause = (on: boolean): void =>
    lab.leader.incarnation!.process.run(() =>
      lab.leader.runtime!.write({ type: 'pauseQueue', on, reason: '' }, () => undefined),
    );
  pause(true);
  lab.begin(node, 0);
  lab.finish(node);
  // The node fails before the client has its answer, so the client repeats the report elsewhere.
  lab.crash(node);
  assert.equal(lab.report(lab.leader, COUNT), 0);
  pause(false);
  lab.run(UPLOAD_SILENCE_MS + 2000);
  assert.equal(lab.phases(), 'f ffffff');
});

for (const side of ['majority', 'minority'])
  test(`an upload to the ${side} survives a merge with a side that gave up on it [full]`, () => {
    const lab = new Lab({ nodes: 3, takeover: 'always' });
    const [joined, apart] = lab.others(lab.leader) as [SimNode, SimNode];
    const [node, other] = side === 'majority' ? [joined, apart] : [apart, joined];
    lab.begin(node, 2);
    lab.split([apart]);
    lab.demandCell(apart);
    lab.put(node, files.slice(0, 4));
    for (let beat = 0; beat < 2; beat++) {
      lab.report(node, 4);
      lab.run(UPLOAD_SILENCE_MS * 0.55);
    }
    lab.report(node, 4);
    assert.equal(lab.phases(other), 'f ssffff');
    lab.healAll();
    lab.run(15_000);
    assert.equal(lab.phases(other), 'r ssssrr');
    lab.finish(node);
    lab.demandSuccess(KEY, 60_000);
  });

test('the node that received the files counts as one of their two copies [full]', () => {
  for (const isOverlapped of [false, true])
    for (const position of [0, 1, 2]) {
      const lab = new Lab();
      const node = lab.cluster.nodes[position]!;
      // A run that nobody executes leaves only the copies.
      lab.leader.incarnation!.process.run(() =>
        lab.leader.runtime!.write({ type: 'pauseQueue', on: true, reason: '' }, () => undefined),
      );
      lab.run(100);
      if (isOverlapped) {
        lab.begin(node, 2);
        lab.finish(node);
      } else {
        lab.put(node, [list, ...files]);
        lab.submitRun(specOf(), { key: KEY, node });
      }
      lab.run(6000);
      assert.deepEqual(
        files.map((file) => lab.holders(file)),
        files.map(() => 2),
      );
    }
});

test('an outlier that arrives first starts [full]', () => {
  const lab = new Lab({ nodes: 3 });
  const node = lab.others(lab.leader)[0]!;
  const large = simBlobOf(new Uint8Array(300_000));
  lab.list = listOf(files.with(COUNT - 1, large));
  const films = { kind: 'tree', cid: lab.list.cid, name: '', size: 300_030, count: COUNT };
  lab.put(node, [lab.list]);
  lab.report(node, 0);
  lab.submitRun({ ...specOf(), params: { films } }, { key: KEY, node });
  lab.put(node, [large]);
  lab.report(node, 0);
  lab.run(2000);
  assert.equal(lab.phases(), 'r rrrrrs');
  lab.finish(node);
  lab.demandFirstAttempts();
});

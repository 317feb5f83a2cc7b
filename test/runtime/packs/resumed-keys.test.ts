/** A resume compares the inputs of a module with the earlier run's, even if those are in result packs. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { sweep } from '../../../sim/scenarios/scheduling/large-results.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { SUMMARY_VALUES_BYTES_MAX } from '../../../src/core/cell/spec/limits.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { hasPackedValues, packsOfRun } from '../../../src/core/cell/state/packs/refs.ts';
import { wait } from '../../../src/runtime/flow.ts';
import { PackStore } from '../../../src/runtime/packs/pack-store.ts';

const LARGE = SUMMARY_VALUES_BYTES_MAX + 1000;

/** Runs a pipeline in which `charge` gets a large value, and always fails. */
class Charges {
  readonly scene = new Scene({ seed: 'resumed-keys', mutants: new Set() }, { nodes: 3 });
  /** The idempotency key of each execution of `charge`. */
  readonly #keys: string[] = [];

  constructor() {
    this.scene.form();
    this.scene.cluster.ledger.watchers.push({
      opened: (_record, { spec, idempotencyKey }) => {
        if (spec.name === 'charge') this.#keys.push(idempotencyKey);
      },
      closed: () => undefined,
    });
  }

  /** Numbers the keys in the order of their first use. */
  get keys(): number[] {
    const distinct = [...new Set(this.#keys)];
    return this.#keys.map((key) => distinct.indexOf(key));
  }

  submit(length: number, resumed?: string): string {
    const retry = { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
    const charge = { name: 'charge', needs: [0], retry };
    const modules = [...sweep(1, length), ...modulesOf(1, { kind: 'fail', durationMs: 5 }, charge)];
    const spec: RunSpec = { name: 'order', params: {}, env: {}, bundles: {}, modules };
    if (resumed === undefined) return this.scene.submitRun(spec);
    return this.scene.submitRun({
      ...spec,
      resumes: { run: this.scene.runIdOf(resumed)!, modules: [] },
    });
  }

  awaitPacked(key: string): string {
    const { scene } = this;
    const isPacked = (): boolean => {
      const run = scene.runOf(key);
      return run !== undefined && hasPackedValues(run);
    };
    scene.until('the values are packed', isPacked, 60_000);
    assert.equal(scene.cluster.violation, undefined);
    return key;
  }
}

test('a resume gives a module one key for each packed result of its dependency', () => {
  const charges = new Charges();
  let key: string | undefined;
  for (const length of [LARGE, LARGE, LARGE + 1, LARGE + 1, LARGE])
    key = charges.awaitPacked(charges.submit(length, key));
  assert.deepEqual(charges.keys, [0, 0, 1, 1, 0]);
});

test('a resume that arrives while the values are being packed compares them too', () => {
  const charges = new Charges();
  const { scene } = charges;
  const first = charges.submit(LARGE);
  const replica = scene.replica(scene.leader);
  const propose = replica.propose.bind(replica);
  let second: string | undefined;
  replica.propose = (command, ...rest) => {
    propose(command, ...rest);
    if (command.type === 'pack') second ??= charges.submit(LARGE + 1, first);
  };
  scene.until('the resume', () => second !== undefined, 60_000);
  charges.awaitPacked(second!);
  assert.deepEqual(charges.keys, [0, 1]);
});

test('a resume is sent again if its values could not be loaded the first time', (t) => {
  const charges = new Charges();
  const first = charges.awaitPacked(charges.submit(LARGE));
  const read = t.mock.method(PackStore.prototype, 'read');
  read.mock.mockImplementationOnce(() => wait((done) => done(new Error('too many open files'))));
  charges.awaitPacked(charges.submit(LARGE + 1, first));
  assert.deepEqual(charges.keys, [0, 1]);
});

test('a run whose packed values are lost can be resumed, and keeps its keys', () => {
  const charges = new Charges();
  const { scene } = charges;
  const first = charges.awaitPacked(charges.submit(LARGE));
  for (const { incarnation } of scene.cluster.nodes)
    for (const cid of packsOfRun(scene.runOf(first)!).keys())
      incarnation!.process.run(() => incarnation!.runtime.blobs.remove(cid, () => undefined));
  scene.run(6000);
  charges.awaitPacked(charges.submit(LARGE, first));
  assert.deepEqual(charges.keys, [0, 0]);
});

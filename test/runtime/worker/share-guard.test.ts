/** How changes to a share during an execution decide its outcome. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { simBlobOf } from '../../../sim/workload/files.ts';
import { ownFailure } from '../../../src/core/cell/rules/executions/outcome.ts';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import { run } from '../../../src/runtime/flow.ts';
import { SHARE_LOST, ShareGuard } from '../../../src/runtime/worker/share-guard.ts';
import { command } from '../../executor/harness.ts';
import { Lab } from '../blobs/blob-lab.ts';

const success = { ...ownFailure('', ''), ok: true, error: null };
const file = simBlobOf(Uint8Array.of(1));

function started({ isWhole = false, effectful = false } = {}) {
  const lab = new Lab('shares', 1);
  const node = lab.cluster.nodes[0]!;
  const { process, runtime } = node.incarnation!;
  const files = new Map([['a', file]]);
  node.shares.set('lab', files);
  const guard = new ShareGuard(runtime.context);
  const execution = command('true', { spec: { effectful } });
  const use = {
    share: { name: 'lab', path: '' },
    files: [{ path: 'a', cid: file.cid }],
    isWhole,
    isItem: false,
  };
  const outcomes: Outcome[] = [];
  let ended: (outcome: Outcome) => void;
  process.run(() =>
    run(
      guard.before(
        execution,
        [use],
        () => false,
        () => undefined,
      ),
      {
        done(check) {
          assert.ok('uses' in check);
          ended = guard.during(execution, check, (outcome) => outcomes.push(outcome));
        },
      },
    ),
  );
  lab.run(10);
  const end = (outcome: Outcome = success): Outcome => {
    process.run(() => ended(outcome));
    lab.run(10);
    return outcomes[0]!;
  };
  return { lab, node, files, end, executor: runtime.context.ports.executor };
}

test('an added file fails only a module that takes the whole directory', () => {
  const [whole, selected] = [started({ isWhole: true }), started()];
  for (const { files } of [whole, selected]) files.set('b', file);
  assert.match(whole.end().error!.message, /^share:lab\/b was added/);
  assert.deepEqual(selected.end(), success);
});

test('a lost share requeues a module, unless it has had its effects', () => {
  const [plain, effectful] = [started(), started({ effectful: true })];
  for (const { node } of [plain, effectful]) node.shares.clear();
  assert.equal(plain.end(ownFailure('MODULE_EXIT', 'exit code 1')).error!.code, SHARE_LOST);
  const { ok, inputsDiffered } = effectful.end();
  assert.deepEqual([ok, inputsDiffered], [true, true]);
});

test('stops a running module only if its share stays away', (t) => {
  const { lab, node, end, executor } = started();
  const { mock } = t.mock.method(executor, 'cancel');
  node.shares.clear();
  lab.run(40_000);
  assert.equal(mock.callCount(), 0);
  lab.run(30_000);
  assert.equal(mock.callCount(), 1);
  assert.equal(end(ownFailure('NODE_EXHAUSTED', '')).error!.code, SHARE_LOST);
});

import assert from 'node:assert/strict';
import test from 'node:test';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { dryRun } from '../../../src/runtime/client/views/dry-run.ts';
import { Bed } from '../../core/cell/support/cache-bed.ts';
import { module, spec } from '../../core/cell/support/cells.ts';

test('a dry run without a solver assumes the latest builds, and says so', () => {
  const bed = new Bed();
  const using = (name: string) => [
    module('a', [], { cache: true, packages: { specs: [name], channels: [] } }),
  ];
  const predict = (name: string): string => {
    const found = runToCompletion((slice) =>
      dryRun(bed.cell.state, spec(using(name)), undefined, slice),
    );
    assert.ok('modules' in found);
    return `${found.modules[0]!.action}: ${found.modules[0]!.reason}`;
  };
  assert.match(predict('tool'), /^run: not cached/);
  const images = [{ name: 'packages tool', arch: 'linux-64', id: 'sha256:1' }];
  bed.run(using('tool'), {}, () => ({ images }));
  assert.match(predict('tool'), /^reuse: .*, unless its packages have newer builds for linux-64$/);
  assert.match(predict('other'), /^run: not cached: 1 change/);
  assert.match(predict('tool-${{ node.name }}'), /^unknown/);
});

import assert from 'node:assert/strict';
import test from 'node:test';
import { copyOrder } from '../../../../src/runtime/blobs/copy-order.ts';
import type { CopyRequest } from '../../../../src/runtime/blobs/copy-requests.ts';
import type { NodeContext } from '../../../../src/runtime/context.ts';
import { withSecondCopy } from '../../../../src/features/repositories/runtime/second-copy.ts';
import { module, spec, TestCell } from '../../../core/cell/support/cells.ts';
import { branch, FakeServer, settings } from './following.ts';

test('a build is ready only once another node has its files, and full or slow nodes come last', () => {
  const cell = new TestCell();
  for (const node of ['a', 'full', 'slow', 'b', 'c']) cell.open(node);
  const source = { kind: 'tree', cid: `bafkrei${'a'.repeat(52)}`, name: '', size: 1000, count: 1 };
  const server = new FakeServer();
  server.outcome = () => ({
    type: 'run',
    spec: { ...spec([module('a')]), params: { source } },
    overlap: 'default',
  });
  const answers: (() => void)[] = [];
  const asked: CopyRequest[] = [];
  const keep =
    <T>(list: T[]) =>
    (item: T) => {
      list.push(item);
      return () => undefined;
    };
  const context = { self: 'a', isConnected: () => true } as unknown as NodeContext;
  const port = withSecondCopy(server.port(keep(answers)), {
    context,
    requests: { ask: keep(asked) },
    state: () => cell.state,
    inCopyOrder: copyOrder({
      rateTo: (node) => (node === 'slow' ? 1 : 0),
      isFull: (node) => node === 'full',
    }),
  });
  const results: unknown[] = [];
  const trigger = { name: 't', id: 'i', version: 'v' };
  port.prepare(
    { trigger, settings, event: 'push', revision: branch('a'), previous: '' },
    (result) => void results.push(result),
  );
  answers[0]!();
  asked[0]!.done('full');
  assert.equal(results.length, 0);
  asked[1]!.done('whole');
  assert.equal(results.length, 1);
  assert.deepEqual(
    asked.map(({ node, refs }) => [node, refs[0]!.cid]),
    [
      ['b', source.cid],
      ['c', source.cid],
    ],
  );
});

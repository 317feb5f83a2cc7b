/** The record of the nodes that have joined. The scenario `offline-listed` covers merges. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SHORT_LIVED_MS } from '../../../../src/core/cell/spec/limits.ts';
import { offlineNodes } from '../../../../src/core/cell/rules/joined-nodes.ts';
import type { Reply } from '../../../../src/core/cell/spec/types.ts';
import { memberId, nodeId, type SessionId } from '../../../../src/core/lib/ids.ts';
import { OFFLINE_NODES_MAX } from '../../../../src/records/limits.ts';
import { capabilities, TestCell } from '../support/cells.ts';

function newCell(): TestCell {
  const cell = new TestCell();
  return cell;
}

function join(
  cell: TestCell,
  id: string,
  { name = id, functions = [] }: { name?: string; functions?: string[] } = {},
): SessionId {
  const node = nodeId(id);
  const reply = cell.apply({
    type: 'sessionOpen',
    node,
    member: memberId(node, 'disk'),
    bootId: 'boot',
    name,
    capabilities: capabilities({ functions }),
    running: [],
  });
  assert.ok(reply.type === 'session');
  return reply.session;
}

function end(cell: TestCell, session: SessionId, reason: 'silent' | 'left'): void {
  cell.apply({ type: 'sessionExpire', session, reason });
}

function remove(cell: TestCell, name: string): Reply {
  return cell.apply({ type: 'delete', table: 'nodes', key: nodeId(name), row: '' });
}

function offline({ state }: TestCell): string[] {
  return offlineNodes(state).map(({ name, stopped }) => (stopped ? `${name} stopped` : name));
}

test('lists a node as offline from the end of its session until it rejoins', () => {
  const cell = newCell();
  const [a, b] = [join(cell, 'a'), join(cell, 'b')];
  assert.deepEqual(offline(cell), []);
  end(cell, a, 'silent');
  end(cell, b, 'left');
  assert.deepEqual(offline(cell).toSorted(), ['a', 'b stopped']);
  join(cell, 'a');
  assert.deepEqual(offline(cell), ['b stopped']);
  assert.equal(cell.state.established, false);
});

test('clients can remove only offline nodes, and cannot add nodes', () => {
  const cell = newCell();
  const a = join(cell, 'a');
  assert.partialDeepStrictEqual(remove(cell, 'a'), { code: 'NODE_ONLINE' });
  end(cell, a, 'silent');
  const { value } = cell.state.tables.nodes.rows.get(nodeId('a'))![0]!.versions[0];
  const added = cell.apply({ type: 'put', table: 'nodes', key: 'b', row: '', value });
  assert.partialDeepStrictEqual(added, { code: 'REQUEST_INVALID' });
  assert.deepEqual(remove(cell, 'a'), { type: 'ok' });
  assert.deepEqual(offline(cell), []);
});

test('an embedded or non-voting node is dropped from the node list if it stops gracefully soon after joining', () => {
  const cell = newCell();
  end(cell, cell.open('without a log'), 'left');
  const embedded = { functions: ['resize'] };
  end(cell, join(cell, 'script', embedded), 'left');
  end(cell, join(cell, 'crashed', embedded), 'silent');
  const session = join(cell, 'server', embedded);
  cell.now += SHORT_LIVED_MS;
  end(cell, session, 'left');
  assert.deepEqual(offline(cell), ['server stopped', 'crashed']);
});

test('a node with a new identity replaces a stopped node of the same name, but not a crashed one', () => {
  const cell = newCell();
  end(cell, join(cell, 'a'), 'left');
  end(cell, join(cell, 'b'), 'silent');
  join(cell, 'new a', { name: 'a' });
  join(cell, 'new b', { name: 'b' });
  assert.deepEqual(offline(cell), ['b']);
});

test('a full node list evicts the node that has been offline the longest', () => {
  const cell = newCell();
  for (let i = 0; i <= OFFLINE_NODES_MAX; i++) {
    cell.now += 1000;
    end(cell, join(cell, `n${i}`), 'silent');
  }
  assert.equal(offline(cell).length, OFFLINE_NODES_MAX);
  assert.equal(offline(cell).at(-1), 'n1');
});

/** Tests that a cached result stays usable while the only node with its platform is offline. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { platformsFor } from '../../../../src/core/cell/lookups/platforms.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import type { SessionId } from '../../../../src/core/lib/ids.ts';
import { cached } from '../support/cache-bed.ts';
import { succeeded, TestCell } from '../support/cells.ts';

const encode = cached('encode', [], { requires: { tools: { ffmpeg: '*' } } });

function openWith(cell: TestCell, node: string, tools: Record<string, string>): SessionId {
  return cell.open(node, { capabilities: { tools } });
}

function newCell(): TestCell {
  const cell = new TestCell();
  cell.apply({ type: 'level', level: LEVEL });
  return cell;
}

test('reuses the cached result of an offline node that has another tool version', () => {
  const cell = newCell();
  const maker = openWith(cell, 'a', { ffmpeg: '6.0.0' });
  const other = openWith(cell, 'b', { ffmpeg: '7.0.0' });
  const first = cell.submit([encode]);
  cell.result(first, 0, cell.claim(first, 0, maker), succeeded({ frames: 24 }));
  cell.apply({ type: 'sessionExpire', session: maker, reason: 'silent' });

  const second = cell.submit([encode]);
  assert.equal(cell.claim(second, 0, other), 0);
  const { phase, reusedFrom, outcome } = cell.module(second, 0);
  assert.deepEqual([phase, reusedFrom, outcome?.values], ['succeeded', first, { frames: 24 }]);
});

test('lists each platform that fits a module once, including those of offline nodes', () => {
  const cell = newCell();
  openWith(cell, 'a', { ffmpeg: '7.0.0' });
  const leaving = [
    openWith(cell, 'b', { ffmpeg: '7.0.0' }),
    openWith(cell, 'c', { ffmpeg: '6.0.0' }),
    openWith(cell, 'd', { git: '2.43.0' }),
  ];
  const record = cell.module(cell.submit([encode]), 0);
  const versions = (): unknown[] =>
    platformsFor(cell.state, record).map(({ capabilities }) => capabilities.tools['ffmpeg']);
  assert.deepEqual(versions(), ['7.0.0', '6.0.0']);
  for (const session of leaving) cell.apply({ type: 'sessionExpire', session, reason: 'silent' });
  assert.deepEqual(versions(), ['7.0.0', '6.0.0']);
});

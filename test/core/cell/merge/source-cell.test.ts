import assert from 'node:assert/strict';
import test from 'node:test';
import type { MergeHeader } from '../../../../src/core/cell/merge/chunks.ts';
import { trackSource } from '../../../../src/core/cell/merge/source-cell.ts';
import { absentNodes } from '../../../../src/core/cell/rules/partitions/diverged-cells.ts';
import type { CellId } from '../../../../src/core/lib/ids.ts';
import { TestCell } from '../support/cells.ts';

test("a late copy of a merge's header does not wait for a node that has joined since", () => {
  const target = new TestCell();
  const staleSession = target.open('laptop');
  const { nodeId } = target.state.sessions.get(staleSession)!;
  const header: MergeHeader = {
    absent: [nodeId],
    exclusive: true,
    requests: [],
    requestHorizon: 0,
    nodeNames: [],
    drained: [],
    queuePaused: null,
    divergedCells: [],
    tombstoneHorizon: 0,
  };
  const takeHeader = () => trackSource(target.state, 'source' as CellId, header, [], staleSession);
  takeHeader();
  assert.deepEqual(absentNodes(target.state), [nodeId]);
  target.open('laptop', { bootId: 'joined' });
  takeHeader();
  assert.deepEqual(absentNodes(target.state), []);
});

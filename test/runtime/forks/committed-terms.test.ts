/** Compares `committedTerms`, which skips from term to term, with recording every entry. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  recordEntry,
  type TermHistory,
} from '../../../src/core/cell/state/lineage/term-history.ts';
import { memberId, nodeId } from '../../../src/core/lib/ids.ts';
import { EMPTY_CONFIG } from '../../../src/core/raft/config.ts';
import { RaftLog } from '../../../src/core/raft/log.ts';
import type { Config, Entry } from '../../../src/core/raft/types.ts';
import { committedTerms } from '../../../src/runtime/forks/committed-terms.ts';
import type { Replica } from '../../../src/runtime/member/replica.ts';
import { cellName } from '../../core/cell/support/cells.ts';

function configOf(...nodes: string[]): Config {
  return { ...EMPTY_CONFIG, voters: nodes.map((node) => memberId(nodeId(node), 'disk')) };
}

/** The sole voter changes within terms and between them. */
const configs = new Map([
  [1, configOf('a')],
  [3, configOf('a', 'b')],
  [7, configOf('b')],
]);
const entries = [1, 1, 1, 2, 4, 4, 4, 4, 5, 5].map((term, at): Entry => {
  const base = { index: at + 1, term, data: new Uint8Array() };
  const config = configs.get(base.index);
  return config === undefined ? { ...base, kind: 'command' } : { ...base, kind: 'config', config };
});
const wholeLog = new RaftLog({ index: 0, term: 0, config: EMPTY_CONFIG }, entries);

/** Records each entry after the index `after`, up to and including `upTo`. */
function recorded(after: number, upTo: number): TermHistory {
  const history: TermHistory = [];
  for (const entry of entries.slice(after, upTo))
    recordEntry(history, cellName, entry, wholeLog.configAt(entry.index));
  return history;
}

/** @param terms The terms in the member's state. */
function replicaOf(snapshotIndex: number, keptIndex: number, terms: TermHistory): Replica {
  const snapshot = {
    index: snapshotIndex,
    term: wholeLog.termAt(snapshotIndex)!,
    config: wholeLog.configAt(snapshotIndex),
  };
  const raft = Object.assign(new RaftLog(snapshot, entries.slice(snapshotIndex)), { keptIndex });
  const state = { cellId: cellName, lineage: { terms, provisionalTerms: [] } };
  return { cell: cellName, state, raft } as unknown as Replica;
}

/** Yields every possible order of the three indexes. A snapshot at index 0 stands for none. */
function* positions(): Generator<{ snapshot: number; applied: number; kept: number }> {
  for (let kept = 0; kept <= entries.length; kept++)
    for (let applied = 0; applied <= kept; applied++)
      for (let snapshot = 0; snapshot <= applied; snapshot++) yield { snapshot, applied, kept };
}

test('adds the committed terms of the log to those of the state, without changing the state', () => {
  for (const at of positions()) {
    const terms = recorded(0, at.applied);
    const found = committedTerms(replicaOf(at.snapshot, at.kept, terms));
    assert.deepEqual(found, recorded(0, at.kept), JSON.stringify(at));
    assert.deepEqual(terms, recorded(0, at.applied), JSON.stringify(at));
  }
});

test('reads all committed terms after the snapshot if the state has none or only later ones', () => {
  for (const at of positions()) {
    const terms = recorded(at.applied, at.kept);
    const found = committedTerms(replicaOf(at.snapshot, at.kept, terms));
    assert.deepEqual(found, recorded(at.snapshot, at.kept), JSON.stringify(at));
  }
});

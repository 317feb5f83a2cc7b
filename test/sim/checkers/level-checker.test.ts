/**
 * Goal: the checker reports data that a node of the previous release cannot read, and a level that rose too
 * early.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL, LEVEL_MIN } from '../../../src/core/cell/spec/level.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { encodeCommand } from '../../../src/protocol/command-codec.ts';
import { encodeRaft } from '../../../src/protocol/raft-codec.ts';
import { encodeWork } from '../../../src/protocol/work-codec.ts';
import { LevelChecker } from '../../../sim/checkers/consensus/levels.ts';
import type { NodeView } from '../../../sim/checkers/checker.ts';
import { module, spec } from '../../core/cell/support/cells.ts';
import { raftMessages, workMessages } from '../../protocol/samples.ts';
import { CELL, config, entry, FakeNode, member, Reports } from './fakes.ts';

class Story {
  readonly reports = new Reports();
  readonly newer = new FakeNode('new');
  readonly older = new FakeNode('old');
  #told = 0;
  readonly checker = new LevelChecker(this.reports.report, (id): NodeView | undefined =>
    [this.newer, this.older].find((node) => node.id === id),
  );

  constructor() {
    this.older.level = LEVEL_MIN;
  }

  /** The last report, of which there is one more than at the last call. */
  says(what: RegExp): void {
    assert.equal(this.reports.all.length, ++this.#told, String(what));
    assert.match(this.reports.all.at(-1)!, /^S36: /);
    assert.match(this.reports.all.at(-1)!, what);
  }

  append(command: Command, to = this.older): void {
    const entries = [{ ...entry(7, 1), data: encodeCommand(command) }];
    const append = raftMessages.find((message) => message.type === 'append')!;
    const message = { ...append, entries };
    const envelope = { cell: CELL, from: member('new'), to: member('old'), message };
    this.checker.sent(this.newer, to, 'raft', encodeRaft(envelope));
  }

  raised(level: number, index: number): void {
    const command: Command = { type: 'level', now: 1, level };
    const reply = { type: 'ok' } as const;
    const applied = { node: this.newer, cell: CELL, entry: entry(index, 1), command, reply };
    this.checker.applied({ ...applied, events: [], first: true });
  }
}

test('the level checker reports log entries of a later level', () => {
  const story = new Story();
  for (const message of workMessages.filter(({ type }) => type !== 'runSpec'))
    story.checker.sent(story.newer, story.older, 'work', encodeWork(message, LEVEL_MIN));
  story.append({ type: 'submit', now: 1, requestKey: 'k', spec: spec([module('m')]) });
  story.append({ type: 'level', now: 1, level: LEVEL_MIN });
  story.append({ type: 'level', now: 1, level: LEVEL }, story.newer);
  story.reports.none();
  story.append({ type: 'level', now: 1, level: LEVEL });
  story.says(/the log entry level/);
});

test('the level checker reports a cluster level that is raised too early, or lowered', () => {
  const story = new Story();
  story.newer.raft.log = [entry(1, 1, 'config', '', config(['new']))];
  story.raised(LEVEL, 7);
  story.reports.none();
  story.raised(LEVEL_MIN, 8);
  story.says(/was lowered/);
  story.newer.raft.log = [entry(1, 1, 'config', '', config(['new', 'old']))];
  story.raised(LEVEL, 9);
  story.says(new RegExp(`member old supports only level ${LEVEL_MIN}`));
});

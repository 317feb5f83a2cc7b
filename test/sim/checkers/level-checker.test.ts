/**
 * Goal: the checker reports data that a first-release node cannot read, and a level that rose too
 * early.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { Command } from '../../../src/core/cell/spec/types.ts';
import { encodeCommand } from '../../../src/protocol/command-codec.ts';
import { encodeRaft } from '../../../src/protocol/raft-codec.ts';
import { encodeSpec } from '../../../src/protocol/spec-codec.ts';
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
    this.older.level = 0;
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

const described = spec([{ ...module('m'), description: 'says what it is for' }]);

test('the level checker reports messages and log entries that use features of a later level', () => {
  const story = new Story();
  for (const message of workMessages.filter(({ type }) => type !== 'runSpec'))
    story.checker.sent(story.newer, story.older, 'work', encodeWork(message, 0));
  story.append({ type: 'submit', now: 1, requestKey: 'k', spec: spec([module('m')]) });
  story.append({ type: 'level', now: 1, level: 1 }, story.newer);
  story.reports.none();
  const reply = workMessages.find(({ type }) => type === 'sessionReply')!;
  story.checker.sent(story.newer, story.older, 'work', encodeWork(reply, LEVEL));
  story.says(/a sessionReply message/);
  story.append({ type: 'level', now: 1, level: 1 });
  story.says(/the log entry level/);
  story.append({ type: 'submit', now: 1, requestKey: 'k', spec: described });
  story.says(/newer pipeline keys/);
  const bytes = encodeSpec(described);
  const runSpec = workMessages.find((message) => message.type === 'runSpec')!;
  const whole = { ...runSpec, offset: 0, total: bytes.length, bytes };
  story.checker.sent(story.newer, story.older, 'work', encodeWork(whole, 0));
  story.says(/newer pipeline keys/);
});

test('the level checker reports a cluster level that is raised too early or not at all', () => {
  const story = new Story();
  story.newer.raft.log = [entry(1, 1, 'config', '', config(['new']))];
  story.raised(1, 7);
  story.reports.none();
  story.raised(1, 8);
  story.says(/not an increase/);
  story.newer.raft.log = [entry(1, 1, 'config', '', config(['new', 'old']))];
  story.newer.level = 2;
  story.raised(2, 9);
  story.says(/member old supports only level 0/);
});

/** A cell with a trigger that sends commit statuses. */
import assert from 'node:assert/strict';
import { statusAt } from '../../../../src/features/notifications/core/statuses.ts';
import { standInRun } from '../../../../src/features/triggers/core/occasions/stand-ins.ts';
import { encodeStoredRun } from '../../../../src/core/cell/occasions/stored-run.ts';
import { LIMITED_SECRETS_TOOL } from '../../../../src/core/cell/spec/builtin-tools.ts';
import type { CommandOf } from '../../../../src/core/cell/spec/commands.ts';
import type { Outcome, Reply } from '../../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import type { Forge, Revision } from '../../../../src/records/automation/repository.ts';
import { Schedules } from '../../triggers/runtime/schedules.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { copyOf, goOn } from '../../../core/cell/support/halves.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';

export function branch(name: string, commit = 1): Revision {
  return { ref: `refs/heads/${name}`, commit: String(commit).padStart(40, 'c') };
}

export function runOf(reply: Reply): number {
  assert.ok(reply.type === 'run', JSON.stringify(reply));
  return reply.run;
}

export class Reporting extends Schedules {
  constructor(kind: Forge['kind'] = 'gitea') {
    super('2026-05-01T02:50');
    this.cell.apply({ type: 'level', level: LEVEL });
    const value = encodeValue('secrets', { sealed: '000000.key.token', by: '', at: 0 });
    this.cell.apply({ type: 'put', table: 'secrets', key: 'TOKEN', row: '', value });
    const repository = {
      url: 'https://forge.test/a/b',
      file: 'skein.yaml',
      forge: { kind, api: 'https://forge.test/api', project: 'a/b' },
      tokenSecret: 'TOKEN',
      webhookSecret: '',
      pollMs: 60_000,
      grants: [],
      approvers: [],
      params: {},
    };
    assert.deepEqual(this.put({ repository }, standInRun('t')), { type: 'ok' });
  }

  build(revision = branch('main'), more: Partial<CommandOf<'build'>> = {}): number {
    return runOf(this.settle(revision, more));
  }

  settle(revision: Revision, more: Partial<CommandOf<'build'>>): Reply {
    const { cell, wall } = this;
    const { id: row, versions } = cell.state.tables.triggers.rows.get('t')![0]!;
    return cell.apply({
      type: 'build',
      wall,
      name: 't',
      row,
      version: versions[0].id,
      manual: {
        id: `${cell.state.cellId} ${cell.index}`,
        event: revision.pullRequest ? 'pull-request' : 'manual',
        hasOwnParams: false,
      },
      revision,
      previous: '',
      outcome: 'run',
      spec: encodeStoredRun(spec([module('a')])),
      overlap: 'allow',
      detail: '',
      ...more,
    });
  }

  end(run: number, outcome: Outcome, position = 0): void {
    const { cell } = this;
    const session = cell.open('a', { capabilities: { tools: { [LIMITED_SECRETS_TOOL]: '1' } } });
    cell.result(run, position, cell.claim(run, position, session), outcome);
  }

  statuses() {
    const { state } = this.cell;
    return [...state.tables.commitStatuses.rows.keys()].map((key) => statusAt(state, key)!);
  }

  states(): string {
    return this.statuses()
      .map(({ state }) => state)
      .join();
  }

  /** Returns the other side of a partition that begins now. */
  split(yields = false): Reporting {
    const other = new Reporting();
    Object.assign(other.cell, copyOf(this.cell));
    goOn(other.cell, ['a'], { yields });
    return other;
  }
}

/** A cell that follows a fake repository, with the real reducer and followers. */
import assert from 'node:assert/strict';
import { standInRun } from '../../../../src/features/triggers/core/occasions/stand-ins.ts';
import type { Reply } from '../../../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import type {
  BuildOutcome,
  BuildRequest,
  Repositories,
} from '../../../../src/ports/repositories.ts';
import type {
  RepositorySettings,
  Revision,
} from '../../../../src/records/automation/repository.ts';
import type { TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { Followers } from '../../../../src/features/repositories/runtime/followers.ts';
import { module, spec, type TestCell } from '../../../core/cell/support/cells.ts';
import { isWhole } from '../../../core/cell/support/halves.ts';
import { Schedules } from '../../triggers/runtime/schedules.ts';
import { runnerOf, type Runner } from '../../../runtime/leader/duties/running.ts';

export const settings: RepositorySettings = {
  url: 'https://git.example.org/team/app.git',
  file: 'skein.yaml',
  forge: { kind: 'gitea', api: 'https://git.example.org/api/v1', project: 'team/app' },
  tokenSecret: '',
  webhookSecret: '',
  pollMs: 5000,
  grants: [],
  approvers: [],
  params: {},
};

export function branch(commit: string, name = 'main'): Revision {
  return { ref: `refs/heads/${name}`, commit };
}

export function pull(commit: string, isFork = true, number = 7): Revision {
  return {
    ref: `refs/pull/${number}/head`,
    commit,
    pullRequest: { number, head: 'main', base: 'main', isFork },
  };
}

export function pipeline(
  overlap: TriggerSettings['overlap'] = 'default',
  effectful = false,
): BuildOutcome {
  return { type: 'run', spec: spec([module('test', [], { effectful })]), overlap };
}

export class FakeServer {
  readonly refs = new Map([['refs/heads/main', branch('a')]]);
  readonly prepared: BuildRequest[] = [];
  outcome: (request: BuildRequest) => BuildOutcome | Error = () => pipeline();
  listError: Error | undefined;
  pullsError: Error | undefined;

  push(revision: Revision): Revision {
    if (revision.commit === '') this.refs.delete(revision.ref);
    else this.refs.set(revision.ref, revision);
    return revision;
  }

  /** The port reads the server at once, and answers when `later` says so. */
  port(later: (answer: () => void, call: keyof Repositories) => () => void): Repositories {
    return {
      list: (_repository, done) => {
        const all = [...this.refs.values()];
        const refs = all.filter(({ pullRequest }) => !pullRequest);
        const pullRequests = this.pullsError ?? all.filter(({ pullRequest }) => pullRequest);
        return later(
          () => done(this.listError ?? { defaultBranch: 'main', refs, pullRequests }),
          'list',
        );
      },
      prepare: (request, done) => {
        this.prepared.push(request);
        const ref = request.revision.ref.replace(/^HEAD$/, 'refs/heads/main');
        const head = this.refs.get(ref)?.commit ?? '';
        const revision = { ...request.revision, ref, commit: request.revision.commit || head };
        const outcome = this.outcome(request);
        // Commits descend from each other in alphabetical order.
        const isRewind = revision.commit < request.previous;
        return later(
          () =>
            done(
              outcome instanceof Error
                ? outcome
                : { revision, head, isRewind, outcome, warnings: [] },
            ),
          'prepare',
        );
      },
    };
  }
}

export class Following extends Schedules {
  readonly server: FakeServer;
  /** The calls that get no answer for now. */
  stalled: keyof Repositories | undefined;
  readonly #answers = new Map<() => void, keyof Repositories>();
  #followers: Runner | undefined;

  constructor(server = new FakeServer(), cell?: TestCell) {
    super('2026-05-01T02:00', cell);
    this.server = server;
    this.newLeader();
  }

  newLeader(): void {
    this.#followers?.stop();
    const followers = new Followers({
      context: { now: () => this.wall, note: () => undefined },
      port: this.server.port((answer, call) => {
        this.#answers.set(answer, call);
        return () => void this.#answers.delete(answer);
      }),
      state: () => this.cell.state,
      propose: (command, done) => {
        // Every write may be sent twice.
        for (const copy of [command, command])
          assert.notEqual(this.cell.apply({ ...copy, wall: this.wall }).type, 'error');
        done();
      },
    });
    const state = () => this.cell.state;
    this.#followers = runnerOf(state, () => this.wall, { followers });
  }

  follow(more: Partial<RepositorySettings> = {}, on: Partial<TriggerSettings> = {}): this {
    assert.deepEqual(this.put({ ...on, repository: { ...settings, ...more } }, standInRun('t')), {
      type: 'ok',
    });
    return this.work(1);
  }

  work(seconds = 30, stepSeconds = 1): this {
    for (let passed = 0; passed < seconds; passed += stepSeconds) {
      this.pass(1000 * stepSeconds);
      this.#followers!.tick();
      for (const [answer, call] of this.#answers)
        if (call !== this.stalled && this.#answers.delete(answer)) answer();
    }
    isWhole(this.cell);
    return this;
  }

  deliver(revision: Revision, before?: string): Reply {
    const { name, id: row, version } = this.view();
    const changes = [{ revision, ...(before !== undefined && { before: { commit: before } }) }];
    return this.cell.apply({
      type: 'revisions',
      wall: this.wall,
      name,
      row,
      version,
      from: 'delivery',
      changes,
    });
  }

  /** Changes the server, and delivers the change. */
  push(revision: Revision, before?: string): this {
    assert.deepEqual(this.deliver(this.server.push(revision), before), { type: 'ok' });
    return this;
  }

  answer(verb: 'approve' | 'reject', run = this.runs.at(-1)!.number): this {
    this.cell.apply({ type: 'waits', runs: [run] });
    assert.equal(
      this.cell.refusal({ type: 'answer', run, verb, name: 'approve', values: {}, by: 'ada' }),
      '',
    );
    return this;
  }

  get runs(): RunRecord[] {
    return [...this.cell.state.runs.values()].filter(
      ({ cancelCode }) => cancelCode !== 'duplicate',
    );
  }

  /** Checks the commit of each run, its role unless it is a pipeline, and its phase unless it is queued. */
  hasRuns(...expected: string[]): void {
    const found = this.runs.map(({ spec: { occasion }, phase }) =>
      `${occasion!.build!.revision.commit} ${occasion!.build!.role} ${phase}`.replace(
        / pipeline| queued/g,
        '',
      ),
    );
    assert.deepEqual(found, expected);
  }
}

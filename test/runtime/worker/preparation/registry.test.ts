/** What follows from the order of the real preparation steps. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { wait, type Flow } from '../../../../src/runtime/flow.ts';
import { command } from '../../../executor/harness.ts';
import { file } from '../../blobs/blob-lab.ts';
import { gateBench, noFiles, success } from './gate-bench.ts';

const spec: Partial<ModuleSpec> = {
  packages: {} as NonNullable<ModuleSpec['packages']>,
  caches: [{ key: 'deps', restoreKeys: [], paths: ['lib'], policy: 'pull', when: 'on_success' }],
};

/** Starts a module with packages and a cache. The request named `stalled` gets no answer. */
function startWithPackages(t: TestContext, stalled: string) {
  const events: string[] = [];
  const request = (name: string, answer: () => void): void => {
    events.push(name);
    if (name !== stalled) answer();
  };
  const answered = (name: string): Flow => wait((done) => request(name, done));
  const bench = gateBench(t, {
    images: {
      *pin(_execution, asking) {
        if (stalled === 'pin') asking(() => events.push('withdraw'));
        yield* answered('pin');
        const notes = { warnings: ['old image'], remarks: ['image chosen'] };
        return { type: 'pinned', names: [], request: undefined, images: [], ...notes };
      },
      *fetch(_execution, _pinned, hold) {
        yield* answered('install');
        hold(() => events.push('release'));
        return { type: 'ready', fields: {} };
      },
    },
    caches: {
      find: (_scopes, _keys, done) => request('find', () => done(undefined)),
      stored: () => [],
    },
  });
  const execution = command('true', { spec });
  bench.start(execution);
  bench.lab.run(100);
  return { ...bench, execution, events };
}

test('a plain module starts synchronously, with the execution that was passed in', (t) => {
  const { start, started } = gateBench(t);
  const execution = command('true');
  start(execution);
  assert.equal(started[0]?.[0], execution);
});

test('a step that fails immediately is not reported before `start` has returned', (t) => {
  const error = { code: 'MODULE_SPAWN', message: 'this node cannot install packages' };
  const { lab, start, outcomes } = gateBench(t, {
    images: { pin: () => wait((done) => done({ type: 'ended', error })) },
  });
  start(command('true', { spec }));
  assert.equal(outcomes.length, 0);
  lab.run(10);
  assert.deepEqual(outcomes[0]!.error, error);
});

test('no checkpoint is fetched before the leader has answered the request for pins', (t) => {
  const checkpoint = { kind: 'tree', cid: file(1).cid, name: '', size: 1, count: 1 } as const;
  for (const isAnswered of [false, true]) {
    const bench = gateBench(t, {
      images: {
        pin: () =>
          wait((done) => {
            const empty = { names: [], images: [], warnings: [], remarks: [] };
            if (isAnswered) done({ type: 'pinned', request: undefined, ...empty });
          }),
      },
    });
    const { mock } = t.mock.method(bench.node.runtime!.blobs, 'fetch', () => () => undefined);
    bench.start(command('true', { spec }), { ...noFiles, checkpoint });
    bench.lab.run(100);
    assert.equal(mock.callCount(), isAnswered ? 1 : 0);
  }
});

test("a note has the warnings, the module's own remark, the caches and the images, in that order", (t) => {
  const { finish, outcomes, events } = startWithPackages(t, '');
  assert.deepEqual(events, ['pin', 'install', 'find']);
  finish({ ...success, remark: 'own' });
  assert.match(outcomes[0]!.remark!, /old image; own; cache deps not found; image chosen$/);
  assert.equal(events.at(-1), 'release');
});

for (const [stalled, expected] of Object.entries({
  pin: ['pin', 'withdraw'],
  install: ['pin', 'install'],
  find: ['pin', 'install', 'find', 'release'],
}))
  test(`a cancellation during \`${stalled}\` leaves no request or package behind`, (t) => {
    const { cancel, execution, events, outcomes } = startWithPackages(t, stalled);
    cancel(execution);
    assert.deepEqual(events, expected);
    assert.equal(outcomes[0]!.error!.code, 'MODULE_CANCELLED');
  });

/** What the run of a commit may use: secrets, caches, processes and concurrency groups. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { keyOf } from '../../../../src/core/cell/lookups/keys.ts';
import { ISOLATION_TOOL, ownTools } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { write } from '../../../../src/features/notifications/core/rows.ts';
import type { ModuleSpec, RunSpec } from '../../../../src/core/cell/spec/types.ts';
import type { RunRecord, SessionRecord } from '../../../../src/core/cell/state/state.ts';
import { submitterOf } from '../../../../src/core/cell/submitter.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { secretEnvironment } from '../../../../src/executor/node/variable-secrets.ts';
import { evaluateEnv } from '../../../../src/pipeline/expressions/expressions.ts';
import type { Revision } from '../../../../src/records/automation/repository.ts';
import { assignItemOf } from '../../../../src/runtime/leader/claims/assigner.ts';
import { executionOf } from '../../../../src/runtime/worker/execution.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { branch, Following, pull } from './following.ts';

const grants = [{ secret: 'KEY', branches: ['main', 'release/*'], tags: ['v*'] }];

function following(own: Partial<ModuleSpec>, more: Partial<RunSpec> = {}) {
  const ci = new Following();
  const value = encodeValue('secrets', { sealed: 'sealed', by: '', at: 0 });
  ci.cell.apply({ type: 'put', table: 'secrets', key: 'KEY', row: '', value });
  ci.server.outcome = ({ event, revision: { commit } }) => {
    const git = { branch: '', tag: '', commit, dirty: false, event };
    const run = { ...spec([module('test', [], own)]), git, ...more };
    return { type: 'run', spec: run, overlap: 'default' };
  };
  ci.follow({ grants, pollMs: 0 });
  const itemOf = (run: RunRecord) => assignItemOf(ci.cell.state, run.modules[0]!, 1);
  return {
    ci,
    sent: (run: RunRecord) => itemOf(run).secrets!.list.flatMap(({ sealed }) => sealed),
    execution: (run: RunRecord) => executionOf(itemOf(run), run.runId, run.spec),
    build: (revision: Revision): RunRecord => {
      ci.push(revision).work(3);
      if (revision.pullRequest?.isFork) ci.answer('approve').work(3);
      assert.deepEqual(ci.runs.at(-1)!.spec.occasion!.build!.revision, revision);
      return ci.runs.at(-1)!;
    },
    rerun: ({ number: run }: RunRecord): RunRecord => {
      ci.cell.apply({ type: 'cancel', run, reason: '' });
      assert.equal(ci.rerun(run).type, 'run');
      return ci.runs.at(-1)!;
    },
  };
}

test('a secret is sent only for the branches and tags of its grant', () => {
  const { build, sent } = following({ secrets: ['KEY'] });
  const tag = (name: string) => ({ ref: `refs/tags/${name}`, commit: 'b' });
  for (const revision of [branch('b'), branch('b', 'release/1'), tag('v1'), pull('b', false, 1)])
    assert.deepEqual(sent(build(revision)), ['sealed'], revision.ref);
  const pullRequest = { number: 2, head: 'topic', base: 'main', isFork: false };
  const intoMain = { ...pull('b', false, 2), pullRequest };
  for (const revision of [branch('b', 'v1'), tag('main'), intoMain, pull('b')])
    assert.deepEqual(sent(build(revision)), [], revision.ref);
});

test('reading a denied secret is an error, even if the node has such a variable', () => {
  const { build, execution } = following({ secrets: ['KEY'], variableSecrets: ['KEY'] });
  const denied = execution(build(branch('b', 'topic')));
  const context = { params: {}, needs: {}, deniedSecrets: denied.deniedSecrets! };
  const message = /the branch topic may not use the secret KEY.*--allow-secret '?KEY=topic/;
  const refusal = { code: 'SECRET_UNAVAILABLE', message };
  assert.throws(() => evaluateEnv({ A: '${{ secrets.KEY }}' }, context), refusal);
  const indirect = { A: "${{ format('{0}', env.B) }}", B: '${{ secrets.KEY }}' };
  assert.throws(() => evaluateEnv(indirect, { ...context, secrets: { OTHER: 'x' } }), refusal);
  assert.deepEqual(evaluateEnv({ A: "${{ false && secrets.KEY || 'x' }}" }, context), { A: 'x' });
  const formatted = { A: "${{ format('Bearer {0}', secrets.KEY) }}" };
  assert.throws(() => evaluateEnv(formatted, { ...context, secrets: { OTHER: 'x' } }), message);
  const secrets = [{ name: 'KEY', value: 'of the node' }];
  assert.throws(() => secretEnvironment({ ...denied, secrets }, 'n'), message);
});

test('a rerun gains no secret, and loses one that was withdrawn', () => {
  const { ci, build, sent, rerun } = following({ secrets: ['KEY'] });
  assert.deepEqual(sent(rerun(build(pull('f')))), []);
  const again = rerun(build(branch('b')));
  assert.deepEqual(sent(again), ['sealed']);
  ci.follow({ pollMs: 0 });
  assert.deepEqual(sent(rerun(again)), []);
});

test("a commit's pipeline cannot be repeated as an ordinary run", () => {
  const { ci, build } = following({ secrets: ['KEY'] });
  const { spec: copy, number: run } = build(pull('f'));
  const refusal = /can only be rerun as it is/;
  const reply = ci.cell.apply({ type: 'submit', requestKey: 'copy', spec: copy });
  assert.match(JSON.stringify(reply), refusal);
  ci.cell.apply({ type: 'cancel', run, reason: '' });
  ci.change('remove');
  assert.match(JSON.stringify(ci.rerun(run)), refusal);
});

test('an ordinary run cannot take the results of a build', () => {
  const { ci, build } = following({});
  for (const {
    number: run,
    runId,
    spec: { trigger },
  } of [pull('f'), branch('b')].map(build)) {
    ci.cell.apply({ type: 'cancel', run, reason: '' });
    for (const more of [{}, { trigger: trigger! }]) {
      const resumed = { ...spec([module('test')]), ...more, resumes: { run: runId, modules: [] } };
      const reply = ci.cell.apply({ type: 'submit', requestKey: 'resume', spec: resumed });
      assert.match(JSON.stringify(reply), /cannot be resumed/);
    }
  }
});

test("a commit's pipeline cannot be registered as another trigger", () => {
  const { ci, build } = following({});
  const copy = { ...spec([module('test')]), git: build(pull('f')).spec.git! };
  assert.match(JSON.stringify(ci.put({}, copy, 'copy')), /cannot be made from/);
});

test("a fork cannot call a function in the node's own process", () => {
  const { build } = following({ action: { type: 'registered', function: 'deploy' } });
  assert.match(build(pull('f')).spec.occasion!.build!.problem, /cannot call a registered function/);
  assert.equal(build(branch('b')).spec.occasion!.build!.role, 'pipeline');
});

test("a fork's run does not clear the delivery problems of its pipeline", () => {
  const { ci, build } = following({});
  const {
    number: run,
    spec: { name: pipeline },
  } = build(pull('f'));
  write(ci.cell.state, 'undelivered', 'hook', {
    name: '',
    pipeline,
    display: 'hook',
    error: 'refused',
    isFinal: true,
    failed: 1,
    dropped: 0,
  });
  ci.cell.apply({ type: 'cancel', run, reason: '' });
  assert.equal(ci.cell.state.tables.undelivered.rows.size, 1);
});

test('only builds with the same secrets share caches and processes, and forks share none', () => {
  const { ci, build, execution } = following({ cache: true });
  const names = ['main', 'release/1', 'one', 'two'];
  const runs = [...names.map((name) => branch('b', name)), pull('f'), pull('g')].map(build);
  const groups = (of: (run: RunRecord) => unknown): string =>
    runs.map((run) => runs.map(of).indexOf(of(run))).join('');
  const session = { capabilities: { os: 'linux', arch: 'x64', tools: ownTools } } as SessionRecord;
  const { state } = ci.cell;
  assert.equal(
    groups((run) => keyOf(state, run.modules[0]!, session, {}, 0)),
    '002245',
  );
  assert.equal(
    groups((run) => submitterOf(state, run)),
    '002245',
  );
  // A fork reads the dependency caches of branches without secrets.
  assert.equal(
    groups((run) => execution(run).trustedTrigger),
    '002222',
  );
  assert.equal(
    groups((run) => execution(run).isFork),
    '000044',
  );
});

test('a fork cancels no other run through its concurrency group, also when it is rerun', () => {
  const concurrency = { group: 'deploy', cancelInProgress: true, queue: 'single' } as const;
  const policy = { priority: 10, parallelMax: 0, barrier: 'none' } as const;
  const { build, rerun } = following({}, { concurrency, policy });
  const main = build(branch('b'));
  assert.equal(rerun(build(pull('f'))).spec.policy!.priority, 5);
  assert.equal(main.phase, 'queued');
});

test("a fork's run and its reruns require isolation, unless an admin has waived it", () => {
  const { ci, build, rerun } = following({});
  const isIsolated = ({ modules }: RunRecord) =>
    ISOLATION_TOOL in modules[0]!.requirement.requires.tools;
  const question = () => ci.runs.findLast(({ spec }) => spec.modules[0]!.wait)!.spec.modules[0]!;
  const earlier = build(pull('b', true, 2));
  assert.equal(isIsolated(earlier), false, 'the previous release applies this level');
  ci.cell.apply({ type: 'level', level: LEVEL });
  assert.ok(isIsolated(rerun(earlier)));
  assert.deepEqual([branch('b'), pull('b', false, 1)].map(build).map(isIsolated), [false, false]);
  assert.ok(isIsolated(rerun(build(pull('c')))));
  assert.doesNotMatch(question().wait!.message, /cluster key/);

  ci.follow({ pollMs: 0, trustsForks: true });
  const waiting = build(pull('d'));
  assert.ok(isIsolated(waiting), "a runner's waiver does not count");

  ci.isAdmin = true;
  ci.follow({ pollMs: 0, trustsForks: true });
  assert.equal(isIsolated(rerun(waiting)), false);
  const trusted = build(pull('e'));
  assert.equal(isIsolated(trusted), false);
  assert.match(question().wait!.message, /can read the cluster key/);

  ci.follow({ pollMs: 0 });
  assert.ok(isIsolated(rerun(trusted)));
});

/** Which changes since the earlier run make `--resume` repeat a success. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  planCheckpoints,
  planResume,
  staleRecord,
  staleResults,
  type Verdict,
} from '../../../../src/pipeline/compile/partial-runs/resume-plan.ts';
import { withRenewedApprovals } from '../../../../src/pipeline/compile/partial-runs/renewed-approvals.ts';
import { checkEffects, reportLines } from '../../../../src/cli/commands/resume/report.ts';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { subjectOf } from '../../../../src/core/cell/cache/parts.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { cids, list, over } from '../../../core/cell/support/foreach-cells.ts';

const TEXT = `
params: { crf: { default: '23' }, other: { default: a } }
modules:
  build: { run: 'make \${{ params.crf }}', timeout: 1m, outputs: { app: app } }
  sweep: { foreach: [1, 2, 3], run: 'try \${{ item }}' }
  deploy: { needs: [build], run: deploy, effectful: true }
`;
const none = { rerun: new Set<string>(), reuse: new Set<string>() };

/** Plans the resumption of a run in which only the second item of `sweep` failed. */
async function plan(from: string, to: string, overrides = none, before = TEXT): Promise<Verdict[]> {
  const compared = async (text: string) => ({
    spec: await compileRun(await loadPipeline({ text, directory: null })),
    files: new Map(),
  });
  assert.ok(before.includes(from));
  const successes = new Map(
    Object.entries({ build: new Set([0]), sweep: new Set([0, 2]), deploy: new Set([0]) }),
  );
  const then = { ...(await compared(before)), successes, finished: new Set(['build', 'deploy']) };
  return planResume(await compared(before.replace(from, to)), then, overrides);
}

test('on resume, a module counts as changed only if its action, outputs or inputs change', async () => {
  const cases: [from: string, to: string, build: string][] = [
    ['1m', '2m', ''],
    ['default: a', 'default: b', ''],
    ["'23'", "'18'", 'parameter crf has changed'],
    ['make', 'gmake', 'its definition has changed'],
    ['app: app', 'app: bin/app', 'its definition has changed'],
    ['modules:', 'env: { CC: clang }\nmodules:', 'its definition has changed'],
  ];
  for (const [from, to, change] of cases)
    assert.equal((await plan(from, to))[0]!.change, change, to);
});

test('on resume, a module is reported as reused only if the cluster confirms it', async () => {
  const verdicts = (await plan('1m', '2m')).slice(0, 1);
  const report = (action: 'reuse' | 'unknown' | 'run'): string | undefined =>
    reportLines(verdicts, 'abcd', undefined, [
      { name: 'build', module: 'build', action, reason: 'WHY' },
    ])[1];
  assert.equal(report('reuse'), '  Reusing: build');
  assert.equal(report('unknown'), '  Not decided yet, because WHY: build');
  assert.equal(report('run'), '  Not reused, because WHY: build');
});

test("a checkpoint is kept only if its module's inputs are unchanged", async () => {
  const text = TEXT.replace('timeout:', 'checkpoint: state, timeout:');
  const compile = async (from: string, to: string) =>
    compileRun(await loadPipeline({ text: text.replace(from, to), directory: null }));
  const then = {
    spec: await compile('', ''),
    files: new Map(),
    successes: new Map(),
    finished: new Set<string>(),
  };
  const isKept = async (from: string, to: string): Promise<boolean> =>
    planCheckpoints(await compile(from, to), then, none)[0]!.entry !== undefined;
  assert.equal(await isKept('1m', '2m'), true);
  assert.equal(await isKept('make', 'gmake'), false);
  assert.equal(await isKept('default: a', 'default: b'), false);
});

test('resuming matches each item by value to at most one item of the earlier run', async () => {
  assert.deepEqual((await plan('[1, 2, 3]', '[3, 2, 4, 1, 1]'))[1]!.entry?.items, [3, 0, 0, 1, 0]);
});

test('a reordered item that reads its index is not reused, and prevents a resume if it is effectful', async () => {
  const text = TEXT.replace('${{ item }}', '${{ item.index }}');
  const moved = await plan('[1, 2, 3]', '[1, 3]', none, text);
  assert.deepEqual(moved[1]!.entry?.items, [1, 0]);
  const effects = await plan(
    '[1, 2, 3]',
    '[1, 3]',
    none,
    text.replace('3],', '3], effectful: true,'),
  );
  assert.throws(() => checkEffects(effects, 'abcd', none), /its items have other indexes/);
});

test('resuming requires a user decision if a successful effectful module depends on a changed module', async () => {
  const check = async (overrides: typeof none): Promise<void> =>
    checkEffects(await plan('make', 'gmake', overrides), 'abcd', overrides);
  await assert.rejects(check(none), /deploy is effectful.*its dependency build may run again/);
  await check({ ...none, rerun: new Set(['deploy']) });
  await check({ ...none, reuse: new Set(['deploy']) });
});

test('the refusal of a changed effect offers --reuse first, and mentions items', async () => {
  const text = TEXT.replace('3],', '3], effectful: true,');
  const items = await plan('try', 'retry', none, text);
  assert.throws(() => checkEffects(items, 'abcd', none), {
    message: /sweep is effectful and has items that succeeded in run abcd/,
    data: {
      hint: 'Add `--reuse sweep` to keep their results; the items that did not succeed still run. To repeat every item, add `--rerun sweep`.',
    },
  });
  const whole = await plan('run: deploy', 'run: ship');
  assert.throws(() => checkEffects(whole, 'abcd', none), {
    message: /deploy is effectful and succeeded in run abcd/,
    data: { hint: 'Add `--reuse deploy` to keep its result, or `--rerun deploy` to repeat it.' },
  });
});

test('resuming reports the pipeline changes that it ignores when reusing a result', async () => {
  const cases = [
    ['timeout: 1m', 'timeout: 2m', []],
    ['timeout: 1m', 'requires: { memory: 1GB }', ['`requires.memory`']],
    ['timeout: 1m', 'requires: { tools: [make] }', ['`requires`']],
    [', other: { default: a }', '', ['parameter other']],
  ] as const;
  for (const [from, to, ignored] of cases) {
    const [build] = await plan(from, to);
    assert.deepEqual([build!.change, build!.ignored.map(subjectOf)], ['', ignored]);
  }
});

const succeeded = { successes: new Map([['a', new Set([0, 1])]]), finished: new Set(['a']) };
const runOf = (sketch: Parameters<typeof module>[2]) => ({
  spec: spec([module('a', [], sketch)]),
  files: new Map<string, string[]>(),
});

test('a second resume still lists the changes that the first resume ignored', () => {
  const first = { ...runOf({ secrets: ['TOKEN'] }), ...succeeded };
  const now = runOf({ secrets: ['TOKEN'], requires: { memory: 64 } });
  const stale = staleRecord(planResume(now, first, none))!;
  const stored = { ...now.spec, resumes: { run: 'abcd', modules: [], stale } };
  const report = (reused: string[]): string | undefined => {
    const second = { ...now, ...succeeded, stale: staleResults(stored, new Set(reused)) };
    return reportLines(planResume(now, second, none), 'abcd', undefined).at(-1);
  };
  assert.equal(
    report(['a']),
    "  Reused results ignore any change to: `requires.memory`, secret TOKEN, the nodes' platforms and tool versions",
  );
  assert.equal(
    report([]),
    "  Reused results ignore any change to: secret TOKEN, the nodes' platforms and tool versions",
  );
});

test('a reordered item is reused if its function did not read its index', () => {
  const action = { type: 'python', bundle: 'f'.repeat(64), export: 'f', sourceName: 'f' } as const;
  const movable = new Map([['a', new Set([1])]]);
  const reused = (env: Record<string, string>): readonly number[] | undefined => {
    const then = { ...runOf({ action, env, ...over(list('x', 'y')) }), ...succeeded, movable };
    return planResume(runOf({ action, env, ...over(list('y', 'x')) }), then, none)[0]!.entry?.items;
  };
  assert.deepEqual(reused({}), [2, 0]);
  assert.deepEqual(reused({ AT: '${{ item.index }}' }), [0, 0]);
});

test('resuming detects that a file parameter has become executable', () => {
  const verdict = (env: Record<string, string>): Verdict => {
    const run = runOf({ env });
    const withFile = (kind: string) => {
      const tool = { kind, cid: cids[0]!, name: 'tool', size: 1, count: 1 };
      return { ...run, spec: { ...run.spec, params: { tool } } };
    };
    return planResume(withFile('program'), { ...withFile('file'), ...succeeded }, none)[0]!;
  };
  assert.equal(verdict({ TOOL: '${{ params.tool }}' }).change, 'parameter tool has changed');
  assert.deepEqual(verdict({}).ignored.map(subjectOf), ['parameter tool']);
});

test('approved items that repeat at another index need a new approval, and new items do not', async () => {
  const compared = async (items: string) => {
    const text = `modules:
      gate: { wait: approval }
      send: { needs: gate, foreach: [${items}], run: 'echo \${{ item.index }}' }`;
    return {
      spec: await compileRun(await loadPipeline({ text, directory: null })),
      files: new Map(),
    };
  };
  const successes = new Map(Object.entries({ gate: new Set([0]), send: new Set([0]) }));
  const then = { ...(await compared('a')), successes, finished: new Set(successes.keys()) };
  for (const [items, cause] of [
    ['b, a', 'send'],
    ['a, b', undefined],
    ['b', undefined],
  ] as const) {
    const now = await compared(items);
    const overrides = withRenewedApprovals(now.spec, planResume(now, then, none), [], none);
    assert.equal(overrides?.renewed?.get('gate'), cause, items);
  }
});

/** The key `wait`. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { specProblem } from '../../../src/core/cell/spec/run-spec.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { planResume } from '../../../src/pipeline/compile/partial-runs/resume-plan.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';

const text = `
params: { v: { default: one } }
modules:
  a: { wait: approval }
  b: { wait: { message: 'Ship \${{ params.v }}?' }, timeout: 2d }
  c: { wait: { event: scanned } }
  d: { wait: { duration: 90s } }`;

test('`wait` modules have no default timeout and survive serialisation', async () => {
  const pipeline = await loadPipeline({ text });
  const spec = await compileRun(pipeline);
  assert.deepEqual(
    spec.modules.map(({ wait, timeoutMs }) => [...Object.values(wait!), timeoutMs]),
    [
      ['approval', '', 0, '', 0],
      ['approval', '', 0, 'Ship one?', 172_800_000],
      ['event', 'scanned', 0, '', 0],
      ['duration', '', 90_000, '', 0],
    ],
  );
  const printed = await loadPipeline({ text: JSON.stringify(pipelineToJson(pipeline)) });
  assert.deepEqual((await compileRun(printed)).modules, spec.modules);
  const modules = Array.from({ length: 257 }, (_, at) => ({ ...spec.modules[0]!, name: `m${at}` }));
  assert.equal(specProblem({ ...spec, modules })?.code, 'PIPELINE_INVALID');
});

test('rejects invalid `wait` settings', async () => {
  const cases = {
    'wait: yes': /does not say what to wait for/,
    'wait: {}': /does not say what to wait for/,
    'wait: { event: a, duration: 1s }': /has both `event` and `duration`/,
    'wait: { event: a b }': /not a valid event name/,
    'wait: { approvers: [] }': /names nobody/,
    'wait: { approvers: null }': /must be a string/,
    'wait: { approvers: "${{ params.who }}" }': /not a valid name/,
    'wait: { approvers: ada, event: a }': /is no approval/,
    'wait: { evnt: a }': /unknown key `evnt`/,
    'wait: { message: "${{ needs.x.outputs.y }}" }': /`needs` is not known/,
    'wait: { message: "${{ params.nope }}" }': /nope/,
    'wait: approval, run: deploy': /`run` cannot be used with `wait`/,
    'wait: approval, foreach: [1, 2]': /`foreach` cannot be used with `wait`/,
    'wait: approval, cache: true': /`cache` cannot be used with `wait`/,
  };
  for (const [keys, message] of Object.entries(cases))
    await assert.rejects(loadPipeline({ text: `modules: { a: { ${keys} } }` }), message, keys);
});

test("a `wait` in a reusable pipeline can use that pipeline's parameters", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-wait-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'part.yaml'), text);
  const file = join(directory, 'main.yaml');
  writeFileSync(file, 'modules: { p: { uses: ./part.yaml, with: { v: two } } }');
  const spec = await compileRun(await loadPipeline(file));
  assert.equal(spec.modules.find(({ name }) => name === 'p/b')?.wait?.message, 'Ship two?');
  assert.equal(specProblem(spec), undefined);
});

test('`approvers` survive a reusable pipeline and serialisation, and are asked again by --resume', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-wait-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'part.yaml'), 'modules: { a: { wait: { approvers: ada } } }');
  const file = join(directory, 'main.yaml');
  writeFileSync(
    file,
    'modules: { p: { uses: ./part.yaml }, b: { wait: { approvers: [ada, root@n] } } }',
  );
  const pipeline = await loadPipeline(file);
  const printed = await loadPipeline({ text: JSON.stringify(pipelineToJson(pipeline)) });
  const spec = await compileRun(pipeline);
  for (const { modules } of [spec, await compileRun(printed)]) {
    const approversOf = (name: string) => modules.find((one) => one.name === name)!.wait!.approvers;
    assert.deepEqual([approversOf('p/a'), approversOf('b')], [['ada'], ['ada', 'root@n']]);
  }
  const files = new Map();
  const then = { spec, files, successes: new Map([['b', new Set([0])]]), finished: new Set(['b']) };
  const [verdict] = planResume({ spec, files }, then, { rerun: new Set(), reuse: new Set(['b']) });
  assert.match(verdict!.change, /approvers must answer/);
});

test('a resumed run needs a new approval if any parameter has changed, even with --reuse', async () => {
  const spec = await compileRun(await loadPipeline({ text }));
  const files = new Map();
  const then = { spec, files, successes: new Map([['a', new Set([0])]]), finished: new Set(['a']) };
  const overrides = { rerun: new Set<string>(), reuse: new Set(['a']) };
  const change = (v: string): string =>
    planResume({ spec: { ...spec, params: { v } }, files }, then, overrides)[0]!.change;
  assert.equal(change('one'), '');
  assert.match(change('two'), /parameters .* have changed/);
});

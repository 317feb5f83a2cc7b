/**
 * Validating a pipeline's text reports everything that is known before it runs, and neither runs
 * nor stores anything.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { OfferedNode } from '../../../src/core/plan/explain/unplaceable.ts';
import { isSkeinError } from '../../../src/errors.ts';
import { pipelineCheckSchema, type PipelineCheckJson } from '../../../src/http/views/pipelines.ts';
import { checkPipelineText } from '../../../src/http/submissions/check.ts';
import { SubmissionThreads } from '../../../src/http/submissions/threads.ts';
import type { BlobPlace } from '../../../src/pipeline/files/params/param-files.ts';
import { FakeNode } from '../../support/fake-node.ts';

const nodes: readonly OfferedNode[] = new FakeNode(['anser', 'branta']).members.map(
  ({ nodeId, name, state, capabilities }) => ({
    nodeId,
    name,
    state,
    capabilities: { ...capabilities, tools: { git: '2.43' } },
  }),
);
/** A blob store that fails the test if it is used. */
const place = new Proxy({} as BlobPlace, {
  get: (_target, method) => () => assert.fail(`${String(method)} was called`),
});
const body = (value: unknown): Uint8Array<ArrayBuffer> =>
  new TextEncoder().encode(JSON.stringify(value));
const check = async (
  pipeline: string,
  more: object = {},
  on: readonly OfferedNode[] = nodes,
): Promise<PipelineCheckJson> =>
  pipelineCheckSchema.parse(await checkPipelineText(body({ pipeline, ...more }), on, place));

test("validation reports a valid pipeline's parameters, steps and unschedulable modules", async () => {
  const found = await check(`
name: film
params:
  src: { type: file, description: What to encode }
  cover: { type: file, default: cover.jpg }
  crf: { type: integer, min: 0, max: 51, default: 23 }
  preset: { enum: [fast, slow], default: fast }
  ratio: { type: number, default: 0.50 }
  dry: { type: boolean, default: false }
modules:
  cut: { run: cut, description: Cuts, inputs: { SRC: '\${{ params.src }}' } }
  encode: { needs: [cut], run: encode, requires: { tools: { ffmpeg: '>=6' } } }
  look: { needs: [cut], run: look, requires: { tools: { exiftool: '*' } } }
`);
  assert.equal(found.valid, true);
  assert.deepEqual(
    found.params.map(({ name, type, required, default: usual }) => [name, type, required, usual]),
    [
      ['src', 'file', true, null],
      // The default is a path on the author's host, so the parameter is required.
      ['cover', 'file', true, 'cover.jpg'],
      ['crf', 'integer', false, 23],
      ['preset', 'string', false, 'fast'],
      ['ratio', 'number', false, '0.50'],
      ['dry', 'boolean', false, false],
    ],
  );
  assert.deepEqual(
    found.steps.map(({ name, needs, wave }) => [name, needs, wave]),
    [
      ['cut', [], 1],
      ['encode', ['cut'], 2],
      ['look', ['cut'], 2],
    ],
  );
  assert.equal(found.steps[0]?.description, 'Cuts');
  assert.deepEqual(found.unplaced, [
    {
      modules: ['encode'],
      count: 1,
      text: 'requires tool ffmpeg >=6, which no online node has (closest match: anser lacks tool ffmpeg >=6)',
    },
  ]);
  assert.deepEqual(found.assumedTools, ['exiftool']);
});

test('pipeline validation locates every error and suggests a command if the pipeline needs local files', async () => {
  const wrong = await check('modules:\n  a: { rnu: x }\n  b: { run: x, needs: [c] }\n');
  assert.deepEqual(
    wrong.problems.map(({ line, column, message }) => [line, column, message]),
    [
      [2, 3, 'module `a` has nothing to run'],
      [2, 8, 'unknown key `rnu` in module `a`'],
      [3, 24, 'module `b` needs `c`, which does not exist'],
    ],
  );
  assert.deepEqual([wrong.valid, wrong.problemsCount, wrong.params], [false, 3, []]);
  const beside = await check('source: .\nmodules: { a: { uses: ./a.ts } }\n', {
    file: "my film's.yaml",
  });
  assert.deepEqual(
    beside.problems.map(({ hint }) => hint.split(',')[0]),
    Array.from(
      { length: 2 },
      () => String.raw`submit it with ${'`'}skein run 'my film'\''s.yaml'${'`'}`,
    ),
  );
  assert.equal((await check('modules: [')).valid, false);
});

test('validates supplied parameters and reports errors by parameter name', async () => {
  const text = 'params: { crf: { type: integer, max: 51 } }\nmodules: { a: { run: x } }';
  const found = await check(text, { params: { crf: 99 } });
  assert.deepEqual([found.valid, found.params.length], [false, 1]);
  assert.deepEqual(
    found.problems.map(({ param, message, line }) => [param, message, line]),
    [['crf', 'parameter `crf` must be at most 51', 0]],
  );
});

test('pipeline validation distinguishes drained or unresponsive nodes from those that do not meet a requirement', async () => {
  const all = (state: OfferedNode['state']): OfferedNode[] =>
    nodes.map((node) => ({ ...node, state }));
  const text = async (on: readonly OfferedNode[]): Promise<string | undefined> =>
    (await check('modules: { a: { run: x } }', {}, on)).unplaced[0]?.text;
  assert.equal(await text(nodes), undefined);
  assert.match((await text(all('draining')))!, /^all 2 nodes are drained$/);
  assert.match((await text(all('suspect')))!, /^all 2 nodes are not responding$/);
  assert.equal(await text(all('dead')), 'no node is connected');
});

test('validating a 3,000-module pipeline reports the full count but truncates the module list [full]', async () => {
  const lines = Array.from(
    { length: 3000 },
    (_, i) => `  m${i}: { run: x, requires: { labels: [rocket] } }`,
  );
  const found = await check(`modules:\n${lines.join('\n')}\n`);
  assert.deepEqual([found.modules, found.waves, found.steps.length], [3000, 1, 100]);
  assert.deepEqual([found.unplaced[0]?.count, found.unplaced[0]?.modules.length], [3000, 10]);
});

test('pipeline validation gives the same result in a worker thread and rejects non-pipeline input [full]', async () => {
  const threads = new SubmissionThreads({ place });
  try {
    const given = { pipeline: 'modules: { a: { run: x } }' };
    assert.deepEqual(
      await threads.check(body(given), nodes),
      await checkPipelineText(body(given), nodes, place),
    );
    for (const wrong of [{ spec: {} }, { pipeline: '' }, [], null])
      await assert.rejects(threads.check(body(wrong), nodes), (error) =>
        isSkeinError(error, 'REQUEST_INVALID'),
      );
  } finally {
    threads.close();
  }
});

test('pipeline validation uses parameter values to count items and find skipped or unschedulable modules', async () => {
  const pipeline = `
params: { ship: { type: boolean, default: false }, tag: {}, sizes: { default: '[1, 2]' } }
concurrency: release
modules:
  test: { foreach: '\${{ params.sizes }}', continue-on-error: true, run: x }
  deploy: { needs: test, if: params.ship, requires: { labels: [prod] }, run: x }
  tell: { needs: deploy, run: x }
  tidy: { needs: tell, if: always(), run: x }
  behind: { needs: tidy, run: x }
  tagged: { if: params.tag, run: x }
`;
  const usual = await check(pipeline);
  const steps = new Map(usual.steps.map((step) => [step.name, step]));
  assert.deepEqual(
    usual.steps.filter(({ skipped }) => skipped === true).map(({ name }) => name),
    ['deploy', 'tell', 'behind'],
  );
  assert.deepEqual([steps.get('test')?.items, steps.get('test')?.continueOnError], [2, true]);
  assert.equal(steps.get('tidy')?.if, 'always()');
  assert.match(steps.get('tidy')?.node ?? '', /^(anser|branta)$/);
  assert.deepEqual([usual.unplaced, usual.concurrency?.group], [[], 'release']);
  const shipped = await check(pipeline, { params: { ship: true, tag: 'v1', sizes: '[1]' } });
  assert.deepEqual(shipped.unplaced[0]?.modules, ['deploy']);
  assert.equal(shipped.steps[0]?.items, 1);
  assert.ok(shipped.steps.every(({ skipped }) => skipped === undefined));
});

test('the plan marks skipped modules anywhere in the graph, for any number of nodes', async () => {
  const off = 'if: false, run: ls';
  for (const [modules, skipped] of [
    [`a: { run: ls }, b: { ${off} }`, 'b'],
    [`a: { ${off} }, b: { ${off} }, c: { ${off} }`, 'abc'],
    [`a: { run: ls }, b: { ${off}, foreach: [1, 2] }, c: { ${off}, foreach: [] }`, 'bc'],
    [`a: { run: ls, foreach: [] }, b: { ${off}, strategy: { matrix: { x: [1, 2] } } }`, 'b'],
    [`a: { ${off} }, b: { needs: a, run: ls }, c: { needs: a, if: always(), run: ls }`, 'ab'],
    [`a: { run: ls }, b: { needs: a, run: ls }, c: { needs: a, if: failure(), run: ls }`, 'c'],
  ])
    for (const count of [0, 1, 2]) {
      const { valid, steps } = await check(`modules: { ${modules} }`, {}, nodes.slice(0, count));
      const names = steps.filter((step) => step.skipped === true).map(({ name }) => name);
      assert.deepEqual([valid, names.join('')], [true, skipped], modules);
    }
});

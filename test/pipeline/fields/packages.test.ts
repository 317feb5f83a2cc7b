/** The `packages` key: what it compiles to, what a node requests for it, and what is refused. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { PACKAGES_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { packageRequestWith } from '../../../src/executor/node/package-request.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { command } from '../../executor/harness.ts';
import { folderWith, load } from '../helpers.ts';

const requestOf = packageRequestWith(evaluateEnv, 'node');
const WITH_FILE = 'defaults: { packages: e.yml }\nmodules: { a: { run: a } }';

async function loadWith(t: TestContext, text: string, files: Record<string, string>) {
  return loadPipeline(path.join(await folderWith(t, { ...files, 'p.yaml': text }), 'p.yaml'));
}

test('defaults apply only to modules that can have packages and list none', async () => {
  const spec = await compileRun(
    await load(`
defaults: { packages: [jq] }
modules:
  a: { run: a }
  b: { steps: [{ run: b }], packages: [python>=3.10,<3.13, r-base 4.4.* *_1, "bio::x[build=a*]"] }
  c: { run: c, packages: [] }
  d: { run: d, container: app }
  e: { call: f }
`),
  );
  assert.deepEqual(
    spec.modules.map(({ packages }) => packages?.specs),
    [
      ['jq'],
      ['python>=3.10,<3.13', 'r-base 4.4.* *_1', 'bio::x[build=a*]'],
      undefined,
      undefined,
      undefined,
    ],
  );
  assert.deepEqual(spec.modules[0]!.requires.tools, { [PACKAGES_TOOL]: '*' });
});

test('explains a version range that YAML cannot read', async () => {
  for (const range of ['a>=1,!=2', 'a<2,>=1'])
    await assert.rejects(load(`modules:\n  a:\n    packages: [${range}]\n`), /package in quotes/);
});

test('an expression keeps the spelling of a number, and yields only a package', async () => {
  const pipeline = await load(`
params: { v: { type: number, default: 3.10 }, tool: { type: string } }
modules: { a: { run: a, packages: ["python=\${{ params.v }}", "\${{ params.tool }}"] } }`);
  const specsWith = async (tool: string) => {
    const { modules, params } = await compileRun(pipeline, { tool });
    return requestOf({ ...command('a'), spec: modules[0]!, params }).specs;
  };
  assert.deepEqual(await specsWith('ruamel.yaml'), ['python=3.10', 'ruamel.yaml']);
  for (const tool of ['', '--help', 'jq ffmpeg', 'jq=', 'e.yml', './a', 'a\nb'])
    await assert.rejects(specsWith(tool), { code: 'PACKAGES_FAILED' }, tool);
});

test('an environment file is not needed again after it was read', async (t) => {
  const pipeline = await loadWith(t, WITH_FILE, {
    'e.yml':
      'name: x\nchannels: [b, a]\ndependencies:\n  - python=3.10 # old\n  - _mutex=4.5=2_gnu\n',
  });
  const printed = await load(JSON.stringify(pipelineToJson(pipeline)));
  const stored = await loadPipeline({
    text: WITH_FILE,
    directory: null,
    envFiles: pipeline.origin.envFiles,
  });
  for (const { modules } of [pipeline, printed, stored])
    assert.deepEqual(modules[0]!.packages, {
      specs: ['python=3.10', '_mutex=4.5=2_gnu'],
      channels: ['b', 'a'],
    });
  await assert.rejects(loadPipeline({ text: WITH_FILE, directory: null }), /without its files/);
});

test('refuses the parts of an environment file that would be dropped', async (t) => {
  const cases = {
    'dependencies: [a, { pip: [b] }]': /e\.yml:1:19 .*`pip` section/,
    'dependencies: [{ pip: [b>=2, -e .] }]': /`pip install 'b>=2' -e \.`/,
    'dependencies: [a]\nvariables: { A: b }': /module's `env`/,
    'dependencies:\n- a  # [win]': /e\.yml:2:6 selectors/,
    'dependencies:\n- sel(win): a': /selectors/,
    'dependencies:\n- a=${{ params.v }}': /expressions/,
    'dependencies: [a]\nchannels: ["https://u:p@localhost/c"]': /credentials/,
    '': /at least one package/,
  };
  for (const [text, message] of Object.entries(cases))
    await assert.rejects(loadWith(t, WITH_FILE, { 'e.yml': text }), message);
});

test('a Python function gets its interpreter from its packages, and never from uv too', async (t) => {
  const compile = async (head: string) =>
    compileRun(
      await loadWith(t, 'modules: { a: { uses: ./f.py#f, packages: [python-dateutil] } }', {
        'f.py': `${head}def f(ctx):\n    pass\n`,
      }),
    );
  const spec = (await compile('')).modules[0]!;
  assert.equal(spec.requires.tools['python3'], undefined);
  assert.deepEqual(requestOf({ ...command('a'), spec }).specs, ['python-dateutil', 'python>=3.9']);
  await assert.rejects(compile('# /// script\n# dependencies = []\n# ///\n'), /PEP 723/);
});

test('a module with the label `gpu` gets GPU builds, although it is assigned no device', async () => {
  const text = 'modules: { a: { run: a, packages: [jax], requires: { labels: [gpu] } } }';
  const spec = (await compileRun(await load(text))).modules[0]!;
  assert.equal(requestOf({ ...command('a'), spec }).usesGpus, true);
});

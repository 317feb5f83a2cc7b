/** Goal: a Python file is bundled with exactly what it can import, without any Python. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { attachedFilesOf } from '../../../src/pipeline/compile/origin.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { bundlePython, type PythonBundle } from '../../../src/pipeline/python/bundle.ts';
import { pythonReads } from '../../../src/pipeline/python/context-reads.ts';
import { outlineOf } from '../../../src/pipeline/python/outline.ts';
import { failure, folderWith, load, problemsOf } from '../helpers.ts';

type Files = Readonly<Record<string, string | Uint8Array>>;

/** Bundles the first file. */
function bundle(files: Files): Promise<PythonBundle> {
  const root = path.resolve('/project');
  const [entry = ''] = Object.keys(files);
  const below = (place: string): string => path.relative(root, place).replaceAll('\\', '/');
  return bundlePython(path.join(root, entry), `./${entry}`, {
    read: async (file) => Buffer.from(files[below(file)]!),
    list: async (directory) => {
      const prefix = directory === root ? '' : `${below(directory)}/`;
      const inside = Object.keys(files).filter((file) => file.startsWith(prefix));
      return inside.map((file) => file.slice(prefix.length).replace(/\/.*/, '/'));
    },
  });
}

const project = {
  'a.py': 'import b',
  'b.py': 'import a',
  'c.py': '',
  'pkg/__init__.py': '',
  'pkg/x.py': 'from . import y\nfrom .sub.z import Z',
  'pkg/y.py': '',
  'pkg/sub/__init__.py': '',
  'pkg/sub/z.py': 'from .. import y',
  'pkg.py': 'the package wins',
  'space/m.py': '',
  'space/n.py': '',
};
const wholePackage = 'pkg/__init__.py pkg/sub/__init__.py pkg/sub/z.py pkg/x.py pkg/y.py';

test('a Python bundle contains exactly the local modules that its entry file imports', async () => {
  const cases: readonly (readonly [code: string, bundled: string])[] = [
    ['import os, numpy as np', ''],
    ['import os, a as c', 'a.py b.py'],
    ['def f():\n  from c import (\n    d,  # import a\n  )', 'c.py'],
    ['try: import c\nexcept ImportError: x = 1; import \\\n space.m', 'c.py space/m.py'],
    ['from space import n, missing', 'space/n.py'],
    ['import pkg.y', 'pkg/__init__.py pkg/y.py'],
    ['from pkg import x', wholePackage],
    ['from pkg import *', wholePackage],
    ['importlib.import_module(f"pkg.{name}")', wholePackage],
    ['__import__("c")', 'c.py'],
    ['"""\nimport a\n"""\n# import b\nx = "c"; y = \'\\\'import a\'', ''],
    ['x = f"{d["k"]:>{w}} {{ #"\nimport c', 'c.py'],
    ['x = rf"\\{y}" f"\\N{LEFT CURLY BRACKET}"\r\nimport c\r\n', 'c.py'],
  ];
  for (const [code, bundled] of cases) {
    const { files } = await bundle({ 'steps.py': code, ...project });
    assert.equal(Object.keys(files).join(' '), `${bundled} steps.py`.trim(), code);
  }
});

test('a Python file that imports from its own package is bundled as part of that package', async () => {
  for (const code of ['from . import y', 'from pkg import y', 'from . import z\nimport y']) {
    const { entry, files } = await bundle({ 'pkg/steps.py': code, ...project });
    assert.equal(entry, 'pkg/steps.py');
    assert.deepEqual(Object.keys(files), ['pkg/__init__.py', 'pkg/steps.py', 'pkg/y.py']);
  }
  const script = await bundle({ 'pkg/steps.py': 'import y', ...project });
  assert.equal(script.source, '{"entry":"steps.py","files":{"steps.py":"import y","y.py":""}}');
});

test('the bundle hash depends only on imported files', async () => {
  const hash = async (changed: Files): Promise<string> =>
    (await bundle({ 'steps.py': 'import a', ...project, ...changed })).hash;
  assert.notEqual(await hash({ 'b.py': 'import a # changed' }), await hash({}));
  assert.equal(await hash({ 'c.py': 'changed = 1' }), await hash({}));
});

test('rejects Python files that cannot be bundled unchanged', async () => {
  const cases: readonly (readonly [string | Uint8Array, RegExp])[] = [
    ['x = 1\ny = (\n', /a\.py:2 SyntaxError: '\(' was never closed/],
    ['\n\nx = "a\n"', /a\.py:3 SyntaxError: unterminated string/],
    [`x = ${'f"{'.repeat(5000)}`, /nested too deeply/],
    [Buffer.from('x = "\xe9"', 'latin1'), /a\.py is not UTF-8/],
    ['#!/bin/python\n# coding: latin-1\nx = "é"', /declares the encoding `latin-1`/],
  ];
  for (const [text, message] of cases) {
    const error = await failure(bundle({ 'steps.py': 'import a', 'a.py': text }), 'BUNDLE_FAILED');
    assert.match(error.message, message);
  }
  const many = Object.fromEntries(Array.from({ length: 2000 }, (_, at) => [`p/m${at}.py`, '']));
  await failure(bundle({ 'steps.py': 'from p import *', ...many }), 'REQUEST_TOO_LARGE');
});

test('a Python function must be defined, assigned or imported at the top level of its file', () => {
  const defining = [
    'def train(ctx): pass',
    '@cached\nasync def train(ctx):\n  pass',
    'class train: pass',
    'train = partial(fit, 1)',
    'train: Step = fit',
    'test, (train, _) = make()',
    'from lib import fit as train',
    'from lib import (a,\n train,)',
    'if fast:\n  def train(ctx): pass',
    'def f(): pass\ntry: from a import train\nexcept E: pass',
    'def setup():\n  global train\n  train = 1',
  ];
  for (const code of defining) assert.equal(outlineOf(code).names?.has('train'), true, code);
  const lacking = [
    'class A:\n  def train(self): pass',
    'def f():\n  train = 1\n\n  import train',
    'def f(train=1): train = 2',
    'from lib import train as fit',
    'fit(train=1) == train # train = 1',
  ];
  for (const code of lacking) assert.equal(outlineOf(code).names?.has('train'), false, code);
  for (const code of ['from a import *', 'def __getattr__(n): pass', 'globals()["x"] = 1'])
    assert.equal(outlineOf(code).names, undefined, code);
});

test('the cache key covers every context field that a Python function may read', () => {
  const reads = (code: string, hasSource = false): string =>
    pythonReads(JSON.stringify({ files: { 'a.py': '', 'b.py': code } }), 'clips', hasSource).join();
  assert.equal(reads('model.eval(ctx.item)'), '');
  assert.equal(reads('(ctx.\nparams)'), 'params');
  assert.equal(reads('ctx.item_index, ctx.module, "clips"'), 'index,name,list');
  assert.equal(reads('vars(ctx)'), 'params,index,name,list');
  assert.equal(reads('', true), 'params,index,name,list');
});

test('a Python `uses` reference requires a function name and survives serialisation', async () => {
  for (const uses of ['./steps.py', './steps.py:train', './steps.py#a$']) {
    const [problem] = await problemsOf(`modules: { a: { uses: "${uses}" } }`);
    assert.match(problem!.message, /does not name a function/);
  }
  const printed = pipelineToJson(await load('modules: { a: { uses: "./steps.py#größe" } }'));
  assert.match(JSON.stringify(printed), /"uses":"\.\/steps\.py#größe"/);
});

test("a reusable pipeline's Python files are bundled and kept for reruns [full]", async (t) => {
  const folder = await folderWith(t, {
    'pipeline.yaml': 'modules: { ml: { uses: ./ml/part.yaml } }',
    'ml/part.yaml': 'modules: { fit: { uses: "./steps.py#train" } }',
    'ml/steps.py': 'from lib import train',
    'ml/lib.py': 'def train(ctx): pass',
  });
  const spec = await compileRun(await loadPipeline(folder));
  const { action, requires } = spec.modules[0]!;
  assert.ok(action.type === 'python');
  assert.equal(action.sourceName, './ml/steps.py');
  assert.equal(requires.tools['python3'], '>=3.9');
  assert.match(spec.bundles[action.bundle] as string, /"lib\.py":"def train/);
  const text = 'modules: { again: { uses: "./ml/steps.py#train" } }';
  const again = await loadPipeline({ text, directory: null, hasFiles: true });
  const rerun = await compileRun(again, {}, { beside: attachedFilesOf(spec), directory: null });
  assert.deepEqual(rerun.bundles, spec.bundles);
});

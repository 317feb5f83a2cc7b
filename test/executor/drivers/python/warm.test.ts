/** Which calls share a Python process, and that a warm process never runs stale code. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { anyRequires } from '../../../../src/core/cell/spec/matching.ts';
import { PYTHON_WARM_COUNT } from '../../../../src/executor/shared/limits.ts';
import type { GpuDevice } from '../../../../src/records/gpus.ts';
import { bench, lives, until, type ExecutionOptions } from '../../harness.ts';
import { blobStore, inputOf } from '../../workdir/fixtures.ts';
import { lacksPython, outputsOf, python } from './support.ts';

const skip = lacksPython;

const AT_IMPORT = `
import os
NAMES = "OMP_NUM_THREADS MKL_NUM_THREADS OPENBLAS_NUM_THREADS MODE CUDA_VISIBLE_DEVICES".split()
SEEN = [os.environ.get(name) for name in NAMES]
def f(ctx): return {"pid": os.getpid(), "seen": SEEN}
`;

test(
  'a process is reused only with the same thread count, environment variables and secrets [full]',
  { skip },
  async (t) => {
    const { run } = bench(t);
    const cpu = (count: number): ExecutionOptions => ({
      spec: { requires: { ...anyRequires, cpu: count } },
    });
    const cases: readonly (readonly [ExecutionOptions, readonly (string | null)[]])[] = [
      [cpu(0.1), ['1', '1', '1', null, null]],
      [cpu(4), ['4', '4', '4', null, null]],
      [{ env: { OMP_NUM_THREADS: '3' } }, ['3', null, null, null, null]],
      [{ env: { MKL_NUM_THREADS: '3', MODE: 'a' } }, ['1', '3', '1', 'a', null]],
      [{ secrets: [{ name: 'TOKEN', value: 'hunter2-hunter2' }] }, ['1', '1', '1', null, null]],
      [{ gpus: [] }, ['1', '1', '1', null, '']],
    ];
    const pids = new Set<unknown>();
    for (let round = 0; round < 2; round++)
      for (const [options, expected] of cases) {
        const { pid, seen } = outputsOf(await run(python(AT_IMPORT, 'f', options)));
        assert.deepEqual(seen, expected);
        pids.add(pid);
      }
    assert.equal(pids.size, cases.length);
  },
);

test('the number of Python processes kept for reuse is limited [full]', { skip }, async (t) => {
  const { run } = bench(t, { maxPooled: 2 });
  const pids: number[] = [];
  for (let at = 0; at < PYTHON_WARM_COUNT + 2; at++) {
    const { pid } = outputsOf(await run(python(AT_IMPORT, 'f', { env: { MODE: `${at}` } })));
    pids.push(pid as number);
  }
  assert.ok(await until(() => pids.filter(lives).length === PYTHON_WARM_COUNT));
  assert.deepEqual(pids.filter(lives), pids.slice(2));
});

test('a process that uses a GPU exits when its module ends [full]', { skip }, async (t) => {
  const { run } = bench(t);
  const gpu: GpuDevice = { name: 'T4', memory: 0, vendor: 'nvidia', id: '1', uuid: '', path: '' };
  const { pid, seen } = outputsOf(await run(python(AT_IMPORT, 'f', { gpus: [gpu] })));
  assert.equal(lives(pid as number), false);
  assert.deepEqual(seen, ['1', '1', '1', null, '1']);
});

test('a Python function sees changes to the files that it imports [full]', { skip }, async (t) => {
  const { run } = bench(t);
  for (const value of [1, 2, 1]) {
    const files = {
      'steps.py': 'from util import N\nf = lambda ctx: N',
      'util.py': `N = ${value}`,
    };
    assert.deepEqual(outputsOf(await run(python(files, 'f'))), { value });
  }
});

test(
  'imported Python files stay loaded between calls until they change [full]',
  { skip },
  async (t) => {
    const blobs = blobStore(t);
    const { run } = bench(t, { files: blobs });
    const steps = `
import importlib, os, model
from pathlib import Path
HERE = Path(__file__).resolve().parent
def f(ctx):
    lazy = importlib.import_module("model." + ctx.item)
    data = (HERE / "small.txt").read_text() + (HERE / "large.txt").read_text()[:1]
    Path("small.txt").write_text("changed by an earlier call")
    return {"pid": os.getpid(), "found": [model.N, lazy.NAME, data]}
`;
    const call = async (version: number, value: string) => {
      const source = await inputOf(blobs, {
        'steps.py': steps,
        'src/model/__init__.py': `N = ${version}`,
        'src/model/a.py': 'NAME = "a"',
        'src/model/b.py': 'NAME = "b"',
        'small.txt': 's',
        'large.txt': 'l'.repeat(2 ** 20 + 1),
      });
      const item = { index: 0, value, file: null };
      const options = { inputs: [source], item, env: { PYTHONPATH: 'src' } };
      const { pid, found } = outputsOf(await run(python(steps, 'f', options)));
      assert.deepEqual(found, [version, value, 'sl']);
      return pid;
    };
    const first = await call(1, 'a');
    assert.equal(await call(1, 'b'), first);
    assert.notEqual(await call(2, 'a'), first);

    // The bundle wins over a source file of the same name, and the other source files are importable.
    const inputs = [await inputOf(blobs, { 'steps.py': 'f = lambda ctx: 0', 'other.py': 'N = 5' })];
    const outcome = await run(python('import other\nf = lambda ctx: other.N', 'f', { inputs }));
    assert.deepEqual(outputsOf(outcome), { value: 5 });
  },
);

test(
  "a Python call does not reuse imports or subprocesses tied to an earlier call's directory [full]",
  { skip },
  async (t) => {
    const blobs = blobStore(t);
    const { run } = bench(t, { files: blobs });
    const source = `
import multiprocessing, os, sys
def imports(ctx):
    sys.path.insert(0, ctx.inputs["CODE"])
    import plugin
    return plugin.N
pool = None
def delegates(ctx):
    global pool
    pool = pool or multiprocessing.Pool(1)
    return pool.apply(os.getcwd) == ctx.work_dir
`;
    for (const value of [1, 2]) {
      const inputs = [await inputOf(blobs, { 'plugin.py': `N = ${value}` }, 'CODE')];
      assert.deepEqual(outputsOf(await run(python(source, 'imports', { inputs }))), { value });
    }
    const inputs = [await inputOf(blobs, { a: '' }, 'DATA')];
    for (let round = 0; round < 2; round++)
      assert.deepEqual(outputsOf(await run(python(source, 'delegates', { inputs }))), {
        value: true,
      });
  },
);

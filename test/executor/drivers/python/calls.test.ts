/** What a Python function receives, and what becomes of its result, its output and its failures. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { bench, temporaryFolder, until, type Bench } from '../../harness.ts';
import { blobStore, inputOf } from '../../workdir/fixtures.ts';
import { lacksPython, outputsOf, python, usePath } from './support.ts';
import { withoutTypes } from '../../../../src/core/lib/value-types.ts';
import { stringify } from '../../../../src/core/lib/values/output-values.ts';
import { warningIn } from '../../../../src/core/cell/spec/sentences.ts';

const skip = lacksPython;
const { TEST_PYTHON_ML: withNumpy, TEST_PYTHON_OLDEST: oldest } = process.env;

function benchWith(t: TestContext, interpreter: string | undefined): Bench {
  if (interpreter !== undefined) usePath(t, dirname(interpreter) + delimiter + process.env['PATH']);
  return bench(t);
}

test(
  'a Python function receives its context, and the dict it returns becomes its output values',
  { skip },
  async (t) => {
    const source = `
import os
def f(ctx):
    ctx.log("héllo", 2)
    return {**{k: v for k, v in vars(ctx).items() if k[0] != "_"}, "seen": os.environ["MODE"]}
`;
    const execution = python(source, 'f', {
      params: { rate: 0.5, name: '日本\t\n' },
      env: { MODE: 'fast' },
      needs: { split: { parts: [1, 2] } },
      item: { index: 3, value: { depth: 4 }, file: null },
    });
    const outcome = await bench(t).run(execution);
    assert.deepEqual(outputsOf(outcome), {
      params: execution.params,
      needs: {
        split: { outputs: { parts: [1, 2] }, result: 'success', outcome: 'success', failures: [] },
      },
      env: { MODE: 'fast' },
      inputs: {},
      work_dir: '',
      checkpoint_dir: '',
      attempt: 1,
      fence: execution.fence,
      run_id: 'r1-c0ffee',
      run_name: 'demo',
      module: 'build',
      idempotency_key: 'key-1',
      item: { depth: 4 },
      item_index: 3,
      item_file: null,
      seen: 'fast',
    });
    assert.equal(outcome.tail, 'héllo 2\n');
  },
);

test(
  'Python functions support inputs, foreach over files, checkpoints and artifacts [full]',
  { skip },
  async (t) => {
    const blobs = blobStore(t);
    const { run } = bench(t, { files: blobs });
    const source = `
import os
from pathlib import Path
def f(ctx):
    text = Path(ctx.inputs["DATA"], "a.txt").read_text() + Path(ctx.item).read_text()
    Path("out.txt").write_text(text + Path(ctx.checkpoint_dir, "epoch").read_text())
    return [os.getcwd() == ctx.work_dir, os.environ["DATA"] == ctx.inputs["DATA"], list(ctx.inputs), ctx.item_file.stem]
def plain(ctx): return [os.environ.get("DATA"), os.path.isdir(os.getcwd())]
`;
    const { files } = await inputOf(blobs, { 'clip.mov': 'b', epoch: 'c' });
    const outcome = await run(
      python(source, 'f', {
        inputs: [await inputOf(blobs, { 'a.txt': 'a' }, 'DATA')],
        item: { index: 0, value: 'clip.mov', file: files[0]! },
        checkpoint: [files[1]!],
        spec: {
          checkpoint: { folder: 'state', everyMs: 60_000 },
          files: { inputs: [], outputs: [{ name: 'out', pattern: 'out.txt' }] },
        },
      }),
    );
    assert.deepEqual(outputsOf(outcome), { value: [true, true, ['DATA'], 'clip'] });
    assert.equal(outcome.files?.['out']?.size, 3);
    assert.deepEqual(outputsOf(await run(python(source, 'plain'))), { value: [null, true] });
  },
);

const EVALUATE = `
import dataclasses, datetime, enum, pathlib
@dataclasses.dataclass
class Score: loss: float
class Colour(enum.Enum): RED = "red"
loop = []
loop.append(loop)
def f(ctx): return eval(ctx.item)
`;

/** Returns a function that runs a Python expression and returns its outputs or its error. */
function evaluator({ run }: Bench): (expression: string) => Promise<unknown> {
  return async (value) => {
    const { error, values } = await run(
      python(EVALUATE, 'f', { item: { index: 0, value, file: null } }),
    );
    return error === null ? values : `${error.code} ${error.message}`;
  };
}

test(
  'a return value is preserved exactly, or rejected with the name of the invalid field [full]',
  { skip },
  async (t) => {
    const evaluate = evaluator(bench(t));
    for (const [expression, outputs] of [
      ['None', {}],
      ['(1, "a")', { value: [1, 'a'] }],
      ['Score(0.25)', { loss: 0.25 }],
      ['{"n": 2**53 - 1, "by": {1: True}}', { n: 2 ** 53 - 1, by: { 1: true } }],
      [
        '[pathlib.PurePosixPath("a/b"), datetime.date(2020, 1, 2), Colour.RED]',
        { value: ['a/b', '2020-01-02', 'red'] },
      ],
    ] as const)
      assert.deepEqual(await evaluate(expression), outputs);
    for (const [expression, message] of [
      ['{"loss": float("nan")}', /"loss" is nan/],
      ['{"a": {"b": [0, -float("inf")]}}', /"a\.b\[1\]" is -inf/],
      ['{"id": 2**53 + 1}', /"id" is an integer beyond/],
      ['{"a": {1: 1, "1": 2}}', /two keys are both "1"/],
      ['{"tags": {"a"}}', /"tags" has the type set/],
      ['(x for x in "ab")', /has the type generator/],
      ['loop', /contains itself/],
      ['{"text": "x" * 1100000}', /"text" takes 1100002 bytes/],
      ['"x" * 7_000_000', /write large results to a file/],
      ['{"a b": 1}', /not a valid value name/],
    ] as const) {
      const error = String(await evaluate(expression));
      assert.match(error, /^MODULE_OUTPUT /);
      assert.match(error, message);
    }
  },
);

test(
  'a return value that would lose data fails without a retry [full]',
  { skip: withNumpy === undefined && 'needs TEST_PYTHON_ML' },
  async (t) => {
    const { run } = benchWith(t, withNumpy);
    const source = 'import numpy as np, pandas as pd\ndef f(ctx): return eval(ctx.item)';
    const outcomeOf = (value: string): ReturnType<typeof run> =>
      run({
        ...python(source, 'f', { item: { index: 0, value, file: null } }),
        types: { params: 0, item: 0, needs: {} },
      });
    const row = 'next(pd.DataFrame({"lo": [1], "hi": [2]}).itertuples(index=False))';
    for (const [value, message] of [
      ['{"s": pd.Series([1], index=["a"])}', /"s" is a Series, which would lose its index/],
      ['[0, pd.NaT]', /"value\[1\]" is NaT/],
      ['np.timedelta64(5, "ns")', /timedelta64\[ns\], which would lose its unit/],
      ['np.zeros(1, [("a", int)])', /structured array/],
      [`{"range": ${row}}`, /"range" is a named tuple/],
      ['{"tags": [{1}]}', /"tags\[0\]" has the type set/],
    ] as const) {
      const { error, isFinal } = await outcomeOf(value);
      assert.match(error?.message ?? '', message);
      assert.equal(isFinal, true, value);
    }
    for (const [value, expected] of [
      [row, { lo: 1, hi: 2 }],
      ['{"by": {2: 0}, "pair": (1, 2)}', { by: { 2: 0 }, pair: [1, 2] }],
      ['[pd.Series([1]), np.datetime64("2020-01-02")]', { value: [[1], '2020-01-02'] }],
      [
        'np.array([5, "NaT"], "datetime64[ns]")',
        { value: ['1970-01-01T00:00:00.000000005', null] },
      ],
    ] as const) {
      const { values, remark } = await outcomeOf(value);
      assert.deepEqual(JSON.parse(stringify(withoutTypes(values))), expected);
      assert.equal(warningIn(remark ?? ''), undefined);
    }
    const { remark = '' } = await outcomeOf('{f"n{at}": 1.0 for at in range(256)}');
    assert.match(warningIn(remark) ?? '', /"n0" loses its number types/);
  },
);

test(
  'NumPy numbers and arrays become JSON [full]',
  { skip: withNumpy === undefined && 'needs TEST_PYTHON_ML' },
  async (t) => {
    const evaluate = evaluator(benchWith(t, withNumpy));
    const numpy = (expression: string): Promise<unknown> =>
      evaluate(`(lambda np: ${expression})(__import__("numpy"))`);
    assert.deepEqual(
      await numpy('[np.float32(0.5), np.int64(3), np.bool_(1), np.eye(2), {np.int64(1): 2}]'),
      {
        value: [
          0.5,
          3,
          true,
          [
            [1, 0],
            [0, 1],
          ],
          { 1: 2 },
        ],
      },
    );
    assert.match(String(await numpy('{"loss": np.float32("nan")}')), /"loss" is nan/);
    assert.match(String(await numpy('np.uint64(2**63)')), /integer beyond/);
  },
);

test(
  'stdout and stderr are logged in order, and never mixed between calls [full]',
  { skip },
  async (t) => {
    const source = `
import ctypes, os, subprocess, sys
def f(ctx):
    print("print", ctx.item, end=" ")
    os.write(1, b"end\\t1\\t{}\\t{}\\n")
    os.write(2, b"two\\n")
    ctypes.CDLL(None).printf(b"native\\n")
    subprocess.run("echo child; test ! -e /dev/fd/3", shell=True, check=True)
    sys.stderr.write("no newline")
    return ctx.item
def secret(ctx): print(os.environ["TOKEN"]); raise ValueError(ctx.env["TOKEN"])
`;
    const { run } = bench(t);
    const outcomes = await Promise.all(
      Array.from({ length: 40 }, (_, value) =>
        run(python(source, 'f', { item: { index: value, value, file: null } })),
      ),
    );
    for (const [value, outcome] of outcomes.entries()) {
      assert.deepEqual(outputsOf(outcome), { value });
      assert.equal(outcome.tail, `print ${value} end\t1\t{}\t{}\ntwo\nnative\nchild\nno newline`);
    }
    const value = 'hunter2-hunter2';
    const masked = await run(
      python(source, 'secret', { env: { TOKEN: value }, secrets: [{ name: 'TOKEN', value }] }),
    );
    assert.equal(masked.error?.code, 'MODULE_THREW');
    assert.doesNotMatch(JSON.stringify(masked), /hunter2/);
  },
);

const STEPS = `import asyncio, ctypes, functools, multiprocessing, os, sys
from lib.check import check, imported

def raises(ctx):
    check(0)

async def later(ctx):
    await asyncio.sleep(0)
    return check(ctx.item)

def exits(ctx): sys.exit(ctx.item)
def crashes(ctx): ctypes.string_at(0)
assigned = functools.partial(lambda n, ctx: n, 7)

def times(ctx, n): return ctx.params["factor"] * check(n)
def parallel(ctx):
    processes = multiprocessing.get_context(ctx.item)
    sleeper = processes.Process(target=__import__("time").sleep, args=(1000,))
    sleeper.start()
    sleeper.terminate()
    sleeper.join()
    with processes.Pool(2) as pool:
        return pool.map(functools.partial(times, ctx), [1, 2, 3])

def forks(ctx):
    if os.fork() == 0: return "child"
    os.wait()
    return "parent"
`;
const CHECK = `def check(n):
    if not n:
        raise ValueError("too small")
    return n
def imported(ctx): return "imported"
`;

for (const [version, interpreter, reason] of [
  ['Python', undefined, skip],
  ['the oldest Python', oldest, oldest === undefined && 'needs TEST_PYTHON_OLDEST'],
] as const) {
  const callerOf = (t: TestContext) => {
    const { run } = benchWith(t, interpreter);
    return (name: string, value: string | number | null = null) =>
      run(
        python({ 'steps.py': STEPS, 'lib/check.py': CHECK }, name, {
          params: { factor: 2 },
          item: { index: 0, value, file: null },
          spec: { timeoutMs: 60_000 },
        }),
      );
  };

  test(
    `${version}: errors point to lines in the user's code [full]`,
    { skip: reason },
    async (t) => {
      const call = callerOf(t);
      const raised = await call('raises');
      assert.equal(raised.error?.code, 'MODULE_THREW');
      assert.equal(
        raised.error.message,
        'ValueError: too small\n  File "steps.py", line 5, in raises\n  File "lib/check.py", line 3, in check',
      );
      assert.match(
        raised.tail,
        /^Traceback .*\n {2}File "steps.py", line 5, in raises\n {4}check\(0\)/,
      );
      const rejected = await call('later', 0);
      assert.match(rejected.tail, /^Traceback .*\n {2}File "steps.py", line 9, in later/);

      const exited = await call('exits', 3);
      assert.deepEqual([exited.error?.code, exited.exitCode], ['MODULE_EXIT', 3]);
      assert.match((await call('exits', 'no data')).error?.message ?? '', /sys\.exit\('no data'\)/);
      assert.deepEqual(outputsOf(await call('exits', 0)), {});

      const crashed = await call('crashes');
      assert.match(crashed.error?.message ?? '', /killed by SIGSEGV/);
      assert.match(crashed.tail, /steps\.py", line 12 in crashes/);
      assert.match(
        (await call('rases')).error?.message ?? '',
        /no function "rases"; it has .*raises/,
      );
    },
  );

  test(
    `${version}: any callable runs, and may use multiprocessing [full]`,
    { skip: reason },
    async (t) => {
      const call = callerOf(t);
      assert.deepEqual(outputsOf(await call('later', 5)), { value: 5 });
      assert.deepEqual(outputsOf(await call('assigned')), { value: 7 });
      assert.deepEqual(outputsOf(await call('imported')), { value: 'imported' });
      assert.deepEqual(outputsOf(await call('forks')), { value: 'parent' });
      for (const method of ['fork', 'spawn', 'forkserver'])
        assert.deepEqual(outputsOf(await call('parallel', method)), { value: [2, 4, 6] });
    },
  );
}

test('an import error reports the failing line [full]', { skip }, async (t) => {
  const { run } = bench(t);
  for (const [source, message] of [
    ['\nimport not_installed', /No module named 'not_installed'\n {2}File "steps.py", line 2/],
    ['def f(:', /File "steps.py", line 1[^]*SyntaxError/],
    ['import sys; sys.exit(0)', /SystemExit/],
  ] as const) {
    const { error } = await run(python(source, 'f'));
    assert.equal(error?.code, 'MODULE_SPAWN');
    assert.match(error.message, message);
  }
  const escaping = await run(python({ 'steps.py': '', '../other.py': '' }, 'f'));
  assert.match(escaping.error?.message ?? '', /not a plain relative path/);
});

test(
  'a Python function can be in a package, or in a file with an unusual name [full]',
  { skip },
  async (t) => {
    const { run } = bench(t);
    const inPackage = {
      'app/steps.py': 'from . import A\nfrom app.b import B\ndef f(ctx): return [__name__, A, B]',
      'app/__init__.py': 'A = 1',
      'app/b.py': 'B = 2',
    };
    assert.deepEqual(outputsOf(await run(python(inPackage, 'f'))), { value: ['app.steps', 1, 2] });
    for (const name of ['select.py', 'my-steps.v2.py'])
      assert.deepEqual(outputsOf(await run(python({ [name]: 'f = lambda ctx: 1' }, 'f'))), {
        value: 1,
      });
  },
);

test('a cancellation interrupts Python code, and kills native code [full]', { skip }, async (t) => {
  const source = `
import asyncio, ctypes, time
def ready(ctx): open(ctx.item, "w").close()
def sleeps(ctx):
    try:
        ready(ctx); time.sleep(1000)
    except Exception: print("caught")
    finally: print("cleaned up")
async def awaits(ctx):
    try:
        ready(ctx); await asyncio.sleep(1000)
    except asyncio.CancelledError: print("cleaned up")
def polls(ctx):
    while not ctx.cancelled:
        ready(ctx); time.sleep(0.2)
    print("cleaned up")
def native(ctx):
    libc, mutex = ctypes.PyDLL(None), ctypes.create_string_buffer(256)
    libc.pthread_mutex_lock(mutex); ready(ctx); libc.pthread_mutex_lock(mutex)
def fine(ctx): return ctx.cancelled
`;
  const { run, executor } = bench(t);
  for (const name of ['sleeps', 'awaits', 'polls', 'native']) {
    const value = join(temporaryFolder(t), 'ready');
    const execution = python(source, name, {
      item: { index: 0, value, file: null },
      spec: { graceMs: name === 'native' ? 200 : 3_600_000 },
    });
    const ended = run(execution);
    assert.ok(await until(() => existsSync(value)));
    executor.cancel(execution.fence, 'grace', 'MODULE_CANCELLED');
    const { error, tail } = await ended;
    assert.equal(error?.code, 'MODULE_CANCELLED');
    if (name !== 'native') assert.match(tail, /^cleaned up\n/);
    assert.deepEqual(outputsOf(await run(python(source, 'fine'))), { value: false });
  }
});

test(
  "a Python function's latest progress is reported while it is busy [full]",
  { skip },
  async (t) => {
    const source = `
def f(ctx):
    for step in range(20000): ctx.progress(step / 40000, "loading")
    ctx.progress(0.5, "training")
    ctx.wait()
`;
    const { run, executor } = bench(t);
    const execution = python(source, 'f');
    const ended = run(execution);
    assert.ok(await until(() => executor.progress(execution.fence)?.message === 'training'));
    assert.equal(executor.progress(execution.fence)?.fraction, 0.5);
    executor.cancel(execution.fence, 'grace', 'MODULE_CANCELLED');
    await ended;
  },
);

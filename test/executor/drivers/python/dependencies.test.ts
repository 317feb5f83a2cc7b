/** A PEP 723 block is installed by the real uv, from wheels in a local directory. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { bench, temporaryFolder } from '../../harness.ts';
import { without } from '../../workdir/fixtures.ts';
import { lacksPython, outputsOf, python, usePath } from './support.ts';

const WRITE_WHEELS = `
import zipfile
for version in "1", "2":
    with zipfile.ZipFile(f"greeting-{version}-py3-none-any.whl", "w") as wheel:
        info = f"greeting-{version}.dist-info/"
        wheel.writestr("greeting.py", f"VERSION = {version}")
        wheel.writestr(info + "METADATA", f"Metadata-Version: 2.1\\nName: greeting\\nVersion: {version}\\n")
        wheel.writestr(info + "WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
        wheel.writestr(info + "RECORD", "")
`;

function script(requirement: string, result = 'greeting.VERSION'): string {
  return `# /// script
# dependencies = ["${requirement}"]
# ///
import greeting
def f(ctx): return ${result}
`;
}

test(
  'each set of inline Python dependencies gets its own environment, which is reused after code edits [full]',
  { skip: lacksPython || without('uv', '--version') },
  async (t) => {
    const [wheels, cache] = [temporaryFolder(t), temporaryFolder(t)];
    execFileSync('python3', ['-c', WRITE_WHEELS], { cwd: wheels });
    const env = {
      UV_OFFLINE: '1',
      UV_FIND_LINKS: wheels,
      UV_CACHE_DIR: cache,
      UV_PYTHON_DOWNLOADS: 'never',
    };
    const { run, workDir } = bench(t);
    const call = (source: string) => run(python(source, 'f', { env }));
    const outcomes = await Promise.all([1, 2, 1, 1].map((n) => call(script(`greeting==${n}`))));
    assert.deepEqual(
      outcomes.map((outcome) => outputsOf(outcome)['value']),
      [1, 2, 1, 1],
    );
    const edited = await call(script('greeting==2', '-greeting.VERSION').replaceAll('\n', '\r\n'));
    assert.deepEqual(outputsOf(edited), { value: -2 });
    assert.doesNotMatch(edited.tail, /Installed/);
    assert.equal(readdirSync(join(workDir, 'python-scripts')).length, 2);

    const requires = { cpu: 1, memory: 0, labels: [], tools: { uv: '*' }, os: [], arch: [] };
    const cached = (requirement: string, reusablePackages: string[] = []) =>
      run(
        python(script(requirement), 'f', {
          env,
          spec: { cache: true, requires },
          reusablePackages,
        }),
      );
    const { packages = '' } = await cached('greeting==1');
    assert.equal((await cached('greeting<2', [packages])).error?.code, 'REUSE_REQUESTED');
    assert.deepEqual(outputsOf(await cached('greeting==2', [packages])), { value: 2 });

    const { error, tail } = await call(script('greeting==3'));
    assert.equal(error?.code, 'MODULE_SPAWN');
    assert.match(error.message, /uv could not install the dependencies of steps\.py/);
    assert.match(tail, /greeting==3/);
  },
);

test('a node reports that uv or Python is missing [full]', { skip: lacksPython }, async (t) => {
  const PATH = temporaryFolder(t);
  const interpreter = execFileSync('python3', ['-c', 'import sys; print(sys.executable)']);
  usePath(t, PATH);
  const { run } = bench(t);
  const call = async () => (await run(python(script('greeting'), 'f'))).error?.message ?? '';
  assert.match(await call(), /python3 is not on the node's PATH/);
  symlinkSync(interpreter.toString().trim(), join(PATH, 'python3'));
  assert.match(await call(), /needs uv, but uv is not on this node's PATH/);
});

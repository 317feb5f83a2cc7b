/** Downloads to a real disk that ignores case keep every file, or fail with the reason. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../pipeline/git/checkout.ts';
import { foldingDirectory, NO_FOLDING_DISK } from '../../support/folding-disk.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';

const repository = join(import.meta.dirname, '../../..');
const skip = foldingDirectory() === undefined ? NO_FOLDING_DISK : undefined;

const pipeline = `source: .
modules:
  make:
    run: mkdir d d/X; printf 1 > d/A; printf 2 > d/a; printf 3 > d/x; printf 4 > d/X/y; ln -s a d/link
    outputs: { tree: d }
  MAKE: { run: printf 5 > f; mkdir e; printf 6 > e/f, outputs: { one: f, ONE: e/f } }
`;

scenario(
  'files whose names differ only in case do not overwrite each other',
  { size: 1, shared: true, skip },
  async (cluster, step, t) => {
    const cwd = foldingDirectory()!;
    const env = {
      ...cluster.environmentOf('cli'),
      SKEIN_DATA_DIR: cluster.alive[0]!.dataDir,
      PYTHONPATH: `${repository}/clients/python/src:${repository}/src/executor/drivers/python`,
    };
    const options = { cwd, env, encoding: 'utf8', timeout: 120_000 } as const;
    const skein = (...args: string[]) => spawnSync(process.execPath, [script, ...args], options);
    const contents = (folder: string): string =>
      readdirSync(join(cwd, folder), { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile() && entry.name !== 'run.json')
        .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
        .toSorted()
        .join('');
    write(cwd, { 'pipeline.yaml': pipeline });

    await step('--out keeps every file, and does not warn about earlier downloads', async () => {
      for (let round = 0; round < 2; round++) {
        const { status, stderr } = skein('run', 'pipeline.yaml', '--out', 'results');
        assert.equal(status, 0, stderr);
        assert.doesNotMatch(stderr, /`source`/);
        assert.equal(contents('results'), '123456');
      }
    });
    await step('runs download renames files, and symlinks follow them', async () => {
      const { status, stderr } = skein('runs', 'download', 'latest', '--out', 'all');
      assert.equal(status, 0, stderr);
      assert.match(stderr, /saved as make\/tree\/d\/a~2/);
      assert.equal(contents('all'), '123456');
      assert.equal(readFileSync(join(cwd, 'all/make/tree/d/link'), 'utf8'), '2');
    });
    const noPython = spawnSync('python3', ['-V']).status !== 0 && 'Python is not installed';
    await t.test(
      'the Python client and runner reject conflicting file names',
      { skip: noPython },
      () => {
        const python = (code: string): string =>
          spawnSync('python3', ['-Bc', code], options).stderr;
        assert.match(
          python(
            'import skein; skein.Client().get_run("latest").artifact("make", "tree").download("py")',
          ),
          /ResultError: .* cannot tell 'd\/A' and 'd\/a'/,
        );
        write(cwd, {
          bundle: JSON.stringify({ entry: 'a.py', files: { 'a.py': '1', 'A.py': '2' } }),
        });
        assert.match(
          python('from skein_runner.loader import Bundle; Bundle("bundle").unpack("code")'),
          /cannot tell 'A.py' from/,
        );
      },
    );
    await step('exec saves both clashing files in a separate directory', async () => {
      const { status, stderr } = skein('exec', '--', 'sh', '-c', 'printf 1 > n; printf 2 > N');
      assert.notEqual(status, 0);
      assert.match(stderr, /cannot tell "N" and "n" apart/);
      assert.equal(contents(/went to (.+)/.exec(stderr)![1]!), '12');
    });
  },
);

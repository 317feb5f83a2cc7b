/** `skein exec` saves its results on a disk that is nearly full. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { run } from '../../../sim/hosts/shell.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { homeProblem, makeHome } from '../support/home-cluster.ts';

const MIB = 1024 * 1024;
const NAMES = Array.from({ length: 40 }, (_, at) => `${at + 10}.mkv`);

/** Gives the user's host a small disk, which it sees as /opt/library. */
async function homeWithDisk(t: TestContext, diskMib: number) {
  let library = '';
  t.after(() => run('umount', ['--lazy', library]));
  const { desk } = await makeHome(
    (cleanup) => t.after(cleanup),
    {},
    ({ root, user, uid }) => {
      if (user !== 'ada') return;
      library = join(root, 'opt/library');
      mkdirSync(library, { recursive: true });
      run('mount', ['-t', 'tmpfs', '-o', `size=${diskMib * MIB},uid=${uid}`, 'none', library]);
    },
  );
  return { desk, library };
}

for (const [title, diskMib, command] of [
  ['a batch that streams', 88, 'skein exec'],
  ['a batch that fits on its node', 88, 'skein exec --local'],
  ['a private node on the same disk', 130, 'mkdir tmp; TMPDIR=$PWD/tmp skein exec --local'],
] as const)
  test(
    `editing in place needs no second copy, with ${title}`,
    { skip: homeProblem, timeout: TEST_MS_MAX },
    async (t) => {
      const { desk, library } = await homeWithDisk(t, diskMib);
      const films = NAMES.map(() => randomBytes(2 * MIB));
      for (const [at, name] of NAMES.entries()) writeFileSync(join(library, name), films[at]!);
      run('chown', ['-R', `--reference=${library}`, library]);
      if (command === 'skein exec') await desk.start('skein --slots 2 --blob-quota 48MiB');
      await desk.run(`cd /opt/library; ${command} --shell 'printf x >> {}' ::: *.mkv`);
      for (const [at, name] of NAMES.entries())
        assert.ok(
          readFileSync(join(library, name)).equals(Buffer.concat([films[at]!, Buffer.from('x')])),
          name,
        );
    },
  );

test(
  'a full disk at the last delivery is named, and --resume saves the rest',
  { skip: homeProblem, timeout: TEST_MS_MAX },
  async (t) => {
    const { desk, library } = await homeWithDisk(t, 8);
    await desk.start('skein --slots 2');
    await desk.run('cd /opt/library; head -c 6M /dev/zero > ballast');
    const batch = "skein exec --shell 'head -c 3M /dev/urandom > {}.bin' ::: a b";
    const { code, text } = await desk.attempt(`cd /opt/library; ${batch}`);
    assert.notEqual(code, 0);
    assert.match(text, /the disk of \/opt\/library is full\nhint: Free some space/);
    await desk.run('cd /opt/library; rm ballast; skein exec --resume');
    for (const name of ['a.bin', 'b.bin'])
      assert.equal(statSync(join(library, name)).size, 3 * MIB);
  },
);

/** Packs a copy of package.json with the real npm, and with a stand-in for the build. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  watch,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { VERSION } from '../../src/version.ts';
import { npmEnvironment } from '../support/environment.ts';

const root = join(import.meta.dirname, '../..');
const skip = process.platform === 'win32' && 'Windows cannot start npm without a shell';
const manifestIn = (directory: string): string =>
  readFileSync(join(directory, 'package.json'), 'utf8');

function pack(t: TestContext, destination: string): { cwd: string; status: number | null } {
  const cwd = mkdtempSync(join(tmpdir(), 'skein-manifest-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  for (const file of ['package.json', 'scripts/manifest.mjs'])
    cpSync(join(root, file), join(cwd, file));
  cpSync(join(root, 'node_modules/esbuild/package.json'), join(cwd, 'dist/esbuild/package.json'));
  writeFileSync(join(cwd, 'scripts/main.mjs'), '');
  const args = ['pack', '--pack-destination', destination];
  return { cwd, status: spawnSync('npm', args, { cwd, env: npmEnvironment() }).status };
}

test("the tarball has no scripts, and depends only on esbuild's binaries [full]", { skip }, (t) => {
  const { cwd, status } = pack(t, '.');
  assert.equal(status, 0);
  assert.equal(manifestIn(cwd), manifestIn(root));
  execFileSync('tar', ['xf', `skein-${VERSION}.tgz`], { cwd });
  const packed = JSON.parse(manifestIn(join(cwd, 'package'))) as Record<string, unknown>;
  const esbuild = JSON.parse(manifestIn(join(root, 'node_modules/esbuild'))) as typeof packed;
  assert.deepEqual(
    Object.keys(packed).filter((key) => /scripts|dependencies/i.test(key)),
    ['optionalDependencies'],
  );
  assert.deepEqual(packed['optionalDependencies'], esbuild['optionalDependencies']);
  assert.deepEqual(packed['engines'], { node: '^22.21.0 || >=24.5.0' });
});

test('package.json is restored after npm fails to pack [full]', { skip }, async (t) => {
  const { cwd, status } = pack(t, 'missing');
  assert.notEqual(status, 0);
  await new Promise<void>((resolve) => {
    const watcher = watch(cwd, check);
    function check(): void {
      if (existsSync(join(cwd, 'package.json.orig'))) return;
      watcher.close();
      resolve();
    }
    check();
  });
  assert.equal(manifestIn(cwd), manifestIn(root));
});

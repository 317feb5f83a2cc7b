/** The linter selects files by path, so it would skip the code of features silently if a pattern were missing. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';

const root = path.join(import.meta.dirname, '../..');

/** Each file breaks one rule. */
const PLANTED = {
  'src/features/a/core/clock.ts': ['no-restricted-globals', 'export const at = Date.now();'],
  'src/features/a/core/random.ts': ['no-restricted-properties', 'export const x = Math.random();'],
  'src/features/a/core/upward.ts': ['no-restricted-imports', "export * from '../runtime/b.ts';"],
  'src/features/a/runtime/timer.ts': ['no-restricted-globals', 'setTimeout(() => 1, 1);'],
  'src/features/a/runtime/upward.ts': ['no-restricted-imports', "export * from '../io/b.ts';"],
  'src/features/a/io/spawn.ts': ['no-restricted-imports', "export * from 'node:child_process';"],
  'sim/real.ts': ['no-restricted-imports', "export * from '../src/features/a/io/b.ts';"],
} as const;

test('the linter finds planted violations in the parts of a feature', (t) => {
  const cwd = mkdtempSync(path.join(tmpdir(), 'skein-lint-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  // These rules need no types, and the planted files have no project.
  const config = {
    ...JSON.parse(readFileSync(path.join(root, '.oxlintrc.json'), 'utf8')),
    options: {},
  };
  writeFileSync(path.join(cwd, '.oxlintrc.json'), JSON.stringify(config));
  for (const [file, [, text]] of Object.entries(PLANTED)) {
    mkdirSync(path.join(cwd, path.dirname(file)), { recursive: true });
    writeFileSync(path.join(cwd, file), text);
  }
  const oxlint = path.join(root, 'node_modules/oxlint/bin/oxlint');
  const { stdout } = spawnSync(process.execPath, [oxlint, '--format=json'], {
    cwd,
    encoding: 'utf8',
  });
  const { diagnostics } = JSON.parse(stdout) as {
    diagnostics: { filename: string; code: string }[];
  };
  const found = diagnostics.map(
    ({ filename, code }) => `${filename.replaceAll('\\', '/')} ${code}`,
  );
  const expected = Object.entries(PLANTED).map(([file, [rule]]) => `${file} eslint(${rule})`);
  assert.deepEqual(new Set(found), new Set(expected));
});

/** Detects the C library from programs that a real linker wrote. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { usesMusl } from '../../../src/executor/capabilities/libc.ts';

const hasGcc = process.platform === 'linux' && spawnSync('gcc', ['--version']).status === 0;

test(
  'detects musl from the first dynamically linked program [full]',
  { skip: !hasGcc && 'needs gcc on Linux' },
  (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'skein-libc-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const link = (name: string, flag: string): string => {
      const program = join(directory, name);
      const input = 'int main(void) { return 0; }';
      assert.equal(spawnSync('gcc', ['-xc', '-', '-o', program, flag], { input }).status, 0);
      return program;
    };
    const musl = link('musl', '-Wl,--dynamic-linker=/lib/ld-musl-aarch64.so.1');
    const glibc = link('glibc', '-Wl,--dynamic-linker=/lib64/ld-linux-x86-64.so.2');
    const neither = link('static', '-static');
    assert.equal(usesMusl([musl, glibc]), true);
    assert.equal(usesMusl([glibc, musl]), false);
    assert.equal(usesMusl([join(directory, 'missing'), neither, musl]), true);
    assert.equal(usesMusl([neither]), false);
  },
);

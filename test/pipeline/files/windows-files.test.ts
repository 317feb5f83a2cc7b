/** Tests the modes and line endings of files from Windows. test/windows runs them in a cluster. */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { localMetadata } from '../../../src/pipeline/files/local-metadata.ts';
import { findFiles } from '../../../src/pipeline/files/params/find-files.ts';
import { paramNotices } from '../../../src/pipeline/files/params/submit-files.ts';
import { convertedScript } from '../../../src/pipeline/files/windows-scripts.ts';
import { folderWith } from '../helpers.ts';

function sentFrom(platform: string, file: string): { mode: number; converted: string | undefined } {
  const stats = statSync(file, { bigint: true });
  const real = process.platform;
  Object.defineProperty(process, 'platform', { value: platform });
  try {
    const { executable, marks } = localMetadata(file, stats);
    const bytes = convertedScript({ file, executable, size: Number(stats.size) });
    return { mode: marks.mode, converted: bytes && Buffer.from(bytes).toString() };
  } finally {
    Object.defineProperty(process, 'platform', { value: real });
  }
}

const files: readonly (readonly [name: string, content: string, mode: number, sent?: string])[] = [
  ['script', '#!/bin/sh\r\necho "é\r"\r\n', 0o755, '#!/bin/sh\necho "é\r"\n'],
  ['spaced.py', '#! /usr/bin/env python3\n', 0o755],
  ['marked.ps1', '\ufeff#!/bin/pwsh\r\n', 0o755, '\ufeff#!/bin/pwsh\n'],
  ['library.sh', 'a=b\r\n', 0o644, 'a=b\n'],
  ['request.sh', '#!/bin/sh\necho "GET /\r\n"\n', 0o755],
  ['app.pyz', '#!/usr/bin/python3\r\nPK\0\r\n', 0o755],
  ['compiled', '\x7fELF\0\r\n', 0o755],
  ['genes.gtf', '#!genome-build GRCh38\r\n', 0o644],
  ['lib.rs', '#![no_std]\r\n', 0o644],
  ['table.csv', 'a,b\r\n', 0o644],
  ['empty', '', 0o644],
];

test('on Windows, programs and directories are executable, and only scripts lose their CRLF', async (t) => {
  const folder = await folderWith(t, Object.fromEntries(files.map(([name, text]) => [name, text])));
  assert.equal(sentFrom('win32', folder).mode, 0o755);
  for (const [name, , mode, converted] of files)
    assert.deepEqual(sentFrom('win32', path.join(folder, name)), { mode, converted }, name);
});

test('on Linux, a script keeps its mode and its line endings', async (t) => {
  const file = path.join(await folderWith(t, { 'a.sh': '#!/bin/sh\r\n' }), 'a.sh');
  const mode = statSync(file).mode & 0o777;
  assert.deepEqual(sentFrom('linux', file), { mode, converted: undefined });
});

test('warns of the shell scripts in a parameter that have CRLF line endings', async (t) => {
  const folder = await folderWith(t, { 'a.sh': 'a=b\r\n', 'b.sh': 'a=b\n', 'c.csv': 'a\r\n' });
  const found = await findFiles(['.'], folder, 'files');
  const notices = paramNotices([
    { param: 'tools', type: 'files', given: { from: 'found', found } },
  ]);
  assert.match(notices.join(), /^parameter `tools` includes .*\(CRLF\).*: `a\.sh`; /);
});

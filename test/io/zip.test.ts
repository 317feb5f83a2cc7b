/**
 * Other tools can read our zip archives, with names, modes and times, and the length is known in
 * advance.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { zip, zipLength, type ZipEntry } from '../../src/io/zip.ts';

const changed = new Date('2026-03-01T12:34:57Z');

function entry(name: string, text: string, mode = 0o100644): ZipEntry {
  const bytes = Buffer.from(text);
  return {
    path: name,
    size: bytes.length,
    mode,
    changed,
    // Yield the content in two pieces.
    open: async () =>
      (async function* () {
        yield bytes.subarray(0, 3);
        yield bytes.subarray(3);
      })(),
  };
}

async function bytesOf(entries: readonly ZipEntry[]): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const part of zip(entries)) parts.push(part);
  return Buffer.concat(parts);
}

/**
 * Reads an archive with Python's zipfile and prints names, sizes, modes, times, the content of the
 * first files, and whether the checksums match.
 */
const program = `
import json, struct, sys, zipfile
with zipfile.ZipFile(sys.argv[1]) as archive:
    found = archive.infolist()
    print(json.dumps({
        'bad': archive.testzip(),
        'count': len(found),
        'files': [[one.filename, one.external_attr >> 16, struct.unpack('<i', one.extra[-4:])[0],
                   archive.read(one).decode()] for one in found[:5]],
    }))`;

function read(t: TestContext, archive: Buffer): unknown {
  const folder = mkdtempSync(path.join(tmpdir(), 'zip-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, 'archive.zip');
  writeFileSync(file, archive);
  return JSON.parse(execFileSync('python3', ['-c', program, file], { encoding: 'utf8' }));
}

const hasPython = ((): boolean => {
  try {
    execFileSync('python3', ['--version']);
    return true;
  } catch {
    return false;
  }
})();
const skip = hasPython ? false : 'there is no python3 here';

test('a ZIP archive preserves directories, permissions and Unicode names', { skip }, async (t) => {
  const entries = [
    entry('run/Füße 😀.txt', 'one\n'),
    entry('run/tool', '#!/bin/sh\n', 0o100755),
    entry('run/empty', ''),
    entry('run/folder/', '', 0o040755),
  ];
  const archive = await bytesOf(entries);
  assert.equal(archive.length, zipLength(entries));
  const at = changed.getTime() / 1000;
  assert.deepEqual(read(t, archive), {
    bad: null,
    count: 4,
    files: [
      ['run/Füße 😀.txt', 0o100644, at, 'one\n'],
      ['run/tool', 0o100755, at, '#!/bin/sh\n'],
      ['run/empty', 0o100644, at, ''],
      ['run/folder/', 0o040755, at, ''],
    ],
  });
});

test('a ZIP archive can hold more than 65,535 files [full]', { skip }, async (t) => {
  const entries = Array.from({ length: 70_000 }, (_, at) => entry(`f${at}`, 'text'));
  const archive = await bytesOf(entries);
  assert.equal(archive.length, zipLength(entries));
  const { bad, count } = read(t, archive) as { bad: null; count: number };
  assert.deepEqual([bad, count], [null, 70_000]);
});

test("aborts writing a ZIP archive if a file's size differs from the declared size", async () => {
  await assert.rejects(
    bytesOf([{ ...entry('a', 'text'), size: 5 }]),
    /a is 4 bytes long, expected 5/,
  );
});

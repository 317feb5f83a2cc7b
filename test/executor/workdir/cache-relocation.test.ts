import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import test from 'node:test';
import { Relocation } from '../../../src/executor/workdir/cache-relocation.ts';
import { TarReader } from '../../../src/executor/workdir/tar-reader.ts';
import { temporaryFolder } from '../harness.ts';

const [FROM, TO] = ['c-000000000000', 'c-0123456789ab'];

const contentsOf = (name: string) => ({
  text: `/data/${name}/work${name}\n`.repeat(200),
  short: `/data/${name}`,
  long: `/${'x'.repeat(95)}/${name}`,
});

function chunksOf(bytes: Buffer, size: number): Readable {
  return Readable.from(
    Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
      Buffer.from(bytes.subarray(at * size, (at + 1) * size)),
    ),
  );
}

test('relocates an archive wherever its stream is split', async (t) => {
  const work = temporaryFolder(t);
  const { text, short, long } = contentsOf(FROM);
  mkdirSync(join(work, FROM));
  writeFileSync(join(work, FROM, 'text'), text);
  symlinkSync(short, join(work, 'short'));
  symlinkSync(long, join(work, 'long'));
  const archive = execFileSync('tar', ['-c', '-f', '-', '-C', work, '.']);
  for (const size of [1, 7, 29, 512, 700, archive.length]) {
    const relocation = new Relocation(FROM, TO);
    await pipeline(chunksOf(archive, size), new TarReader(relocation));
    assert.equal(relocation.unsafeFile(), undefined);
    const input = await buffer(chunksOf(archive, size + 2).pipe(relocation.patching()));
    const target = temporaryFolder(t);
    execFileSync('tar', ['-x', '-f', '-', '-C', target], { input });
    assert.deepEqual(
      {
        text: readFileSync(join(target, TO, 'text'), 'utf8'),
        short: readlinkSync(join(target, 'short')),
        long: readlinkSync(join(target, 'long')),
      },
      contentsOf(TO),
    );
  }
});

/** Goal: the archives of all engines are read alike, and wrong content never passes. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import test, { type TestContext } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import {
  openArchive,
  writeArchive,
  type SavedImage,
} from '../../../../src/features/images/io/archive.ts';
import {
  scanTarFile,
  scanTarStream,
  TAR_END,
  tarHeader,
} from '../../../../src/features/images/io/tar.ts';

const skip = spawnSync('tar', ['--version']).status !== 0 && 'needs tar';
/** BusyBox can write only its own format. */
const pax =
  spawnSync('tar', ['--format=pax', '-cf', '-', import.meta.filename]).status === 0
    ? ['--format=pax']
    : [];

const digestOf = (content: string | Buffer): string => `sha256:${hash('sha256', content)}`;
const LAYERS = ['base '.repeat(300), 'top', 'top'];
const CONFIG = JSON.stringify({ rootfs: { type: 'layers', diff_ids: LAYERS.map(digestOf) } });
const ID = digestOf(CONFIG);

type Files = Record<string, string | Buffer | { readonly link: string }>;

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'skein-archive-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Packs the files with the system's `tar`, and opens the result. */
async function saved(t: TestContext, files: Files): Promise<SavedImage> {
  const directory = scratch(t);
  for (const [name, content] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    if (typeof content === 'object' && 'link' in content) symlinkSync(content.link, path);
    else writeFileSync(path, content);
  }
  execFileSync('tar', [...pax, '-cf', 'all', ...Object.keys(files)], { cwd: directory });
  const file = await open(join(directory, 'all'));
  t.after(() => file.close());
  return openArchive(file);
}

/** The layout of Docker 25 and later, in which every file is named after its stored bytes. */
function ociLayout(store: (layer: string) => string | Buffer): Files {
  const pathOf = (content: string | Buffer): string => `blobs/sha256/${hash('sha256', content)}`;
  const stored = LAYERS.map((layer) => store(layer));
  return {
    ...Object.fromEntries([CONFIG, ...stored].map((content) => [pathOf(content), content])),
    'index.json': '{}',
    'manifest.json': JSON.stringify([{ Config: pathOf(CONFIG), Layers: stored.map(pathOf) }]),
    'oci-layout': '{"imageLayoutVersion":"1.0.0"}',
  };
}

const layouts: Record<string, Files> = {
  'Docker 20, which links repeated layers': {
    'a/layer.tar': LAYERS[0]!,
    'b/layer.tar': LAYERS[1]!,
    'c/layer.tar': { link: '../b/layer.tar' },
    'config.json': CONFIG,
    'manifest.json': JSON.stringify([
      { Config: 'config.json', Layers: ['a/layer.tar', 'b/layer.tar', 'c/layer.tar'] },
    ]),
  },
  'Docker 25': ociLayout((layer) => layer),
  'containerd with gzip': ociLayout((layer) => gzipSync(layer)),
  'containerd with zstd': ociLayout((layer) => zstdCompressSync(layer)),
};
for (const [name, files] of Object.entries(layouts))
  test(`reads the image archive of ${name}`, { skip }, async (t) => {
    const image = await saved(t, files);
    assert.equal(image.id, ID);
    for (const content of [CONFIG, ...LAYERS])
      assert.equal(await text(image.read(digestOf(content))), content);
  });

test('rejects a modified or truncated image layer', { skip }, async (t) => {
  const other = await saved(
    t,
    ociLayout((layer) => `${layer}!`),
  );
  await assert.rejects(text(other.read(digestOf('top'))), /does not match its digest/);
  const cut = await saved(
    t,
    ociLayout((layer) => gzipSync(layer).subarray(0, 12)),
  );
  await assert.rejects(text(cut.read(digestOf('top'))), /unexpected end/);
});

function written(top: string): AsyncIterable<Uint8Array> {
  const parts = [CONFIG, 'top'].map((content) => ({
    digest: digestOf(content),
    cid: '' as Cid,
    size: content.length,
  }));
  return writeArchive(ID, 'localhost/tag:1', parts, ({ digest }) =>
    Readable.from([Buffer.from(digest === ID ? CONFIG : top)]),
  );
}

test('omitted layers are written to an image archive as empty files', { skip }, async () => {
  const input = await buffer(written('top'));
  const read = (name: string): string =>
    execFileSync('tar', ['-xO', '-f-', name], { input }).toString();
  const [{ Layers }] = JSON.parse(read('manifest.json')) as [{ Layers: string[] }];
  assert.deepEqual(Layers.map(read), ['', 'top', 'top']);
});

test('scans a streamed image archive regardless of chunk boundaries', async () => {
  const whole = await buffer(written('top'));
  for (const size of [7, 511, 512, 513, whole.length]) {
    const pieces = Array.from({ length: Math.ceil(whole.length / size) }, (_, at) =>
      whole.subarray(at * size, (at + 1) * size),
    );
    const { entries, documents } = await scanTarStream(Readable.from(pieces));
    assert.deepEqual([entries.size, documents.size], [4, 2]);
    assert.equal(String([...documents.values()][0]), CONFIG);
  }
  await assert.rejects(scanTarStream(Readable.from([whole.subarray(0, 1500)])), /truncated/);
});

test('a layer digest mismatch aborts the archive before the manifest is written', async () => {
  let sent = '';
  await assert.rejects(async () => {
    for await (const piece of written('pot')) sent += Buffer.from(piece).toString();
  }, /does not match its digest/);
  assert.doesNotMatch(sent, /manifest\.json/);
});

test('supports image layers larger than 8 GiB', { skip }, async (t) => {
  const size = 9 * 1024 ** 3;
  const path = join(scratch(t), 'sparse.tar');
  const file = await open(path, 'w+');
  t.after(() => file.close());
  await file.write(tarHeader('large', size));
  await file.write(TAR_END, 0, TAR_END.byteLength, 512 + size);
  assert.match(execFileSync('tar', ['-tvf', path]).toString(), new RegExp(` ${size} .* large`));
  assert.deepEqual([...(await scanTarFile(file)).entries], [['large', { offset: 512, size }]]);
});

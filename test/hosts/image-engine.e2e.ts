/** Goal: the real engines save, load and remove images as the runtime expects. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { DirectoryBlobStore } from '../../src/io/blobs/directory-store.ts';
import { NEW } from '../../src/io/blobs/layout.ts';
import { realImageEngine } from '../../src/features/images/io/image-engine.ts';
import {
  ImageError,
  type EngineDone,
  type ImagePart,
  type NamedImage,
  type StoredImage,
} from '../../src/ports/image-engine.ts';
import { boxEngine, skipUnlessBox, TEST_IMAGE, testInBox } from './support/engine-box.ts';

const APP = 'docker.io/library/app:1';

function called<T>(begin: (done: EngineDone<T>) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    begin((result) => (result instanceof ImageError ? reject(result) : resolve(result))),
  );
}

function client(...args: readonly string[]): string {
  return execFileSync(boxEngine === 'docker' ? 'docker' : 'podman', args, {
    stdio: 'pipe',
  }).toString();
}

async function roundTrip(): Promise<void> {
  const context = join(process.env['BOX_DIR']!, 'context');
  mkdirSync(context);
  writeFileSync(join(context, 'Dockerfile'), `FROM ${TEST_IMAGE}\nCOPY Dockerfile /top\n`);
  client('build', '-q', '-t', 'app:1', context);
  const store = new DirectoryBlobStore(join(process.env['BOX_DIR']!, 'blobs'));
  const engine = realImageEngine(store, new AbortController().signal);
  const find = (name: string) => called<NamedImage | undefined>((done) => engine.find(name, done));
  const { id } = (await find(APP))!;
  const get = () => called<StoredImage | undefined>((done) => engine.get(id, done));
  const load = (...parts: ImagePart[]) => called<void>((done) => engine.load(id, parts, done));
  const { layers } = (await get())!;
  const present = () => called<number>((done) => engine.countPresent(layers, done));
  const save = () => called<readonly ImagePart[]>((done) => engine.save(id, [id, ...layers], done));
  const parts = await save();
  const [config, base, top] = parts as [ImagePart, ImagePart, ImagePart];
  assert.deepEqual(readdirSync(store.fileOf(NEW)), []);

  client('rmi', 'app:1');
  assert.equal(await find(APP), undefined);
  assert.equal(await present(), 1);
  await assert.rejects(load(config, { ...base, digest: top.digest }), /does not match its digest/);
  await assert.rejects(load(config), { type: 'missing' }, 'an empty file is not a layer');
  assert.equal(await get(), undefined);

  await load(config, top);
  const { reference } = (await get())!;
  assert.equal(reference, `localhost/skein-image:${id.slice('sha256:'.length)}`);
  assert.equal(await find(APP), undefined, "the user's tag is not set");
  assert.deepEqual(await save(), parts, 'a received image can be passed on');
  await called<void>((done) => engine.remove(id, done));
  assert.equal(await get(), undefined);
  assert.notEqual(await find(TEST_IMAGE), undefined);

  if (boxEngine === 'podman') {
    writeFileSync(join(context, 'Dockerfile'), 'FROM scratch\nCOPY Dockerfile /\n');
    const build = ['build', '-q', '--no-cache', '--manifest', 'app:1'];
    client(...build, context);
    const foreign = client(...build, '--platform', 'linux/s390x', context).trim();
    const { others = [] } = (await find(APP))!;
    assert.deepEqual(others.at(-1), { id: `sha256:${foreign}`, architecture: 's390x' });
  }

  execFileSync('box-engine', ['stop']);
  await assert.rejects(find(APP), { type: 'unavailable' });
  await assert.rejects(load(config, top), { type: 'unavailable' });
  store.close();
}

if (boxEngine === undefined)
  for (const engine of ['docker', 'podman', 'rootless'] as const)
    test(`${engine} loads only verified layers`, { skip: skipUnlessBox(engine) }, () =>
      testInBox(engine, import.meta.filename),
    );
else test('a container image can be saved, loaded and removed', roundTrip);

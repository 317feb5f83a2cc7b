/**
 * Goal: an image in containerd's store has the same ID as in other engines. The client is a
 * stand-in, which identifies its one image by the hash of a manifest, as Docker does with that store.
 */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { DirectoryBlobStore } from '../../../../src/io/blobs/directory-store.ts';
import { EngineImages } from '../../../../src/features/images/io/engine-images.ts';

const MANIFEST = `sha256:${hash('sha256', 'manifest')}`;
const LAYER = `sha256:${hash('sha256', 'layer')}`;
const CONFIG = JSON.stringify({ rootfs: { diff_ids: [LAYER] } });
const INSPECTED = { Id: MANIFEST, Architecture: 'amd64', Size: 5, RootFS: { Layers: [LAYER] } };

const CLIENT = `#!/bin/sh
cd "\${0%/*}"
case "$*" in
  info*) echo '[["driver-type","io.containerd.snapshotter.v1"]]' ;;
  'image inspect -- example.com/app:1' | 'image inspect -- ${MANIFEST}')
    echo '${JSON.stringify([INSPECTED])}' ;;
  'save ${MANIFEST}') printf . >> saves; tar -cf - config manifest.json ;;
  *) echo 'Error response from daemon: No such image' >&2; exit 1 ;;
esac
`;

const skip = process.platform === 'win32' && 'needs a POSIX shell';

test("an image in containerd's store is identified by its configuration", { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-containerd-'));
  const store = new DirectoryBlobStore(join(directory, 'blobs'));
  t.after(() => {
    store.close();
    rmSync(directory, { recursive: true });
  });
  const path = join(directory, 'docker');
  writeFileSync(path, CLIENT, { mode: 0o755 });
  writeFileSync(join(directory, 'config'), CONFIG);
  writeFileSync(join(directory, 'manifest.json'), '[{"Config":"config","Layers":["layer"]}]');
  const images = new EngineImages({ name: 'docker', path, isRootless: false }, store, t.signal);
  const id = `sha256:${hash('sha256', CONFIG)}`;
  assert.equal((await images.find('example.com/app:1'))?.id, id);
  assert.equal((await images.find('example.com/app:1'))?.id, id);
  assert.equal(readFileSync(join(directory, 'saves'), 'utf8'), '.', 'it is saved only once');
  assert.deepEqual(await images.get(id), { reference: MANIFEST, layers: [LAYER] });
  assert.equal(await images.get(LAYER), undefined);
});

/** Goal: Docker with containerd's image store keeps, saves and removes images as the runtime expects. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { DirectoryBlobStore } from '../../src/io/blobs/directory-store.ts';
import { findEngine } from '../../src/executor/capabilities/container-engine.ts';
import { EngineImages } from '../../src/features/images/io/engine-images.ts';
import { boxEngine, skipUnlessBox, testInBox } from './support/engine-box.ts';

const APP = 'localhost/app:1';

function shell(commands: string): string {
  return execSync(commands, { cwd: process.env['BOX_DIR'], stdio: 'pipe' }).toString().trim();
}

/** Builds an image whose variable `BUILD` has this text and the image's architecture. */
function build(text: string, platforms: string): void {
  shell(`printf 'FROM scratch\\nARG TARGETARCH\\nCOPY . /\\nENV BUILD=${text}-$TARGETARCH\\n' |
    docker build -q --platform ${platforms} -t ${APP} -f - image`);
}

async function keepsImages(t: TestContext): Promise<void> {
  const store = new DirectoryBlobStore(join(process.env['BOX_DIR']!, 'blobs'));
  t.after(() => store.close());
  const engine = (await findEngine())!;
  // Each call stands for a restarted node, which remembers nothing.
  const images = (): EngineImages => new EngineImages(engine, store, t.signal);
  const run = async (id: string, options = ''): Promise<string> => {
    const { reference } = (await images().get(id))!;
    return shell(
      `docker run --rm --pull never --network host ${options} ${reference} sh -c 'echo $BUILD'`,
    );
  };
  const listed = (): string[] => shell('docker images --all --quiet').split('\n').toSorted();
  const before = listed();
  const native = shell("docker version --format '{{.Server.Arch}}'");

  build('old', `linux/${native}`);
  const single = (await images().find(APP))!;
  assert.deepEqual(await images().find(APP), single, 'a lookup must not make the image look newer');
  build('old', `linux/s390x,linux/${native}`);
  const old = (await images().find(APP))!;
  assert.deepEqual(
    [old, ...old.others!].map(({ architecture }) => architecture),
    [native, 's390x'],
  );
  const foreign = old.others![0]!.id;

  build('new', `linux/${native}`);
  shell('docker builder prune --all --force');
  assert.equal(await run(old.id), `old-${native}`);
  assert.equal(await run(old.id, '--platform linux/s390x'), 'old-s390x');

  const { layers } = (await images().get(foreign))!;
  const parts = await images().save(foreign, [foreign, ...layers]);
  for (const id of [single.id, old.id, foreign]) await images().remove(id);
  assert.equal(await images().get(foreign), undefined);
  await images().load(foreign, parts);
  assert.equal(await run(foreign), 'old-s390x');

  for (const id of [foreign, (await images().find(APP))!.id]) await images().remove(id);
  // This fails if the user's tag has gone with Skein's.
  shell(`docker rmi ${APP}`);
  assert.deepEqual(listed(), before);
}

if (boxEngine === undefined)
  test(
    "keeps container images in containerd's image store",
    { skip: skipUnlessBox('containerd') },
    () => testInBox('containerd', import.meta.filename),
  );
else
  test(
    'images for every platform remain available after a rebuild until explicitly removed',
    keepsImages,
  );

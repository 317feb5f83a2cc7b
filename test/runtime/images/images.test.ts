/**
 * Goal: a node gets exactly the image that it needs, or an error attributed to the module or the
 * node.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { warningIn } from '../../../src/core/cell/spec/sentences.ts';
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import type { LocalImage, ResolvedImage } from '../../../src/ports/images.ts';
import { IMAGE_COPIES_MAX, IMAGE_RECENT_MS } from '../../../src/runtime/images/limits.ts';
import { buildImage, type SimImage } from '../../../sim/ports/image-engine.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { chain } from '../../../sim/scenarios/apart.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { inImage } from '../../../sim/workload/containers.ts';

const APP = 'docker.io/library/app:1';

class Engines extends Scene {
  readonly a = this.cluster.nodes[0]!;
  readonly b = this.cluster.nodes[1]!;

  constructor(nodes = 2) {
    super({ seed: 'images', mutants: new Set() }, { nodes });
    this.form();
  }

  build(node: SimNode, layers: readonly string[], architecture?: string): SimImage {
    this.run(100);
    const image = buildImage(layers, node.incarnation!.process.wall(), architecture);
    node.images.tag(APP, image);
    return image;
  }

  resolve(node: SimNode): ResolvedImage {
    return this.#ask(node, (done) => node.runtime!.images.resolve(APP, done));
  }

  ensure(node: SimNode, { id }: SimImage): LocalImage {
    return this.#ask(node, (done) => node.runtime!.images.ensure(APP, id, done));
  }

  #ask<T>(node: SimNode, begin: (done: (result: T) => void) => void): T {
    let result: T | undefined;
    node.incarnation!.process.run(() => begin((value) => (result = value)));
    this.until('an answer', () => result !== undefined, 120_000, 10);
    return result!;
  }
}

function assertFails(result: ResolvedImage | LocalImage, type: string, reason: RegExp): void {
  assert.equal(result.type, type);
  assert.match('reason' in result ? result.reason : '', reason);
}

test('retries loading an image with all its layers if the container engine rejects a partial archive', () => {
  const lab = new Engines();
  lab.build(lab.b, ['base', 'old']);
  lab.b.images.needsAllLayers = true;
  assert.equal(lab.ensure(lab.b, lab.build(lab.a, ['base', 'new'])).type, 'ready');
  assert.equal(lab.b.images.calls.load, 2);
});

test('distinguishes a missing image from an unavailable container engine', () => {
  const lab = new Engines();
  assertFails(lab.resolve(lab.b), 'missing', /app:1 is on no reachable node.*manifest unknown/);
  const image = lab.build(lab.a, ['base']);
  lab.b.images.isDown = true;
  assertFails(lab.resolve(lab.b), 'unavailable', /the engine is down/);
  assertFails(lab.ensure(lab.b, image), 'unavailable', /the engine is down/);
});

test('a tag resolves to the newest image even if the container engine that holds it is down [full]', () => {
  const lab = new Engines();
  lab.build(lab.b, ['old']);
  lab.resolve(lab.b);
  const image = lab.build(lab.a, ['new']);
  lab.resolve(lab.b);
  lab.run(1000);
  lab.a.images.isDown = true;
  lab.crash(lab.a);
  lab.boot(lab.a);
  lab.run(3000);
  const remark = `chose image ${APP} from ${lab.a.name} (older on ${lab.b.name})`;
  assert.deepEqual(lab.resolve(lab.b), { type: 'resolved', id: image.id, remark });
  assertFails(lab.ensure(lab.b, image), 'missing', /whose container engine is down/);
});

test("ignores a peer's image that was built for another architecture", () => {
  const lab = new Engines();
  lab.build(lab.a, ['arm'], 'arm64');
  assertFails(lab.resolve(lab.b), 'missing', /for amd64 \(.* has it for arm64\)/);
  const { id } = lab.build(lab.b, ['x64']);
  lab.build(lab.a, ['newer arm'], 'arm64');
  assert.deepEqual(lab.resolve(lab.b), { type: 'resolved', id });
});

test('a node that cannot reach the registry fetches the container image from a peer', () => {
  for (const online of [0, 1]) {
    const lab = new Engines();
    const [puller, other] = online === 0 ? [lab.a, lab.b] : [lab.b, lab.a];
    const image = buildImage(['base'], 0);
    puller.images.registry = new Map([[APP, image]]);
    puller.images.pullMs = 35_000;
    assert.deepEqual(lab.resolve(other), { type: 'resolved', id: image.id });
    assert.equal(lab.ensure(other, image).type, 'ready');
  }
});

test('a lost container image is pulled again, and is never replaced by a different image [full]', () => {
  const lab = new Engines();
  const [pinned, gone] = [buildImage(['pinned'], 0), buildImage(['gone'], 0)];
  for (const node of [lab.a, lab.b]) node.images.registry = new Map([[APP, pinned]]);
  assert.equal(lab.ensure(lab.b, pinned).type, 'ready');
  assertFails(lab.ensure(lab.b, gone), 'missing', /no reachable node has the image/);
  assert.equal(lab.a.images.calls.pull + lab.b.images.calls.pull, 1);
});

test('looking up a container image after it is rebuilt does not return a stale result', () => {
  const lab = new Engines();
  lab.build(lab.a, ['old']);
  lab.b.incarnation!.process.run(() => lab.b.runtime!.images.resolve(APP, () => undefined));
  lab.until('the first lookup', () => lab.a.images.calls.find > 0);
  const image = buildImage(['new'], lab.a.incarnation!.process.wall());
  lab.a.images.tag(APP, image);
  assert.deepEqual(lab.resolve(lab.b), { type: 'resolved', id: image.id });
});

test('an image layer that was damaged on disk is fetched again [full]', () => {
  const lab = new Engines();
  const image = lab.build(lab.a, ['base']);
  lab.ensure(lab.b, image);
  lab.b.images.images.clear();
  for (const cid of lab.b.blobs.whole.keys()) lab.b.blobs.flip(cid, 0);
  assert.equal(lab.ensure(lab.b, image).type, 'ready');
});

test('excess container images are evicted after a grace period, least recently used first [full]', () => {
  const lab = new Engines();
  const images = Array.from({ length: IMAGE_COPIES_MAX + 2 }, (_, at) => {
    const image = lab.build(lab.a, [`layer ${at}`]);
    lab.ensure(lab.b, image);
    return image;
  });
  assert.equal(lab.b.images.images.size, images.length);
  lab.ensure(lab.b, images[0]!);
  lab.run(1000);
  lab.crash(lab.a);
  lab.crash(lab.b);
  lab.boot(lab.b);
  lab.run(IMAGE_RECENT_MS + 1000);
  const removed = images.filter(({ id }) => !lab.b.images.images.has(id));
  assert.deepEqual(removed, images.slice(1, 3));
});

test('looking up an unreadable image fails on every node, but pinned images still work', () => {
  const lab = new Engines();
  const image = lab.build(lab.b, ['old']);
  lab.a.images.unreadable.add(APP);
  for (const node of [lab.a, lab.b])
    assertFails(lab.resolve(node), 'missing', /cannot be read on .*: content not found/);
  assert.equal(lab.ensure(lab.a, image).type, 'ready');
});

test("a multi-platform image resolves to the requesting node's platform", () => {
  const lab = new Engines();
  const image = lab.build(lab.a, ['x64']);
  lab.build(lab.a, ['arm'], 'arm64');
  lab.a.images.platforms.set(APP, [image]);
  assert.deepEqual(lab.resolve(lab.b), { type: 'resolved', id: image.id });
});

function inApp(durationMs: number): ModuleSpec {
  return inImage(chain(durationMs)[0]!, APP);
}

test('an image that exceeds the available space fails only the module that uses it', () => {
  const lab = new Engines();
  lab.build(lab.a, ['large']);
  lab.b.images.isFull = true;
  lab.crash(lab.b);
  lab.b.capabilities = { labels: { [lab.b.name]: '' } };
  lab.boot(lab.b);
  lab.run(10_000);
  const onB = (module: ModuleSpec): ModuleSpec => ({
    ...module,
    requires: { ...module.requires, labels: [lab.b.name] },
  });
  const key = lab.submit([onB(inApp(100))]);
  lab.until('the failure', () => lab.runOf(key)?.phase === 'failed', 9000, 10);
  const { code, message } = lab.runOf(key)!.modules[0]!.outcome!.error!;
  assert.equal(code, 'IMAGE_UNAVAILABLE');
  assert.match(message, /no space left on device.*requeued 3 times/);
  lab.demandSuccess(lab.submit([onB(chain(100)[0]!)]), 1000);
});

test('modules wait for a busy node if the idle node has no space for their container image [full]', () => {
  const lab = new Engines();
  lab.build(lab.a, ['large']);
  lab.b.images.isFull = true;
  const modules = Array.from({ length: 6 }, (_, at) => ({ ...inApp(50_000), name: `m${at}` }));
  const key = lab.submit(modules);
  lab.until('the end', () => isRunFinal(lab.runOf(key)?.phase ?? 'queued'), 900_000, 1000);
  const run = lab.runOf(key)!;
  assert.equal(run.phase, 'succeeded', run.reason);
  assert.ok(lab.b.images.calls.load > 0);
  assert.ok(run.modules.every(({ failures }) => failures === 0));
});

test('cleanup removes superseded images unless a run still needs them [full]', () => {
  const lab = new Engines();
  lab.a.images.platforms.set(APP, []);
  const pinned = lab.build(lab.a, ['pinned']);
  lab.submit([{ ...inApp(3 * IMAGE_RECENT_MS), timeoutMs: 4 * IMAGE_RECENT_MS }]);
  lab.run(3000);
  const later = Array.from({ length: IMAGE_COPIES_MAX }, (_, at) => {
    const image = lab.build(lab.a, [`layer ${at}`]);
    lab.resolve(lab.a);
    return image;
  });
  lab.run(IMAGE_RECENT_MS + 1000);
  // Receiving an image starts a cleanup.
  lab.ensure(lab.a, lab.build(lab.b, ['received']));
  lab.run(1000);
  const removed = [pinned, ...later].filter(({ id }) => !lab.a.images.images.has(id));
  assert.deepEqual(removed, [later[0]]);
});

/** Runs a module in the image, and returns its note. */
function noteOfRun(lab: Engines): string {
  const key = lab.submit([inApp(100)]);
  lab.demandSuccess(key, 60_000);
  return lab.runOf(key)!.modules[0]!.note;
}

function warningOfRun(lab: Engines): string {
  return warningIn(noteOfRun(lab)) ?? '';
}

test('a run reports which container image it uses if nodes have different images or are offline [full]', () => {
  const lab = new Engines(3);
  const builder = lab.cluster.nodes[2]!;
  lab.build(lab.b, ['old']);
  assert.equal(noteOfRun(lab), '');
  lab.build(lab.a, ['new']);
  assert.match(noteOfRun(lab), new RegExp(`from ${lab.a.name} .older on ${lab.b.name}.$`));
  lab.build(builder, ['never used']);
  lab.crash(builder);
  lab.run(20_000);
  assert.match(noteOfRun(lab), new RegExp(`from ${lab.a.name} .*no answer from ${builder.name}`));
});

test('warns if a tag may have been moved back to an older image [full]', () => {
  const lab = new Engines();
  lab.build(lab.b, ['old']);
  lab.build(lab.a, ['new']);
  lab.run(1000);
  assert.match(warningOfRun(lab), new RegExp(`one on ${lab.a.name}.*when ${lab.b.name} tagged`));
  lab.build(lab.a, ['newer']);
  assert.equal(warningOfRun(lab), '');
});

test('a run shows a warning while the node that has a newer container image is offline [full]', () => {
  const lab = new Engines(3);
  const builder = lab.cluster.nodes[2]!;
  lab.build(lab.b, ['old']);
  assert.equal(warningOfRun(lab), '');
  lab.build(builder, ['new']);
  assert.equal(warningOfRun(lab), '');
  lab.crash(builder);
  lab.run(20_000);
  for (let runs = 0; runs < 2; runs++)
    assert.match(warningOfRun(lab), new RegExp(`used another one.*offline .${builder.name}`));
  lab.build(lab.b, ['newer']);
  assert.equal(warningOfRun(lab), '');
});

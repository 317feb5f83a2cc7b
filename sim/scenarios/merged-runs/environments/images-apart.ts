/**
 * Images move between nodes while tags are rebuilt and rolled back, a holder dies during a transfer,
 * and the network is partitioned.
 *
 * @invariant S90 A name resolves to the most recently built image, and no other image is used in
 *   its place.
 * @invariant S91 An image is pulled once, and only the layers that a node lacks travel to it.
 */
import type { ImageId, LocalImage, ResolvedImage } from '../../../../src/ports/images.ts';
import { buildImage, type SimImage } from '../../../ports/image-engine.ts';
import type { SimNode } from '../../../sim-node.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';

const APP = 'docker.io/library/app:1';
const TOOL = 'docker.io/library/tool:1';
const BASE = 'base layer '.repeat(2000);

/** Starts a request, and returns a function that waits for its result. */
function begin<T>(scene: Scene, node: SimNode, ask: (done: (result: T) => void) => void): () => T {
  let result: T | undefined;
  node.incarnation!.process.run(() => ask((value) => (result = value)));
  return () => {
    scene.until(`an answer about an image on ${node.name}`, () => result !== undefined, 90_000, 5);
    return result!;
  };
}

function resolve(scene: Scene, node: SimNode, name: string): () => ResolvedImage {
  return begin(scene, node, (done) => node.runtime!.images.resolve(name, done));
}

function ensure(scene: Scene, node: SimNode, id: ImageId): () => LocalImage {
  return begin(scene, node, (done) => node.runtime!.images.ensure(APP, id, done));
}

function build(scene: Scene, node: SimNode, top: string): SimImage {
  scene.run(500);
  const image = buildImage([BASE, top], node.incarnation!.process.wall());
  node.images.tag(APP, image);
  return image;
}

function demandResolved(scene: Scene, answer: () => ResolvedImage, image: SimImage): void {
  const found = answer();
  const holds = found.type === 'resolved' && found.id === image.id;
  scene.demand('S90', holds, `expected ${image.id}, but the answer is ${JSON.stringify(found)}`);
}

function demandReady(scene: Scene, node: SimNode, answer: () => LocalImage, id: ImageId): void {
  const found = answer();
  const holds = found.type === 'ready' && node.images.images.has(id);
  scene.demand('L2', holds, `${node.name} did not receive ${id}: ${JSON.stringify(found)}`);
}

function pullOnce(scene: Scene, nodes: readonly SimNode[]): void {
  const tool = buildImage(['tool'], 0);
  for (const node of nodes) node.images.registry = new Map([[TOOL, tool]]);
  const answers = nodes.map((node) => resolve(scene, node, TOOL));
  for (const answer of answers) demandResolved(scene, answer, tool);
  const pulls = nodes.reduce((sum, node) => sum + node.images.calls.pull, 0);
  scene.demand('S91', pulls === 1, `one image was pulled ${pulls} times`);
}

export const imagesApart: Scenario = {
  name: 'images-apart',
  description: 'the newest image reaches each node once, despite a crash and a partition',
  proof: {
    mutants: [
      'own-image-preferred',
      'image-rollback-unseen',
      'every-node-pulls',
      'all-layers-sent',
    ],
    invariants: ['S90', 'S91'],
  },
  scenery: { nodes: 4 },
  play(scene) {
    const [a, b, c] = scene.three();
    pullOnce(scene, [a, b, c]);

    const first = build(scene, b, 'first');
    const second = build(scene, a, 'second');
    demandResolved(scene, resolve(scene, b, APP), second);
    const modules = Array.from({ length: 10 }, () => ensure(scene, b, second.id));
    for (const answer of modules) demandReady(scene, b, answer, second.id);
    const { sentBytes } = a.runtime!.blobs;
    const isOnce = b.images.calls.load === 1 && sentBytes < 1000;
    scene.demand('S91', isOnce, `${b.images.calls.load} loads moved ${sentBytes} bytes`);
    scene.demand('S90', b.images.tags.get(APP) === first.id, "the user's tag has moved");

    // The holder dies after it has announced its blobs, and the other holder takes over.
    const interrupted = ensure(scene, c, second.id);
    const base = (node: SimNode): boolean =>
      node.runtime!.blobs.list().some(({ size }) => size === BASE.length);
    scene.until('a holder to save the image', () => base(a) || base(b));
    const holder = base(a) ? a : b;
    scene.run(0.1);
    scene.crash(holder, 'power');
    demandReady(scene, c, interrupted, second.id);
    scene.boot(holder);
    scene.run(3000);

    // A short partition delays a transfer. A long one fails it instead of using another image.
    const third = build(scene, a, 'third');
    demandResolved(scene, resolve(scene, c, APP), third);
    scene.isolate(a);
    const refused = ensure(scene, b, third.id)();
    scene.demand('S90', refused.type === 'missing', `${JSON.stringify(refused)} in a partition`);
    const delayed = ensure(scene, c, third.id);
    scene.run(4000);
    scene.healAll();
    demandReady(scene, c, delayed, third.id);

    // A build that hits its cache moves the tag back to an image that is older than the one on `b`.
    scene.run(5000);
    const fourth = build(scene, b, 'fourth');
    scene.run(500);
    demandResolved(scene, resolve(scene, c, APP), fourth);
    a.images.tag(APP, second);
    demandResolved(scene, resolve(scene, c, APP), second);
  },
};

/** Modules that run in containers, while users move the images' tags and engines go down. */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import { buildImage } from '../ports/image-engine.ts';
import type { SimNode } from '../sim-node.ts';

export interface ContainerMix {
  /** Mean interval in ms between two changes. */
  readonly changeEveryMs: number;
  /** Probability that a change is an outage of an engine instead of a build. */
  readonly outageRate: number;
}

const NAMES = ['app', 'tool'];
/** Probability that a run has containers, and that a module of such a run has one. */
const RUN_RATE = 0.4;
const MODULE_RATE = 0.7;
/** Probability that a module names an image that does not exist. */
const MISSING_RATE = 0.01;
const OUTAGE_MS = 1500;

/** Returns undefined for most seeds, which disables containers. */
export function drawContainers(random: Prng): ContainerMix | undefined {
  if (random.chance(0.6)) return undefined;
  return { changeEveryMs: random.pick([1000, 8000]), outageRate: random.pick([0, 0.1]) };
}

export function inImage(module: ModuleSpec, image: string): ModuleSpec {
  return { ...module, container: { image, options: [], volumes: [] } };
}

/** Builds a new image under a tag on one node, and returns its ID. */
export function rebuild(node: SimNode, name: string, serial: number): string {
  const image = buildImage(['base', `${name} ${serial}`], node.incarnation?.process.wall() ?? 0);
  node.images.tag(name, image);
  return image.id;
}

export class Containers {
  readonly #cluster: Cluster;
  readonly #mix: ContainerMix;
  readonly #random: Prng;
  #serial = 0;
  #stopped = false;

  constructor(cluster: Cluster, mix: ContainerMix, random: Prng) {
    this.#cluster = cluster;
    this.#mix = mix;
    this.#random = random;
  }

  /** Gives every node its own image under each tag. */
  start(): void {
    for (const node of this.#cluster.nodes)
      for (const name of NAMES) rebuild(node, name, ++this.#serial);
    this.#next();
  }

  stop(): void {
    this.#stopped = true;
    for (const { images } of this.#cluster.nodes) images.isDown = false;
  }

  /** Puts modules of some runs into containers. */
  enclose(spec: RunSpec): RunSpec {
    const random = this.#random;
    if (!random.chance(RUN_RATE)) return spec;
    const modules = spec.modules.map((module) =>
      module.action.type === 'run' && random.chance(MODULE_RATE)
        ? inImage(module, random.chance(MISSING_RATE) ? 'missing' : random.pick(NAMES))
        : module,
    );
    return { ...spec, modules };
  }

  #next(): void {
    const { kernel, nodes } = this.#cluster;
    kernel.after(this.#random.exponential(this.#mix.changeEveryMs), undefined, () => {
      if (this.#stopped) return;
      const node = this.#random.pick(nodes);
      if (this.#random.chance(this.#mix.outageRate)) {
        node.images.isDown = true;
        kernel.after(OUTAGE_MS, undefined, () => void (node.images.isDown = false));
      } else rebuild(node, this.#random.pick(NAMES), ++this.#serial);
      this.#next();
    });
  }
}

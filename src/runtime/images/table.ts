/** What a node remembers about container images across restarts. Losing it is harmless. */
import type { ImagePart, NamedImage } from '../../ports/image-engine.ts';
import type { ImageId } from '../../ports/images.ts';
import type { NodeContext } from '../context.ts';
import { readSmall, writeSmall } from '../storage/small-file.ts';
import { IMAGE_NAMES_MAX, IMAGE_PARTS_MAX } from './limits.ts';

/** The result of the last lookup of a name in this node's engine. */
export interface Sighting {
  /** Null if the engine had no image with the name. */
  readonly image: NamedImage | null;
  /** The time of the lookup, in wall-clock ms. */
  readonly at: number;
  /** The time of the first lookup that found this image, or 0 if Skein pulled it. */
  readonly firstAt?: number;
}

type Stored = readonly [
  names: readonly (readonly [string, Sighting])[],
  parts: readonly (readonly [string, ImagePart])[],
  copies: readonly (readonly [ImageId, number])[],
];

const FILE = 'images';
/** Changes are collected for this long before they are written. */
const WRITE_DELAY_MS = 200;

export class ImageTable {
  readonly #context: NodeContext;
  readonly names = new Map<string, Sighting>();
  /** The layers and configurations that were stored as blobs, by digest. */
  readonly parts = new Map<string, ImagePart>();
  /** When each image that has a tag of Skein's own was last used, in wall-clock ms. */
  readonly copies = new Map<ImageId, number>();
  #state: 'written' | 'scheduled' | 'writing' | 'outdated' = 'written';

  constructor(context: NodeContext) {
    this.#context = context;
  }

  read(): void {
    const stored = readSmall(this.#context.ports.disk, FILE) as Stored | undefined;
    const [names, parts, copies] = stored ?? [[], [], []];
    for (const [name, sighting] of names) this.names.set(name, sighting);
    for (const [digest, part] of parts) this.parts.set(digest, part);
    for (const [id, usedAt] of copies) this.copies.set(id, usedAt);
  }

  setName(name: string, sighting: Sighting): void {
    setNewest(this.names, name, sighting, IMAGE_NAMES_MAX);
    this.#changed();
  }

  setPart(part: ImagePart): void {
    setNewest(this.parts, part.digest, part, IMAGE_PARTS_MAX);
    this.#changed();
  }

  setCopy(id: ImageId, usedAt: number): void {
    this.copies.set(id, usedAt);
    this.#changed();
  }

  deleteCopy(id: ImageId): void {
    this.copies.delete(id);
    this.#changed();
  }

  #changed(): void {
    if (this.#state === 'writing') this.#state = 'outdated';
    if (this.#state !== 'written') return;
    this.#state = 'scheduled';
    this.#context.after(WRITE_DELAY_MS, () => this.#write());
  }

  #write(): void {
    this.#state = 'writing';
    const value: Stored = [[...this.names], [...this.parts], [...this.copies]];
    writeSmall(this.#context.ports.disk, FILE, value, false, () => {
      const isOutdated = this.#state === 'outdated';
      this.#state = 'written';
      if (isOutdated) this.#changed();
    });
  }
}

/** Sets an entry, and drops the oldest one if the map then exceeds its limit. */
function setNewest<T>(map: Map<string, T>, key: string, value: T, sizeMax: number): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > sizeMax) map.delete(map.keys().next().value!);
}

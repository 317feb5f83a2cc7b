/** Derives whole records of awkward values from their declarations, so a new field gets them too. */
import type { AnyShape, CustomCodecShape, Infer, StructShape } from '../../src/records/shape.ts';
import type { Prng } from '../kernel/prng.ts';
import { awkwardJson, awkwardMap, awkwardNumber, awkwardText } from './values.ts';

/** A list of simple values reaches its declared length only if that is at most this. */
const FULL_LIST_MAX = 32;

/**
 * Supplies a field instead of its declaration, or returns undefined. It must supply those that have
 * a hand-written codec and no declaration.
 */
export type Supplier = (field: string, shape: AnyShape) => unknown;

/** Returns a value that the shape allows. Rules that involve several fields may still refuse it. */
export function awkwardRecord<S extends AnyShape>(
  random: Prng,
  shape: S,
  supply: Supplier = () => undefined,
): Infer<S> {
  return new RecordDrawer(random, supply).draw(shape, '') as Infer<S>;
}

class RecordDrawer {
  readonly #random: Prng;
  readonly #supply: Supplier;

  constructor(random: Prng, supply: Supplier) {
    this.#random = random;
    this.#supply = supply;
  }

  draw(shape: AnyShape, field: string): unknown {
    const supplied = this.#supply(field, shape);
    if (supplied !== undefined) return supplied;
    const random = this.#random;
    switch (shape.kind) {
      case 'text':
        return awkwardText(random, shape);
      case 'number':
        return awkwardNumber(random, shape);
      case 'flag':
        return random.chance(0.5);
      case 'mark':
        return random.pick([true, undefined]);
      case 'choice':
        return random.pick(shape.words);
      case 'jsonList':
        return Array.from({ length: this.#few(shape) }, () => awkwardJson(random));
      case 'textMap':
        return awkwardMap(random, this.#few(shape), () => awkwardText(random, shape.value));
      case 'values': {
        const isFull = shape.countMax <= FULL_LIST_MAX && random.chance(0.1);
        const length = isFull ? shape.countMax : this.#few(shape);
        return Array.from({ length }, () => this.draw(shape.item, field));
      }
      case 'list':
        return Array.from({ length: this.#few(shape) }, () => this.draw(shape.item, field));
      case 'optional':
        return random.chance(0.5) ? this.draw(shape.shape, field) : shape.absent;
      case 'added':
        return random.chance(0.5) ? this.draw(shape.shape, field) : shape.missing;
      case 'struct':
        return this.#struct(shape);
      case 'union': {
        const [type, variant] = random.pick(Object.entries(shape.variants));
        return { type, ...this.#struct(variant) };
      }
      case 'either':
        return this.#struct(random.pick(shape.shapes));
      case 'byHand':
        return this.#wrapped(shape, field);
    }
  }

  #few({ countMax }: { readonly countMax: number }): number {
    return this.#random.int(0, Math.min(3, countMax));
  }

  #struct({ fields }: StructShape): object {
    const drawn = Object.entries(fields).map(([name, one]) => [name, this.draw(one, name)]);
    return Object.fromEntries(drawn.filter(([, value]) => value !== undefined));
  }

  #wrapped({ record }: CustomCodecShape, field: string): unknown {
    if (record === undefined)
      throw new Error(`the field ${field} has a hand-written codec, so a supplier must draw it`);
    return this.draw(record, field);
  }
}

/** Finds the images that an execution must use, and makes them available on this node. */
import { REUSE_REQUESTED } from '../../core/cell/images/pins.ts';
import type { ModuleError } from '../../core/cell/spec/types.ts';
import { isSkeinError } from '../../errors.ts';
import type { Execution } from '../../ports/executor.ts';
import type { ImageName } from '../../ports/image-names.ts';
import type { ImageFailure, Images, LocalImage, ResolvedImage } from '../../ports/images.ts';
import {
  IMAGES_PER_RUN_MAX,
  PINNED_NAME_LENGTH_MAX,
  type ImagePin,
} from '../../records/image-pin.ts';
import type { NodeContext } from '../context.ts';
import { all, wait, type Flow } from '../flow.ts';
import type { PinClient, PinReply } from './pin-client.ts';

export interface PinnedImages {
  readonly type: 'pinned';
  readonly names: readonly ImageName[];
  readonly images: readonly ImagePin[];
  /** The warnings about the images that this execution has chosen for the run. */
  readonly warnings: readonly string[];
  readonly remarks: readonly string[];
}

type Choices = Map<string, Exclude<ResolvedImage, ImageFailure>>;

interface ReadyImages {
  readonly type: 'ready';
  readonly references: NonNullable<Execution['images']>;
}

/** The execution ends without starting. */
export interface NoImages {
  readonly type: 'ended';
  readonly error: ModuleError;
  /** The images for which the leader has found a reusable result. */
  readonly images?: readonly ImagePin[];
}

export class ClaimImages {
  readonly #context: NodeContext;
  readonly #images: Images;
  readonly #client: PinClient;

  constructor(context: NodeContext, images: Images, client: PinClient) {
    this.#context = context;
    this.#images = images;
    this.#client = client;
  }

  /**
   * Returns the run's pins for the images of an execution. It resolves only the names that the run
   * has not pinned yet, and another node's pin may still win.
   * @param asking Receives the function that withdraws each request to the leader.
   */
  *pin(
    execution: Execution,
    asking: (withdraw: () => void) => void,
  ): Flow<PinnedImages | NoImages> {
    const names = this.#namesOf(execution);
    if ('error' in names) return names;
    const { arch } = this.#context.capabilities;
    const unique = [...new Set(names.map(({ name }) => name))].sort();
    const ask = (images: readonly ImagePin[]): Flow<PinReply> =>
      wait((done) => asking(this.#client.ask(execution.fence, images, done)));
    const choices: Choices = new Map();
    let reply = yield* ask(unique.map((name) => ({ name, arch, id: '' })));
    while (reply.verdict === 'run' && reply.images.some(({ id }) => id === '')) {
      const found = yield* all(reply.images.map((image) => this.#resolved(image, choices)));
      const failure = found.find((one) => 'type' in one);
      if (failure !== undefined) return failed(failure);
      reply = yield* ask(found as ImagePin[]);
    }
    const warnings = reply.images.flatMap(({ id }) => choices.get(id)?.warning ?? []);
    const remarks = reply.images.flatMap(({ id }) => choices.get(id)?.remark ?? []);
    return reply.verdict === 'run'
      ? { type: 'pinned', names, images: reply.images, warnings, remarks }
      : refusal(reply);
  }

  /** Makes the pinned images available in this node's engine. */
  *fetch({ names, images }: PinnedImages): Flow<ReadyImages | NoImages> {
    const local = yield* all(
      images.map(({ name, id }) => wait<LocalImage>((done) => this.#images.ensure(name, id, done))),
    );
    const references = new Map<string, string>();
    for (const [at, { name }] of images.entries()) {
      const image = local[at]!;
      if (image.type !== 'ready') return failed(image);
      for (const one of names) if (one.name === name) references.set(one.written, image.reference);
    }
    return { type: 'ready', references: Object.fromEntries(references) };
  }

  #namesOf(execution: Execution): readonly ImageName[] | NoImages {
    const { imageNames } = this.#context.ports;
    if (imageNames === undefined) return ended('MODULE_SPAWN', 'this node cannot run containers');
    try {
      const names = imageNames(execution);
      if (names.every(({ name }) => name.length <= PINNED_NAME_LENGTH_MAX)) return names;
      return ended('MODULE_SPAWN', `an image name has over ${PINNED_NAME_LENGTH_MAX} characters`);
    } catch (error) {
      return ended(isSkeinError(error) ? error.code : 'MODULE_SPAWN', (error as Error).message);
    }
  }

  /** @param choices Receives the result of the lookup, under the image's ID. */
  *#resolved(image: ImagePin, choices: Choices): Flow<ImagePin | ImageFailure> {
    if (image.id !== '') return image;
    const found = yield* wait<ResolvedImage>((done) => this.#images.resolve(image.name, done));
    if (found.type !== 'resolved') return found;
    choices.set(found.id, found);
    return { ...image, id: found.id };
  }
}

function refusal({ verdict, images }: PinReply): NoImages {
  if (verdict === 'reusable') return { ...ended(REUSE_REQUESTED, ''), images };
  return verdict === 'full'
    ? ended('LIMIT_EXCEEDED', `a run may use at most ${IMAGES_PER_RUN_MAX} different images`)
    : ended('MODULE_FENCED', 'its claim ended while its images were being resolved');
}

const FAILURE_CODES = {
  missing: 'IMAGE_NOT_FOUND',
  unavailable: 'NODE_EXHAUSTED',
  exhausted: 'IMAGE_UNAVAILABLE',
} as const;

function failed({ type, reason }: ImageFailure): NoImages {
  return ended(FAILURE_CODES[type], reason);
}

function ended(code: string, message: string): NoImages {
  return { type: 'ended', error: { code, message } };
}

/** Finds the images and packages that an execution must use, and makes them available here. */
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
import { isPackagePin, packagePinName } from '../../core/cell/images/package-pins.ts';
import { ERROR_MESSAGE_LENGTH_MAX, TAIL_LENGTH_MAX } from '../../core/cell/spec/limits.ts';
import type { PackageFailure, PackageRequest } from '../../ports/packages.ts';
import { containersOf } from '../../records/container.ts';
import { LOCKS_PER_RUN_BYTES_MAX } from '../../records/packages.ts';
import { ClaimPackages } from './claim-packages.ts';
import type { ShowPreparation } from '../progress/preparation.ts';

interface Wanted {
  readonly names: readonly ImageName[];
  readonly request: PackageRequest | undefined;
}

export interface PinnedImages extends Wanted {
  readonly type: 'pinned';
  readonly images: readonly ImagePin[];
  /** The warnings about the images that this execution has chosen for the run. */
  readonly warnings: readonly string[];
  readonly remarks: readonly string[];
}

type Choices = Map<string, Exclude<ResolvedImage, ImageFailure>>;

interface ReadyImages {
  readonly type: 'ready';
  readonly fields: Pick<Execution, 'images' | 'environment'>;
}

/** The execution ends without starting. */
export interface NoImages {
  readonly type: 'ended';
  readonly error: ModuleError;
  /** The text for the module's log. */
  readonly tail?: string;
  /** The images for which the leader has found a reusable result. */
  readonly images?: readonly ImagePin[];
}

export class ClaimImages {
  readonly #context: NodeContext;
  readonly #images: Images;
  readonly #client: PinClient;
  readonly #packages: ClaimPackages;

  constructor(context: NodeContext, images: Images, client: PinClient, show: ShowPreparation) {
    this.#context = context;
    this.#images = images;
    this.#client = client;
    this.#packages = new ClaimPackages(context, show);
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
    const wanted = this.#wantedBy(execution);
    if ('error' in wanted) return wanted;
    const { names, request } = wanted;
    const { arch } = this.#context.capabilities;
    const unique = [...new Set(names.map(({ name }) => name))].sort();
    const ask = (images: readonly ImagePin[]): Flow<PinReply> =>
      wait((done) => asking(this.#client.ask(execution.fence, images, done)));
    const choices: Choices = new Map();
    const open = unique.map((name) => ({ name, arch, id: '' }));
    if (request !== undefined)
      open.push({
        name: packagePinName(request),
        arch: this.#context.ports.packages!.platform,
        id: '',
      });
    let reply = yield* ask(open);
    while (reply.verdict === 'run' && reply.images.some(({ id }) => id === '')) {
      const found = yield* all(
        reply.images.map((image) => this.#resolved(execution, wanted, image, choices)),
      );
      const failure = found.find((one) => 'type' in one);
      if (failure !== undefined) return failure;
      reply = yield* ask(found as ImagePin[]);
    }
    const warnings = reply.images.flatMap(({ id }) => choices.get(id)?.warning ?? []);
    const remarks = reply.images.flatMap(({ id }) => choices.get(id)?.remark ?? []);
    return reply.verdict === 'run'
      ? { type: 'pinned', ...wanted, images: reply.images, warnings, remarks }
      : refusal(reply, wanted);
  }

  /**
   * Makes the pinned images and packages available on this node.
   * @param hold Receives the function that releases the packages, even if the flow has ended.
   */
  *fetch(
    execution: Execution,
    { names, request, images: pins }: PinnedImages,
    hold: (release: () => void) => void,
  ): Flow<ReadyImages | NoImages> {
    const images = pins.filter((pin) => !isPackagePin(pin));
    const local = yield* all(
      images.map(({ name, id }) => wait<LocalImage>((done) => this.#images.ensure(name, id, done))),
    );
    const references = new Map<string, string>();
    for (const [at, { name }] of images.entries()) {
      const image = local[at]!;
      if (image.type !== 'ready') return failed(image);
      for (const one of names) if (one.name === name) references.set(one.written, image.reference);
    }
    const fields = images.length === 0 ? {} : { images: Object.fromEntries(references) };
    if (request === undefined) return { type: 'ready', fields };
    const found = yield* this.#packages.install(execution, request, pins.find(isPackagePin)!, hold);
    if (found.type !== 'ready') return packagesFailed(found);
    return { type: 'ready', fields: { ...fields, environment: found.environment } };
  }

  #wantedBy(execution: Execution): Wanted | NoImages {
    const { imageNames, packages, packageRequest } = this.#context.ports;
    const { spec } = execution;
    const hasImages = containersOf(spec).length > 0;
    if (hasImages && imageNames === undefined)
      return ended('MODULE_SPAWN', 'this node cannot run containers');
    if (spec.packages !== undefined && packages === undefined)
      return ended('MODULE_SPAWN', 'this node cannot install packages');
    try {
      const names = hasImages ? imageNames!(execution) : [];
      const request = spec.packages && (packageRequest?.(execution) ?? spec.packages);
      if (names.every(({ name }) => name.length <= PINNED_NAME_LENGTH_MAX))
        return { names, request };
      return ended('MODULE_SPAWN', `an image name has over ${PINNED_NAME_LENGTH_MAX} characters`);
    } catch (error) {
      return ended(isSkeinError(error) ? error.code : 'MODULE_SPAWN', (error as Error).message);
    }
  }

  /** @param choices Receives the result of the lookup, under the image's ID. */
  *#resolved(
    execution: Execution,
    { request }: Wanted,
    image: ImagePin,
    choices: Choices,
  ): Flow<ImagePin | NoImages> {
    if (image.id !== '') return image;
    if (request !== undefined && isPackagePin(image)) {
      const pin = yield* this.#packages.resolve(execution, request);
      return 'type' in pin ? packagesFailed(pin) : pin;
    }
    const found = yield* wait<ResolvedImage>((done) => this.#images.resolve(image.name, done));
    if (found.type !== 'resolved') return failed(found);
    choices.set(found.id, found);
    return { ...image, id: found.id };
  }
}

function refusal({ verdict, images }: PinReply, { request }: Wanted): NoImages {
  if (verdict === 'reusable') return { ...ended(REUSE_REQUESTED, ''), images };
  const limit = request
    ? `${LOCKS_PER_RUN_BYTES_MAX} bytes of resolved package lists, and ${IMAGES_PER_RUN_MAX} such lists or images`
    : `${IMAGES_PER_RUN_MAX} different images`;
  return verdict === 'full'
    ? ended('LIMIT_EXCEEDED', `a run may use at most ${limit}`)
    : ended(
        'MODULE_FENCED',
        `its claim ended while its ${request ? 'packages' : 'images'} were being resolved`,
      );
}

const FAILURE_CODES = {
  missing: 'IMAGE_NOT_FOUND',
  unavailable: 'NODE_EXHAUSTED',
  exhausted: 'IMAGE_UNAVAILABLE',
} as const;

function failed({ type, reason }: ImageFailure): NoImages {
  return ended(FAILURE_CODES[type], reason);
}

/** The solver draws a tree, which only the log shows with its line breaks. */
function packagesFailed({ type, reason }: PackageFailure): NoImages {
  const code = type === 'failed' ? 'PACKAGES_FAILED' : 'PACKAGES_UNAVAILABLE';
  const start = (length: number): string => reason.slice(0, length).toWellFormed();
  return {
    ...ended(code, start(ERROR_MESSAGE_LENGTH_MAX)),
    tail: `${start(TAIL_LENGTH_MAX - 1)}\n`,
  };
}

function ended(code: string, message: string): NoImages {
  return { type: 'ended', error: { code, message } };
}

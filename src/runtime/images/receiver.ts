/** Brings an image into this node's engine, fetching only the layers that the engine lacks. */
import type { NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { sizeText } from '../../core/text/size.ts';
import { isSkeinError } from '../../errors.ts';
import { ImageError, type ImagePart } from '../../ports/image-engine.ts';
import type { ImageId, LocalImage } from '../../ports/images.ts';
import type { Blobs } from '../blobs/blobs.ts';
import { fetchAll } from '../blobs/transfer/fetch-all.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import { ranked, type NodeReport } from './choose.ts';
import { IMAGE_SEARCH_MS, IMAGE_SEARCH_PAUSE_MS } from './limits.ts';
import type { LocalImages } from './local-images.ts';
import type { ImageRequests } from './requests.ts';
import type { ImageResolver } from './resolver.ts';

export interface ReceiverParts {
  readonly context: NodeContext;
  readonly blobs: Blobs;
  readonly local: LocalImages;
  readonly requests: ImageRequests;
  readonly resolver: ImageResolver;
}

export class ImageReceiver {
  readonly #parts: ReceiverParts;

  constructor(parts: ReceiverParts) {
    this.#parts = parts;
  }

  /** Searches repeatedly, because the only holder may be restarting or briefly partitioned. */
  *ensure(name: string, id: ImageId): Flow<LocalImage> {
    const { context, local } = this.#parts;
    let deadline: number | undefined;
    let stored = yield* local.get(id);
    for (let round = 0; stored === undefined; round++) {
      const error = yield* this.#search(name, id, round === 0);
      stored = isLocal(error) ? error : yield* local.get(id);
      if (stored !== undefined) break;
      deadline ??= context.now() + IMAGE_SEARCH_MS;
      if (context.now() >= deadline)
        stored = error ?? new ImageError('missing', 'the engine lost it right after loading it');
      else if (error !== undefined || round > 0)
        yield* wait((done) => context.after(IMAGE_SEARCH_PAUSE_MS, done));
    }
    if (stored instanceof ImageError) {
      const reason = `image ${name} (${shortId(id)}) could not be obtained: ${stored.message}`;
      return { type: stored.type, reason };
    }
    local.used(id);
    return { type: 'ready', reference: stored.reference };
  }

  /** Tries each node that has the image. Returns undefined if it made progress. */
  *#search(name: string, id: ImageId, mayPull: boolean): Flow<ImageError | undefined> {
    const { context, resolver } = this.#parts;
    const survey = yield* resolver.survey(name, id);
    if ('reason' in survey) return new ImageError(survey.type, survey.reason);
    if (survey.own.hasWanted) return undefined;
    const holders = survey.reports.filter(({ hasWanted }) => hasWanted);
    // A registry is not asked while a node has the name, whose image the pulled one could outrank.
    const isUnknown = survey.reports.every(({ image, error }) => image === '' || error !== '');
    if (mayPull && holders.length === 0 && isUnknown) {
      const puller = yield* resolver.pull(name, survey);
      if (typeof puller === 'string') return undefined;
    }
    const down = survey.reports.find(({ image, error }) => image === id && error !== '');
    let failure = new ImageError(
      'missing',
      down === undefined
        ? 'no reachable node has the image that this run uses. Start the node that has it, or submit a new run'
        : `it is on ${context.nameOf(down.node)}, whose container engine is down. Start that engine, or build the image on another node`,
    );
    // Holders that can send the image come first, which spares the registry.
    const needsPull = ({ registryDigest = '' }: NodeReport): number =>
      Number(registryDigest !== '');
    for (const holder of ranked(holders, id).toSorted((a, b) => needsPull(a) - needsPull(b))) {
      const error = yield* this.#obtain(name, id, holder);
      if (error === undefined || isLocal(error)) return error;
      const message = `the transfer from ${context.nameOf(holder.node)} failed: ${error.message}`;
      context.note('warn', 'image-not-received', `image ${name}: ${message}`, { name, id });
      failure = new ImageError('missing', message);
    }
    return failure;
  }

  /**
   * Receives an image, or pulls it if its holder cannot save it. It is pulled by its digest, because
   * the registry's tag may have moved, and so that none of the user's tags moves.
   */
  *#obtain(name: string, id: ImageId, holder: NodeReport): Flow<ImageError | undefined> {
    const { local } = this.#parts;
    const { registryDigest = '', layers } = holder;
    if (registryDigest === '' || layers.length > 0) {
      const error = yield* this.#receive(name, id, holder);
      if (registryDigest === '' || error?.type !== 'missing') return error;
    }
    const source = `${name.replace(/(?::[^:/@]+)?(?:@.*)?$/, '')}@${registryDigest}`;
    const pulled = yield* local.pull(source);
    const found = pulled instanceof ImageError ? pulled : yield* local.find(source);
    if (!(found instanceof ImageError)) return undefined;
    const message = `its Docker can run the image but not save it, and pulling ${source} here failed: ${found.message}. Give this node access to the registry`;
    return new ImageError(found.type, message);
  }

  *#receive(name: string, id: ImageId, { node, layers }: NodeReport): Flow<ImageError | undefined> {
    const { context, local } = this.#parts;
    const present = mutant(context.init, 'all-layers-sent') ? 0 : yield* local.countPresent(layers);
    let error: ImageError | undefined;
    // If the engine refuses an image without the layers that it has, it is given all of them.
    for (const skipped of new Set([present, 0])) {
      const parts = yield* this.#fetch(id, [...new Set([id, ...layers.slice(skipped)])], node);
      if (parts instanceof ImageError) return parts;
      const loaded = yield* local.load(id, parts);
      error = loaded instanceof ImageError ? loaded : undefined;
      if (isLocal(error)) break;
      if (error !== undefined) continue;
      const bytes = parts.reduce((sum, { size }) => sum + size, 0);
      const count = layers.length - skipped;
      context.note(
        'info',
        'image-received',
        `received image ${name} (${shortId(id)}) from ${context.nameOf(node)}: ${count} of ${layers.length} layers, ${sizeText(bytes)}`,
        { name, id, layers: count, bytes },
      );
      break;
    }
    return error;
  }

  *#fetch(
    id: ImageId,
    digests: readonly string[],
    holder: NodeId,
  ): Flow<readonly ImagePart[] | ImageError> {
    const { blobs, local, requests } = this.#parts;
    const parts = digests.flatMap((digest) => local.part(digest) ?? []);
    const lacking = digests.filter((digest) => local.part(digest) === undefined);
    if (lacking.length > 0) {
      const request = { type: 'saveImage', image: id, digests: lacking } as const;
      const reply = yield* requests.send(holder, request);
      if (reply?.type !== 'imageDone') return new ImageError('missing', 'the node is unreachable');
      if (reply.error !== '') return new ImageError('missing', reply.error);
      parts.push(...reply.parts);
    }
    const cids = parts.map(({ cid }) => cid);
    const error = yield* wait<Error | undefined>((done) =>
      fetchAll(blobs, cids, { durable: false, holders: [holder] }, done),
    );
    if (error === undefined) return parts;
    const type = isSkeinError(error, 'BLOB_NOT_FOUND') ? 'missing' : 'exhausted';
    return new ImageError(type, error.message);
  }
}

/** Whether the failure is on this node, so that another holder would not help. */
function isLocal(error: ImageError | undefined): boolean {
  return error !== undefined && error.type !== 'missing';
}

/** Returns the 12 digits by which engines list an image. */
function shortId(id: ImageId): string {
  return id.replace('sha256:', '').slice(0, 12);
}

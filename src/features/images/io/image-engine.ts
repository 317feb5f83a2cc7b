/** The real `ImageEngine`. It does nothing until an image is needed. */
import { errorMessage } from '../../../errors.ts';
import { ImageError, type EngineDone, type ImageEngine } from '../../../ports/image-engine.ts';
import type { DirectoryBlobStore } from '../../../io/blobs/directory-store.ts';
import {
  findEngine,
  forgetEngine,
  knownEngine,
} from '../../../executor/capabilities/container-engine.ts';
import { EngineImages } from './engine-images.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';

/** Errors that may not recur. An engine that was restarting already answers again when it is probed. */
const TRANSIENT =
  /no space left|quota exceeded|cannot connect to|error during connect|database is locked|\b(?:EOF|EMFILE|ENFILE|EAGAIN|ENOMEM|EDQUOT)\b/i;

/**
 * @param signal Ends the engine's clients when the node stops.
 * @param nice The value of `--module-nice`.
 */
export function realImageEngine(
  store: DirectoryBlobStore,
  signal: AbortSignal,
  nice = 0,
): ImageEngine {
  const byClient = new Map<string, EngineImages>();
  const current = async (): Promise<EngineImages> => {
    const engine = await findEngine();
    if (engine === undefined) throw engineDown();
    return getOrCreate(byClient, engine.path, () => new EngineImages(engine, store, signal, nice));
  };
  const call = <T>(done: EngineDone<T>, work: (images: EngineImages) => Promise<T>): void =>
    void current().then(work).catch(classified).then(done);
  return {
    find: (name, done) => call(done, (images) => images.find(name)),
    get: (id, done) => call(done, (images) => images.get(id)),
    pull: (name, done) => call(done, (images) => images.pull(name)),
    countPresent: (layers, done) => call(done, (images) => images.countPresent(layers)),
    save: (id, digests, done) => call(done, (images) => images.save(id, digests)),
    load: (id, parts, done) => call(done, (images) => images.load(id, parts)),
    remove: (id, done) => call(done, (images) => images.remove(id)),
  };
}

/** A failure is the image's unless the engine is down, or a resource has run out. */
async function classified(error: Error): Promise<ImageError> {
  // The node must stop advertising an engine that has died.
  if (knownEngine() !== undefined) forgetEngine();
  if ((await findEngine()) === undefined) return new ImageError('unavailable', error.message);
  if (error instanceof ImageError) return error;
  const message = errorMessage(error);
  return new ImageError(TRANSIENT.test(message) ? 'exhausted' : 'missing', message);
}

function engineDown(): ImageError {
  return new ImageError('unavailable', 'neither Docker nor podman answers');
}

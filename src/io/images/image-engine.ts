/** The real `ImageEngine`. It does nothing until an image is needed. */
import { ImageError, type EngineDone, type ImageEngine } from '../../ports/image-engine.ts';
import type { DirectoryBlobStore } from '../blobs/directory-store.ts';
import { findEngine, forgetEngine, knownEngine } from '../containers/engine.ts';
import { EngineImages } from './engine-images.ts';

/** @param signal Ends the engine's clients when the node stops. */
export function realImageEngine(store: DirectoryBlobStore, signal: AbortSignal): ImageEngine {
  const byClient = new Map<string, EngineImages>();
  const current = async (): Promise<EngineImages> => {
    const engine = await findEngine();
    if (engine === undefined) throw engineDown();
    const images = byClient.get(engine.path) ?? new EngineImages(engine, store, signal);
    byClient.set(engine.path, images);
    return images;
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

/** A failure is the node's if its disk is full or its engine no longer answers. */
async function classified(error: Error): Promise<ImageError> {
  // The node must stop advertising an engine that has died.
  if (knownEngine() !== undefined) forgetEngine();
  if (error instanceof ImageError) return error;
  const isOwn = /no space left/i.test(error.message) || (await findEngine()) === undefined;
  return new ImageError(isOwn ? 'unavailable' : 'missing', error.message);
}

function engineDown(): ImageError {
  return new ImageError('unavailable', 'neither Docker nor podman answers');
}

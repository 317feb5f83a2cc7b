/** Gives a real node access to the images of its container engine. */
import type { DirectoryBlobStore } from '../../io/blobs/directory-store.ts';
import type { ImageEngine } from '../../ports/image-engine.ts';
import { realImageEngine } from './io/image-engine.ts';

export interface Images {
  readonly port: ImageEngine;
  /** Ends the engine's clients that are still running. */
  close(): void;
}

/** @param nice The value of `--module-nice`. */
export function startImages(store: DirectoryBlobStore, nice: number): Images {
  const stopped = new AbortController();
  return { port: realImageEngine(store, stopped.signal, nice), close: () => stopped.abort() };
}

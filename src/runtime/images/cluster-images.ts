/**
 * Container images shared between nodes. Each node's engine is the only record of what it has, so
 * images need no leader and add nothing to the log. Layers travel as blobs.
 */
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import type { ImageId, Images, LocalImage, ResolvedImage } from '../../ports/images.ts';
import type { ImageReply, ImageRequest } from '../../protocol/blobs/blob-codec.ts';
import { IMAGE_NAME_LENGTH_MAX } from '../../protocol/limits.ts';
import type { Blobs } from '../blobs/blobs.ts';
import type { NodeContext } from '../context.ts';
import { run } from '../flow.ts';
import { LocalImages } from './local-images.ts';
import { readPinnedImages, type StateReader, historyReader } from './state-reader.ts';
import { ImageReceiver } from './receiver.ts';
import { ImageRequests } from './requests.ts';
import { ImageResolver } from './resolver.ts';
import { ImageServer } from './server.ts';
import { SharedWork } from './shared-work.ts';

export class ClusterImages implements Images {
  readonly #context: NodeContext;
  readonly #local: LocalImages;
  readonly #requests: ImageRequests;
  readonly #server: ImageServer;
  readonly #resolver: ImageResolver;
  readonly #receiver: ImageReceiver;
  /** A run that starts after a rebuild must not join a lookup that began before it. */
  readonly #resolving = new SharedWork<ResolvedImage>('repeat');
  readonly #ensuring = new SharedWork<LocalImage>('join');

  constructor(context: NodeContext, blobs: Blobs, node: StateReader) {
    const local = new LocalImages(context, blobs, (done) => readPinnedImages(node, done));
    const requests = new ImageRequests(context);
    const resolver = new ImageResolver(context, requests, historyReader(node));
    this.#context = context;
    this.#local = local;
    this.#requests = requests;
    this.#server = new ImageServer(context, local);
    this.#resolver = resolver;
    this.#receiver = new ImageReceiver({ context, blobs, local, requests, resolver });
  }

  start(): void {
    this.#local.start();
  }

  resolve(name: string, done: (result: ResolvedImage) => void): void {
    if (name.length > IMAGE_NAME_LENGTH_MAX) {
      const reason = `an image name has ${name.length} characters, and the limit is ${IMAGE_NAME_LENGTH_MAX}`;
      return this.#context.defer(() => done({ type: 'missing', reason }));
    }
    run(
      this.#resolving.share(name, () => this.#resolver.resolve(name)),
      { done },
    );
  }

  ensure(name: string, id: ImageId, done: (result: LocalImage) => void): void {
    run(
      this.#ensuring.share(id, () => this.#receiver.ensure(name, id)),
      { done },
    );
  }

  /** Returns the blobs that hold parts of images. */
  blobs(): readonly Cid[] {
    return this.#local.blobs();
  }

  receive(from: NodeId, message: ImageRequest | ImageReply): void {
    switch (message.type) {
      case 'findImage':
      case 'pullImage':
      case 'saveImage':
        return this.#server.receive(from, message);
      case 'imagePending':
      case 'imageReport':
      case 'imageDone':
        return this.#requests.receive(from, message);
    }
  }

  peerDown(peer: NodeId): void {
    this.#requests.peerDown(peer);
  }
}

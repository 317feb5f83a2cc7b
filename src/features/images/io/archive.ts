/**
 * The archives of `docker save` and `docker load`. Their layouts differ: Docker 25 and later use
 * the OCI layout, and containerd's image store keeps layers compressed. All have a `manifest.json`
 * that names the files of the configuration and the layers.
 */
import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { pipeline, type Transform } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import zlib from 'node:zlib';
import type { ImagePart } from '../../../ports/image-engine.ts';
import type { ImageId } from '../../../ports/images.ts';
import { platformImages } from './platforms.ts';
import {
  JSON_BYTES_MAX,
  readEntry,
  scanTarFile,
  TAR_END,
  tarHeader,
  tarPadding,
  type TarEntry,
} from './tar.ts';

const READ_BYTES = 1024 * 1024;

type Bytes = AsyncIterable<Uint8Array>;

export interface SavedImage {
  readonly id: ImageId;
  /** Streams the configuration or an uncompressed layer, and throws if it has another digest. */
  read(digest: string): Bytes;
}

/**
 * Opens an archive of one image.
 * @param wanted Chooses among the image's platforms. The default is the engine's own.
 */
export async function openArchive(file: FileHandle, wanted?: ImageId): Promise<SavedImage> {
  const archive = await scanTarFile(file);
  const images = platformImages(archive);
  const { id, paths, isComplete } = images.find((image) => image.id === wanted) ?? images[0];
  if (!isComplete) throw new Error('the engine saved the image without some of its files');
  return {
    id,
    read(digest) {
      const stored = archive.entries.get(paths.get(digest) ?? '');
      if (stored === undefined) throw new Error(`the image has no layer ${digest}`);
      return verified(digest, uncompressed(file, stored));
    },
  };
}

/**
 * Streams an archive for `load`. A layer that is not among the parts becomes an empty file, which
 * an engine does not read if it has that layer. The manifest comes last, so an engine can load
 * nothing unless every part has matched its digest.
 */
export async function* writeArchive(
  id: ImageId,
  tag: string,
  parts: readonly ImagePart[],
  read: (part: ImagePart) => Bytes,
): AsyncGenerator<Uint8Array> {
  const byDigest = new Map(parts.map((part) => [part.digest, part]));
  const configPart = byDigest.get(id);
  if (configPart === undefined) throw new Error('the configuration is missing');
  checkJsonSize(configPart.size);
  const config = await buffer(verified(id, read(configPart)));
  const layers = layersOf(config);
  yield* entry(fileName(id, 'json'), config.byteLength, [config]);
  for (const digest of new Set(layers)) {
    const part = byDigest.get(digest);
    const content = part === undefined ? [] : verified(digest, read(part));
    yield* entry(fileName(digest, 'tar'), part?.size ?? 0, content);
  }
  const Layers = layers.map((digest) => fileName(digest, 'tar'));
  const manifest = JSON.stringify([{ Config: fileName(id, 'json'), RepoTags: [tag], Layers }]);
  yield* entry('manifest.json', Buffer.byteLength(manifest), [Buffer.from(manifest)]);
  yield TAR_END;
}

async function* entry(
  name: string,
  size: number,
  content: Bytes | readonly Uint8Array[],
): AsyncGenerator<Uint8Array> {
  yield tarHeader(name, size);
  yield* content;
  yield tarPadding(size);
}

/** Returns the hexadecimal part of a digest. @throws Error if it is not a SHA-256 digest. */
export function hexOf(digest: string): string {
  const hex = /^sha256:([0-9a-f]{64})$/.exec(digest)?.[1];
  if (hex === undefined) throw new Error(`${JSON.stringify(digest)} is not a SHA-256 digest`);
  return hex;
}

function fileName(digest: string, extension: string): string {
  return `${hexOf(digest)}.${extension}`;
}

function checkJsonSize(size: number): void {
  if (size > JSON_BYTES_MAX)
    throw new Error(`the image's description has ${size} bytes; the limit is ${JSON_BYTES_MAX}`);
}

function layersOf(config: Buffer): readonly string[] {
  const { rootfs } = JSON.parse(config.toString()) as { rootfs?: { diff_ids?: string[] | null } };
  return rootfs?.diff_ids ?? [];
}

async function* verified(digest: string, content: Bytes): AsyncGenerator<Uint8Array> {
  const hasher = createHash('sha256');
  for await (const piece of content) {
    hasher.update(piece);
    yield piece;
  }
  if (hasher.digest('hex') !== hexOf(digest))
    throw new Error(`the content does not match its digest ${digest}`);
}

async function* uncompressed(file: FileHandle, stored: TarEntry): AsyncGenerator<Uint8Array> {
  const start = await readEntry(file, { ...stored, size: Math.min(4, stored.size) });
  const decoder = decoderFor(start.toString('hex'));
  const content = pieces(file, stored);
  // An error in either stream ends the iteration, so the callback has nothing to do.
  yield* decoder === undefined ? content : pipeline(content, decoder, () => undefined);
}

function decoderFor(magic: string): Transform | undefined {
  if (magic.startsWith('1f8b')) return zlib.createGunzip();
  return magic === '28b52ffd' ? zlib.createZstdDecompress() : undefined;
}

async function* pieces(file: FileHandle, { offset, size }: TarEntry): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < size; at += READ_BYTES)
    yield await readEntry(file, { offset: offset + at, size: Math.min(READ_BYTES, size - at) });
}

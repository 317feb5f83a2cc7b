/**
 * The images behind one name in containerd's image store, one for each platform. Docker identifies
 * them all by the hash of their index, so only an archive shows their configurations.
 */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import type { ImageId } from '../../../ports/images.ts';
import { TAR_END, tarHeader, tarPadding, type TarContents } from './tar.ts';

const INDEX_TYPE = 'application/vnd.oci.image.index.v1+json';
/** Indexes can contain indexes. Docker's archives have two levels. */
const INDEX_DEPTH_MAX = 8;

interface Platform {
  readonly architecture?: string;
  readonly os?: string;
  readonly variant?: string;
}

/** An OCI content descriptor. */
interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly platform?: Platform | undefined;
}

/** The fields that are used of an index, a manifest or a configuration. */
interface Document extends Platform {
  readonly manifests?: readonly Descriptor[] | null;
  readonly config?: Descriptor;
  readonly layers?: readonly Descriptor[] | null;
  readonly rootfs?: { readonly diff_ids?: readonly string[] | null };
}

export interface PlatformImage {
  readonly id: ImageId;
  /** '' if the archive does not say. */
  readonly architecture: string;
  /** Undefined in the archives of Docker 24 and earlier, and of podman. */
  readonly manifest: Descriptor | undefined;
  /** The digests of the uncompressed layers. Empty if the configuration is missing. */
  readonly layers: readonly string[];
  /** The paths of the configuration and the layers in the archive, by digest. */
  readonly paths: ReadonlyMap<string, string | undefined>;
  /**
   * False if files are missing. Docker does not download a layer that it has already unpacked from
   * a differently compressed file, and can then run the image but not save it (moby/moby#49784).
   */
  readonly isComplete: boolean;
}

/** The image that the engine runs by default, followed by the complete ones for other platforms. */
export type PlatformImages = readonly [PlatformImage, ...PlatformImage[]];

export function platformImages(archive: TarContents): PlatformImages {
  const listed = JSON.parse(archive.documents.get('manifest.json')?.toString() ?? '[]') as
    | readonly { readonly Config: string; readonly Layers: readonly string[] | null }[]
    | null;
  if (listed?.length !== 1)
    throw new Error(`the archive has ${listed?.length ?? 0} images, not one`);
  const first = imageAt(archive, listed[0]!.Config, listed[0]!.Layers ?? []);
  // The oldest variant of an architecture comes first, because every such processor can run it.
  const indexed = imagesIn(archive, 'index.json', 0).toSorted((a, b) =>
    (a.manifest?.platform?.variant ?? '').localeCompare(b.manifest?.platform?.variant ?? ''),
  );
  const same = indexed.filter(({ id }) => id === first.id);
  // Attestations are listed as images for the system `unknown`.
  const others = indexed.filter(
    ({ id, isComplete, manifest }) =>
      id !== first.id && isComplete && manifest?.platform?.os === 'linux',
  );
  const complete = [...same, first].find(({ isComplete }) => isComplete);
  return [complete ?? same[0] ?? first, ...others];
}

function imagesIn(archive: TarContents, indexPath: string, depth: number): PlatformImage[] {
  if (depth > INDEX_DEPTH_MAX) return [];
  return (documentAt(archive, indexPath).manifests ?? []).flatMap((descriptor) => {
    const { config, layers } = documentAt(archive, pathOf(descriptor));
    return config === undefined
      ? imagesIn(archive, pathOf(descriptor), depth + 1)
      : imageAt(archive, pathOf(config), (layers ?? []).map(pathOf), descriptor);
  });
}

function imageAt(
  archive: TarContents,
  configPath: string,
  layerPaths: readonly string[],
  manifest?: Descriptor,
): PlatformImage {
  const files = [configPath, ...layerPaths].map((path) => posix.normalize(path));
  const config = archive.documents.get(files[0]!);
  const hex =
    config === undefined
      ? /^blobs\/sha256\/([0-9a-f]{64})$/.exec(configPath)?.[1]
      : hash('sha256', config);
  if (hex === undefined) throw new Error(`the archive has no configuration at ${configPath}`);
  const id = `sha256:${hex}`;
  const { architecture, rootfs } = documentAt(archive, files[0]!);
  const layers = rootfs?.diff_ids ?? [];
  return {
    id,
    architecture: architecture ?? manifest?.platform?.architecture ?? '',
    manifest,
    layers,
    paths: new Map([id, ...layers].map((digest, at) => [digest, files[at]])),
    isComplete: files.every((path) => archive.entries.has(path)),
  };
}

function documentAt({ documents }: TarContents, path: string): Document {
  return JSON.parse(documents.get(path)?.toString() ?? '{}') as Document;
}

function pathOf({ digest }: Pick<Descriptor, 'digest'>): string {
  return `blobs/${digest.replace(':', '/')}`;
}

/**
 * Returns a small archive for `load` that gives a tag to images which the engine already has, and
 * the ID that the engine will show for it. It holds a new index, so the engine regards it as a
 * separate image. `docker tag` would instead make the user's image look recently tagged, and an
 * outdated image would then outrank a newer one on another node.
 */
export function aliasArchive(
  tag: string,
  manifests: readonly Descriptor[],
): { readonly digest: string; readonly bytes: Buffer } {
  const annotations = { 'io.containerd.image.name': tag };
  const index = JSON.stringify({
    schemaVersion: 2,
    mediaType: INDEX_TYPE,
    manifests: manifests.map(({ mediaType, digest, size, platform }) => ({
      mediaType,
      digest,
      size,
      platform,
    })),
    annotations,
  });
  const digest = `sha256:${hash('sha256', index)}`;
  const root = { mediaType: INDEX_TYPE, digest, size: Buffer.byteLength(index), annotations };
  const files = Object.entries({
    [pathOf(root)]: index,
    'index.json': JSON.stringify({ schemaVersion: 2, manifests: [root] }),
    'oci-layout': '{"imageLayoutVersion":"1.0.0"}',
  }).flatMap(([path, text]) => {
    const content = Buffer.from(text);
    return [tarHeader(path, content.byteLength), content, tarPadding(content.byteLength)];
  });
  return { digest, bytes: Buffer.concat([...files, TAR_END]) };
}

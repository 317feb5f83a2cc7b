/** podman's manifest lists, which give one name to images for several platforms. */
import type { NamedImage } from '../../../ports/image-engine.ts';
import { callEngine, type Engine } from '../../../executor/capabilities/container-engine.ts';
import { query } from './client.ts';

interface ManifestList {
  readonly manifests?: readonly {
    readonly digest: string;
    readonly platform?: { readonly architecture: string; readonly os: string };
  }[];
}

/** Returns the local images in the list with this name, or none if it is not the name of a list. */
export async function listedImages(
  engine: Engine,
  name: string,
): Promise<NonNullable<NamedImage['others']>> {
  // For any other name, `manifest inspect` would ask the registry.
  if (!(await callEngine(engine, ['manifest', 'exists', '--', name])).ok) return [];
  const list = await query(engine, ['manifest', 'inspect', '--', name]);
  const { manifests = [] } = JSON.parse(list ?? '{}') as ManifestList;
  const table = await query(engine, [
    'images',
    '--all',
    '--no-trunc',
    '--format={{.Digest}} {{.ID}}',
  ]);
  const ids = new Map(table?.split('\n').map((line) => line.split(' ') as [string, string]));
  return manifests.flatMap(({ digest, platform }) => {
    const id = ids.get(digest);
    return id === undefined || platform?.os !== 'linux'
      ? []
      : { id, architecture: platform.architecture };
  });
}

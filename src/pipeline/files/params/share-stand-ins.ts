/** Replaces listings while a trigger is registered, because each of its runs lists the share itself. */
import { posix } from 'node:path';
import { sharePathText } from '../../../core/cell/spec/shares/share-path.ts';
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import { isFileName } from '../../params/given-files.ts';
import type { BlobPlace, NamedBlob, ShareAccess, ShareQuery } from './param-files.ts';

/** Returns a place that lists nothing. Its references keep only the path or pattern. */
export function withStandIns(place: BlobPlace): BlobPlace {
  const standIn = standInsAt(place);
  return withList(place, (queries) => Promise.all(queries.map(standIn)));
}

/** Returns a place that computes no checksums, and only warns of a selection without files. */
export function withTrialListings(place: BlobPlace, warn?: (doubt: string) => void): BlobPlace {
  const standIn = standInsAt(place);
  return withList(place, async (queries) => {
    const found = await place.shares!.list(queries.map((one) => ({ ...one, checksum: false })));
    return Promise.all(
      queries.map(async (query, at) => {
        const one = found[at]!;
        if (!('problem' in one) || one.isMissing !== true || query.type === 'file') return one;
        warn?.(`${sharePathText(query)} ${one.problem}; no run can start until it has files`);
        return standIn(query);
      }),
    );
  });
}

function standInsAt(place: BlobPlace): (query: ShareQuery) => Promise<FilesRef> {
  let empty: Promise<NamedBlob> | undefined;
  return async ({ name, path, type }) => {
    const { cid } = await (empty ??= place.putBytes(new Uint8Array(0)));
    const common = { size: 0, count: 1, share: { name, path } };
    const base = posix.basename(path);
    // An input is first asked for as a file, even if it is a whole share or a pattern.
    if (type === 'file' && isFileName(base)) return { kind: 'file', cid, name: base, ...common };
    const list = await place.putTree([{ path: 'unlisted', cid, size: 0, executable: false }]);
    return { kind: 'tree', cid: list.cid, name: '', ...common };
  };
}

/** It uses a proxy, because a place may have optional methods and private fields. */
function withList(place: BlobPlace, list: ShareAccess['list']): BlobPlace {
  const { shares } = place;
  if (shares === undefined) return place;
  const replaced: ShareAccess = {
    list,
    read: (file, bytesMax) => shares.read(file, bytesMax),
    mounts: async () => (await shares.mounts?.()) ?? [],
  };
  return new Proxy(place, {
    get(target, key): unknown {
      const value: unknown = key === 'shares' ? replaced : Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

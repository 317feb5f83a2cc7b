/** Simulated shares. Each is one flat directory, and a file's CID serves as its stamp. */
import type { Shares, Stamps, StampRequest } from '../../src/ports/shares.ts';
import type { Process } from '../kernel/kernel.ts';
import type { SimBlob } from '../workload/files.ts';

/** The files of a share by path. All nodes that have the share use the same map. */
export type SimShare = ReadonlyMap<string, SimBlob>;

/** @param mounted The shares that the node can reach now, by name. */
export function simShares(
  node: string,
  mounted: ReadonlyMap<string, SimShare>,
  process: Process,
): Shares {
  const stampsOf = ({ share, paths, equalTo }: StampRequest): Stamps => {
    const content = mounted.get(share.name)!;
    const equal = equalTo?.filter(({ path, cid }) => content.get(path)?.cid === cid);
    const files = [];
    for (const path of equal?.map((file) => file.path) ?? paths ?? content.keys()) {
      const file = content.get(path || share.path);
      if (file === undefined) return { problem: `${path || share.path} does not exist` };
      files.push({ path, cid: file.cid, version: file.cid, size: file.bytes.byteLength });
    }
    return { files };
  };
  return {
    root: (name) => (mounted.has(name) ? `/${node}/${name}` : undefined),
    stamp(requests, done) {
      let isWanted = true;
      process.defer(() => {
        const isMounted = requests.every(({ share }) => mounted.has(share.name));
        if (isWanted) done(isMounted ? requests.map(stampsOf) : new Error('the share is gone'));
      });
      return () => void (isWanted = false);
    },
  };
}

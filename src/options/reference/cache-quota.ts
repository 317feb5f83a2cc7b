/** Describes the node option `--cache-quota` in the generated reference. */
export const cacheQuotaReference: readonly string[] = [
  "A cache is stored on the node that saved it and on the nodes that restored it. It is evicted after seven days without use, or when the node's caches and package environments exceed this quota. When disk space is short, caches are evicted before any other file. A cache larger than the quota is not saved.",
  "A node builds each package environment once, in `packages/` of its work directory, and then deletes the downloads. Environments share no files. An interrupted build is deleted at the node's next start.",
  "Environments and the channels' package lists count towards `--cache-quota`, and the least recently used are evicted first. Those in use and the most recently used one stay, even beyond the quota. `skein cache` lists and deletes them under keys that begin with `packages-`.",
];

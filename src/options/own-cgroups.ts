/** Locates the cgroups of this process, in cgroup v1 and v2. */
import { posix } from 'node:path';
import { readText, type ReadText } from './read-text.ts';

const USUAL_MOUNT = '/sys/fs/cgroup';

/** The hierarchy of cgroup v2, or the controller of a v1 hierarchy. */
type Hierarchy = 'unified' | 'cpu' | 'memory';

export interface OwnCgroup {
  /** The group's path in its hierarchy, such as `/system.slice/skein.service`. */
  readonly name: string;
  readonly directory: string;
}

interface Mount {
  /** The group that is visible at the mount point. */
  readonly root: string;
  readonly point: string;
}

/** Returns undefined if the system does not have this hierarchy. */
export function ownCgroupName(hierarchy: Hierarchy, read: ReadText = readText): string | undefined {
  const wanted = hierarchy === 'unified' ? '' : hierarchy;
  const lines = [...read('/proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)];
  return lines.find(([, controllers = '']) => controllers.split(',').includes(wanted))?.[2];
}

/**
 * Returns this process's cgroup v2 and its visible ancestors, innermost first. The last one is the
 * root of the system or of a container. The list is empty unless the group is mounted.
 */
export function unifiedGroups(read: ReadText = readText): OwnCgroup[] {
  const name = ownCgroupName('unified', read);
  const views = mountsOf('unified', read).map((mount) => lineageIn(mount, name));
  return views.findLast((groups) => groups.length > 0) ?? [];
}

/**
 * Returns the directories that may hold a controller's files for this process's group and its
 * ancestors, innermost first within each mount. Some may not exist.
 */
export function groupDirectories(
  controller: 'cpu' | 'memory',
  read: ReadText = readText,
): string[] {
  const groups = (['unified', controller] as const).flatMap((hierarchy) => {
    const name = ownCgroupName(hierarchy, read);
    const point = hierarchy === 'unified' ? USUAL_MOUNT : `${USUAL_MOUNT}/${hierarchy}`;
    const mounts = [...mountsOf(hierarchy, read), { root: '/', point }];
    return mounts.flatMap((mount) => lineageIn(mount, name));
  });
  return [...new Set(groups.map(({ directory }) => directory))];
}

/** A container may have only its own part of the hierarchy mounted, which may not hold the group. */
function lineageIn({ root, point }: Mount, name: string | undefined): OwnCgroup[] {
  if (name === undefined || name.startsWith('/..')) return [];
  const names = posix.relative(root, name).split('/').filter(Boolean);
  if (names[0] === '..') return [];
  return Array.from({ length: names.length + 1 }, (_, up) => {
    const below = names.slice(0, names.length - up);
    return { name: posix.join(root, ...below), directory: posix.join(point, ...below) };
  });
}

function mountsOf(hierarchy: Hierarchy, read: ReadText): Mount[] {
  const mounts: Mount[] = [];
  for (const [, root = '', point = '', type, options = ''] of read('/proc/self/mountinfo').matchAll(
    /^\S+ \S+ \S+ (\S+) (\S+) .* - (cgroup2?) \S+ (\S+)$/gm,
  ))
    if (hierarchy === 'unified' ? type === 'cgroup2' : options.split(',').includes(hierarchy))
      mounts.push({ root: unescaped(root), point: unescaped(point) });
  return mounts;
}

/** The mount table writes spaces and backslashes as octal escapes. */
function unescaped(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_all, octal: string) =>
    String.fromCodePoint(Number.parseInt(octal, 8)),
  );
}

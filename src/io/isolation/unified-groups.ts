/** Finds the directories of this process's cgroup v2. */
import { posix } from 'node:path';
import { mountsOf } from '../../options/cgroup.ts';

/**
 * Returns this process's cgroup v2 and its visible ancestors, innermost first. The last one is the
 * root of the system or of a container.
 */
export function unifiedGroups(
  read: (file: string) => string,
): { readonly name: string; readonly directory: string }[] {
  const group = /^0::(\/.*)$/m.exec(read('/proc/self/cgroup'))?.[1];
  // The first mount is only the usual place, which may hold v1 hierarchies.
  const mount = mountsOf('', read('/proc/self/mountinfo'))
    .slice(1)
    .findLast(({ root }) => !posix.relative(root, group ?? '/').startsWith('..'));
  if (group === undefined || group.startsWith('/..') || mount === undefined) return [];
  const names = posix.relative(mount.root, group).split('/').filter(Boolean);
  return Array.from({ length: names.length + 1 }, (_, up) => {
    const below = names.slice(0, names.length - up);
    return { name: posix.join(mount.root, ...below), directory: posix.join(mount.point, ...below) };
  });
}

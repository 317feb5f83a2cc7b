/**
 * Decides which volumes a container may have on a node with a module user. The engine resolves a
 * path as root and only later, so a path counts as checked only if no module can change it meanwhile.
 */
import { lstatSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseVolume, type Volume } from '../../../core/lib/container-arguments.ts';
import { SkeinError, tryOr } from '../../../errors.ts';
import type { Confinement, ModuleUser } from '../../shared/confinement.ts';

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/**
 * Returns the volumes to mount, with the real paths of their sources.
 * @throws SkeinError MODULE_SPAWN if the node does not allow one of them.
 */
export function allowVolumes(
  volumes: readonly string[],
  { user, allowedVolumes }: Pick<Confinement, 'user' | 'allowedVolumes'>,
): Volume[] {
  return volumes.map((text) => {
    const volume = parseVolume(text)!;
    const { source, isReadOnly } = volume;
    if (user === undefined || source === '') return volume;
    const allowed = allowedVolumes
      .filter((entry) => isReadOnly || !entry.endsWith(':ro'))
      .map((entry) => entry.replace(/:r[ow]$/, ''));
    const refusal = (why: string, needed: string): SkeinError =>
      new SkeinError(
        'MODULE_SPAWN',
        `\`container\`: the volume \`${text}\` is refused: ${why}. To allow it, start the node with \`--allow-container-volume ${needed}${isReadOnly ? ':ro' : ''}\``,
      );
    const undoes = 'it could undo `--module-user`';
    if (!/^[./]/.test(source)) {
      if (allowed.includes(source)) return volume;
      throw refusal(undoes, source);
    }
    const roots = allowed.filter((entry) => entry.startsWith('/')).map((entry) => resolve(entry));
    if (roots.includes('/')) return volume;
    if (source.startsWith('.'))
      throw refusal('a module could replace its source with a link to any path', '/');
    const isAllowed = (path: string): boolean =>
      roots.some((root) => path === root || path.startsWith(`${root}/`));
    const written = resolve(source);
    const real = tryOr(() => realpathSync.native(source), undefined);
    if (real === undefined || !isAllowed(real)) {
      // The message reveals nothing about the files outside the allowed paths.
      if (!isAllowed(written)) throw refusal(undoes, written);
      if (real !== undefined) throw refusal(`its source leads to ${real}`, real);
      throw new SkeinError(
        'MODULE_SPAWN',
        `\`container\`: the node cannot find the volume ${source}`,
      );
    }
    const replaceable = replaceablePart(real, user);
    if (replaceable === undefined) return { ...volume, source: real };
    throw new SkeinError(
      'MODULE_SPAWN',
      `\`container\`: the volume \`${text}\` is refused: a module could replace ${replaceable} with a link to any path. Mount ${dirname(replaceable)} instead, or let only its owner write to it`,
    );
  });
}

/**
 * Returns the outermost part of a path that the user could replace, if any. It looks from the root
 * down, so that no result can change later. Any group counts, because its bits also reflect ACLs.
 */
function replaceablePart(path: string, user: ModuleUser): string | undefined {
  if (path === '/') return undefined;
  const outer = replaceablePart(dirname(path), user);
  if (outer !== undefined) return outer;
  const [parent, own] = [lstatSync(dirname(path)), lstatSync(path)];
  const isProtected =
    (parent.mode & WRITABLE_BY_OTHERS) === 0 ||
    ((parent.mode & STICKY) !== 0 && own.uid !== user.uid);
  return parent.uid !== user.uid && isProtected && !own.isSymbolicLink() ? undefined : path;
}

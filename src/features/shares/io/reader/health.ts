/** Decides whether a share's directory really holds the share. */
import { opendirSync, realpathSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { isSystemFile } from '../../../../core/lib/paths/system-files.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import type { ShareLocation } from '../messages.ts';
import { currentMounts, declaredMounts } from '../mounts.ts';
import { problemOf } from './problem.ts';

const DECLARED_KEPT_MS = 5000;

export interface Inspection extends ShareLocation {
  /** Changes when the share is mounted again. */
  readonly mountId: string;
  /** The directories that should be mount points but are not, each with the reason. */
  readonly unmounted: ReadonlyMap<string, string>;
}

export class HealthCheck {
  readonly #directory: string;
  #lastMountPoint: string;
  #declared = { mounts: new Map<string, string>(), until: 0 };

  /** @param lastMountPoint Where an earlier reader process found the share mounted, or ''. */
  constructor(directory: string, lastMountPoint: string) {
    this.#directory = directory;
    this.#lastMountPoint = lastMountPoint;
  }

  /** @throws Error with the reason why the share is unavailable */
  inspect(): Inspection {
    // This comes first, because it makes an automounter mount the share.
    const { root, isEmpty } = look(this.#directory);
    const mounts = currentMounts();
    const unmounted = new Map(
      mounts.size === 0 ? [] : this.#expected().filter(([point]) => !mounts.has(point)),
    );
    const mountPoint = [...mounts.keys()]
      .filter((point) => isWithin(point, root))
      .reduce((longest, point) => (point.length > longest.length ? point : longest), '');
    for (const [point, why] of unmounted)
      if (isWithin(point, root) && point.length > mountPoint.length)
        throw new Error(`${point} is not mounted, although ${why}`);
    if (isEmpty)
      throw new Error(
        `${this.#directory} is empty; mount it, or create ${join(this.#directory, '.skein-share')} if the share is new`,
      );
    this.#lastMountPoint = mountPoint;
    return { root, mountPoint, mountId: mounts.get(mountPoint) ?? '', unmounted };
  }

  #expected(): (readonly [point: string, why: string])[] {
    if (performance.now() > this.#declared.until)
      this.#declared = { mounts: declaredMounts(), until: performance.now() + DECLARED_KEPT_MS };
    return [
      [this.#lastMountPoint, 'it was earlier'],
      ...Array.from(this.#declared.mounts, ([point, file]) => [point, `${file} lists it`] as const),
    ];
  }
}

function look(directory: string): { readonly root: string; readonly isEmpty: boolean } {
  try {
    const root = realpathSync.native(directory);
    const entries = opendirSync(root);
    try {
      // A network file system may list from its cache, but it asks the server for this.
      statfsSync(root);
      let entry = entries.readSync();
      while (entry !== null && isSystemFile(entry.name)) entry = entries.readSync();
      return { root, isEmpty: entry === null };
    } finally {
      entries.closeSync();
    }
  } catch (cause) {
    const isFile = (cause as NodeJS.ErrnoException).code === 'ENOTDIR';
    const problem = isFile ? 'is not a directory' : problemOf(cause).problem;
    throw new Error(`${directory} ${problem}`, { cause });
  }
}

/**
 * A run pins packages like an image (`pins.ts`). The name describes the request, the architecture
 * is the conda platform, and the pin also has the lock: the list of the resolved builds.
 */
import type { ImagePin } from '../../../records/image-pin.ts';
import type { PackagesSpec } from '../../../records/packages.ts';
import { Hasher } from '../../lib/hash.ts';

/** No image has a space in its name. */
const PREFIX = 'packages ';
/** Every result repeats the name, so the rest of a longer request is replaced with a hash. */
const REQUEST_LENGTH_MAX = 200;
/** The number of changed packages that an explanation names. */
const CHANGES_MAX = 5;

interface PackageVersion {
  readonly name: string;
  readonly version: string;
  readonly build: string;
}

export interface PinnedPackages {
  readonly request: string;
  readonly platform: string;
  readonly id: string;
  readonly versions: readonly PackageVersion[];
  /** Why the versions may be out of date. */
  readonly warning?: string;
}

/** Returns the name of a request's pin. It is stored, and part of cache keys. */
export function packagePinName({
  specs,
  channels,
  usesGpus,
}: PackagesSpec & { readonly usesGpus?: boolean }): string {
  const from = channels.length === 0 ? '' : ` (from ${channels.join(', ')})`;
  const text = `${[...new Set(specs)].sort().join('; ')}${from}${usesGpus === true ? ' for GPUs' : ''}`;
  if (text.length <= REQUEST_LENGTH_MAX) return PREFIX + text;
  return `${PREFIX}${text.slice(0, REQUEST_LENGTH_MAX)}… ${new Hasher().text(text).hex()}`;
}

export function isPackagePin({ name }: ImagePin): boolean {
  return name.startsWith(PREFIX);
}

export function requestText({ name }: ImagePin): string {
  return name.slice(PREFIX.length);
}

export function withoutLock({ name, arch, id }: ImagePin): ImagePin {
  return { name, arch, id };
}

/** Lists the packages of a lock (`ports/packages.ts`), ordered by name. */
function versionsOf({ lock = '' }: ImagePin): PackageVersion[] {
  const files = lock.matchAll(
    /^(?!#).*\/([^/\n]+)-([^/\n-]+)-([^/\n-]+)\.(?:conda|tar\.bz2)(?:#.*)?$/gm,
  );
  return Array.from(files, ([, name = '', version = '', build = '']) => ({
    name,
    version: version.replaceAll('%21', '!').replaceAll('%2B', '+'),
    build,
  })).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Describes the packages among a run's pins, for views. */
export function pinnedPackages(pins: readonly ImagePin[]): PinnedPackages[] {
  return pins.filter(isPackagePin).map((pin) => ({
    request: requestText(pin),
    platform: pin.arch,
    id: pin.id,
    versions: versionsOf(pin),
    .../^# warning (?<warning>.*)/.exec(pin.lock ?? '')?.groups,
  }));
}

/** Describes how two locks of one request differ. */
export function lockChangeText(earlier: ImagePin, later: ImagePin): string {
  const byName = (pin: ImagePin): Map<string, PackageVersion> =>
    new Map(versionsOf(pin).map((one) => [one.name, one]));
  const [before, after] = [byName(earlier), byName(later)];
  const changes = [...new Set([...before.keys(), ...after.keys()])].flatMap((name) => {
    const [old, now] = [before.get(name), after.get(name)];
    if (old === undefined || now === undefined) return `${name} was ${old ? 'removed' : 'added'}`;
    if (old.version !== now.version) return `${name} ${old.version} → ${now.version}`;
    return old.build === now.build ? [] : `${name} ${now.version} was rebuilt`;
  });
  if (changes.length === 0 || before.size === 0 || after.size === 0) return 'packages changed';
  const more = changes.length > CHANGES_MAX ? ` and ${changes.length - CHANGES_MAX} more` : '';
  return `packages changed: ${changes.slice(0, CHANGES_MAX).join(', ')}${more}`;
}

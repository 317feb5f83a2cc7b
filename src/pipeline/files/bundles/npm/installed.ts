/** Reads installed packages. A package is identified by the real path of its directory. */
import type { Stats } from 'node:fs';
import path from 'node:path';
import { startsLikeScript } from '../../../../core/lib/program-start.ts';
import { SkeinError, tryOr } from '../../../../errors.ts';
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from '../../../disk.ts';
import { readFileStart } from '../../local-metadata.ts';

/** A generated package may begin with a dot, as `.prisma` does. */
const PACKAGE_NAME = /^(?:@[\w.~-]+\/)?\.?\w[\w.~-]*(?=\/|$)/;

type Names = Readonly<Record<string, unknown>>;

interface Manifest {
  readonly name?: unknown;
  readonly version?: unknown;
  readonly type?: string;
  readonly main?: unknown;
  readonly exports?: unknown;
  readonly imports?: unknown;
  readonly bin?: unknown;
  readonly dependencies?: Names;
  readonly devDependencies?: Names;
  readonly optionalDependencies?: Names;
  readonly peerDependencies?: Names;
  readonly peerDependenciesMeta?: Names;
  readonly overrides?: Names;
  readonly resolutions?: Names;
  readonly skein?: { readonly external?: unknown };
}

export interface Package {
  readonly name: string;
  readonly directory: string;
}

export interface Dependency extends Package {
  readonly kind: 'required' | 'optional' | 'peer';
}

/** Returns the package that an import names, or undefined for a path. */
export function packageNameOf(specifier: string): string | undefined {
  return PACKAGE_NAME.exec(specifier)?.[0];
}

/** Looks for a package as Node.js does. */
export function findPackage(name: string, from: string): string | undefined {
  const found = ancestorsOf(from)
    .map((directory) => path.join(directory, 'node_modules', name))
    .find(existsSync);
  return found && realpathSync(found);
}

/** Whether a real path is in a package that was downloaded, unlike one of a workspace. */
export function isDownloaded(real: string): boolean {
  return real.split(path.sep).includes('node_modules');
}

/** Returns the package in the last `node_modules` of a path. Its directory may be a symlink. */
export function packageOnPath(file: string): Package | undefined {
  const parts = file.split(path.sep);
  const start = parts.lastIndexOf('node_modules') + 1;
  const name = start === 0 ? undefined : packageNameOf(parts.slice(start, -1).join('/'));
  if (name === undefined) return undefined;
  return { name, directory: [...parts.slice(0, start), ...name.split('/')].join(path.sep) };
}

/** Returns the package around a directory, if code in `from` could import it by its name. */
export function importablePackage(inner: string, from: string): Package | undefined {
  for (const directory of ancestorsOf(inner)) {
    const { name } = manifestOf(directory);
    const isName = typeof name === 'string' && packageNameOf(name) === name;
    if (isName && findPackage(name, from) === directory) return { name, directory };
  }
  return undefined;
}

/** Returns a path and all directories above it, nearest first. */
export function ancestorsOf(place: string): string[] {
  const parent = path.dirname(place);
  return parent === place ? [place] : [place, ...ancestorsOf(parent)];
}

export function manifestOf(directory: string): Manifest {
  const file = path.join(directory, 'package.json');
  return tryOr(() => (JSON.parse(readFileSync(file, 'utf8').trimStart()) ?? {}) as Manifest, {});
}

/** Returns the nearest directory at or above a path that has a package.json. */
export function scopeOf(place: string): string | undefined {
  return ancestorsOf(place).find((each) => existsSync(path.join(each, 'package.json')));
}

export function isTypeScript(file: string): boolean {
  return /\.[cm]?tsx?$/.test(file);
}

export function isScript(file: string): boolean {
  return /\.[cm]?[jt]sx?$/.test(file);
}

/** Whether a file is an ES module by its extension, or by the `type` in its package.json. */
export function isDeclaredEsModule(file: string): boolean {
  if (!file.endsWith('.js')) return /\.(?:mjs|wasm)$/.test(file);
  const scope = scopeOf(file);
  return scope !== undefined && manifestOf(scope).type === 'module';
}

/** Returns the declared dependencies that are installed. */
export function dependenciesOf(directory: string): Dependency[] {
  const manifest = manifestOf(directory);
  const ofKind = (kind: Dependency['kind'], names?: Names) =>
    Object.keys(names ?? {}).map((name) => [name, kind] as const);
  const kinds = new Map([
    ...ofKind('peer', { ...manifest.peerDependencies, ...manifest.peerDependenciesMeta }),
    ...ofKind('required', manifest.dependencies),
    ...ofKind('optional', manifest.optionalDependencies),
  ]);
  return Array.from(kinds).flatMap(([name, kind]) => {
    const found = packageNameOf(name) === name ? findPackage(name, directory) : undefined;
    return found === undefined ? [] : [{ name, directory: found, kind }];
  });
}

/**
 * Returns the names in `skein.external` of every package.json in or above a directory.
 * @throws SkeinError BUNDLE_FAILED
 */
export function externalNames(from: string): Set<string> {
  const isName = (name: unknown): name is string =>
    typeof name === 'string' && packageNameOf(name) === name;
  const names = ancestorsOf(from).flatMap((directory) => {
    const external = manifestOf(directory).skein?.external ?? [];
    if (Array.isArray(external) && external.every(isName)) return external;
    throw new SkeinError(
      'BUNDLE_FAILED',
      `${path.join(directory, 'package.json')}: \`skein.external\` must be a list of package names, such as ["sharp"]`,
    );
  });
  return new Set(names);
}

export interface PackageFile {
  /** The path inside the package, with `/` as the separator. */
  readonly name: string;
  readonly source: string;
  readonly size: number;
  readonly isExecutable: boolean;
  /** Unlike the modification time, this is never restored by an installer. */
  readonly changedAtMs: number;
}

/** On Windows only scripts count, because a compiled program would tie the package to Windows. */
function isExecutable(file: string, mode: number): boolean {
  return process.platform === 'win32'
    ? startsLikeScript(readFileStart(file))
    : (mode & 0o100) !== 0;
}

export function packageFile(name: string, source: string, stats: Stats): PackageFile {
  return {
    name,
    source,
    size: stats.size,
    isExecutable: isExecutable(source, stats.mode),
    changedAtMs: stats.ctimeMs,
  };
}

/**
 * Lists a package's own files in a fixed order, following symlinks.
 * @param keepsHidden Decides about each entry whose name begins with a dot. By default, a workspace
 * package has none.
 */
export function filesOf(
  directory: string,
  keepsHidden: (name: string) => boolean = () => isDownloaded(directory),
): Generator<PackageFile> {
  function* walk(real: string, prefix: string, above: readonly string[]): Generator<PackageFile> {
    if (above.includes(real)) return;
    for (const entry of readdirSync(real).toSorted()) {
      const [name, source] = [prefix + entry, path.join(real, entry)];
      if (name === 'node_modules' || (entry.startsWith('.') && !keepsHidden(name))) continue;
      const stats = statSync(source, { throwIfNoEntry: false });
      if (stats?.isDirectory() === true)
        yield* walk(realpathSync(source), `${name}/`, [...above, real]);
      else if (stats?.isFile() === true) yield packageFile(name, source, stats);
    }
  }
  return walk(directory, '', []);
}

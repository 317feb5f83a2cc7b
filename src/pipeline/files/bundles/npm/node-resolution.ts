/** Resolves one import of a sent file as Node.js does. */
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildOptions, OnResolveArgs } from 'esbuild';
import { tryOr } from '../../../../errors.ts';
import { realpathSync, statSync } from '../../../disk.ts';
import { isWithin } from '../../links.ts';
import { isRelative } from './import-graph.ts';
import { manifestOf, packageNameOf, packageOnPath, type Package } from './installed.ts';

/** With these options, the bundler chooses the same file of a package as Node.js. */
export const NODE_CONDITIONS: BuildOptions = {
  conditions: ['module-sync', 'node-addons'],
  mainFields: ['main'],
};
export const NODE_EXTENSIONS = ['.js', '.json', '.node'];

export type Request = Pick<OnResolveArgs, 'importer' | 'path' | 'kind' | 'with'>;

export interface Resolution {
  /** The real path of the file. */
  readonly target: string;
  /** The path that Node.js opens, from the real directory of the importer or the package. */
  readonly route: string;
  /** The package that was looked up in a `node_modules`. */
  readonly package?: Package;
}

/**
 * Returns undefined for an import that fails on a node.
 * @param lookUp Asks the bundler for the file, without resolving symlinks. It returns '' for none.
 */
export async function resolveAsNode(
  request: Request,
  lookUp: (request: Request) => Promise<string>,
): Promise<Resolution | undefined> {
  const { path: specifier, kind } = request;
  // Only the bundle has a stand-in for `skein`.
  if (path.isAbsolute(specifier) || packageNameOf(specifier) === 'skein') return undefined;
  const isRequire = kind === 'require-call';
  const route = await (isRelative(specifier) ? resolvePath(request, lookUp) : lookUp(request));
  if (!isFile(route)) return undefined;
  if (!isRequire && route.endsWith('.json') && request.with['type'] !== 'json') return undefined;
  const target = realpathSync(route);
  const found = isRelative(specifier) ? undefined : packageFor(request, route);
  if (found === undefined) return { target, route };

  const directory = realpathSync(found.directory);
  const inner = path.relative(found.directory, route);
  // The bundler completes the path of an `import` inside a package, and Node.js does not.
  const written = path.normalize(specifier.slice(found.name.length + 1));
  const isCompleted = specifier.startsWith(`${found.name}/`) && inner !== written;
  if (!isRequire && isCompleted && manifestOf(directory).exports === undefined) return undefined;
  return { target, route: path.join(directory, inner), package: { name: found.name, directory } };
}

async function resolvePath(
  request: Request,
  lookUp: (request: Request) => Promise<string>,
): Promise<string> {
  const { importer, path: specifier, kind } = request;
  if (kind !== 'require-call')
    return tryOr(() => fileURLToPath(new URL(specifier, pathToFileURL(importer))), '');
  const written = path.resolve(importer, '..', specifier);
  const isDirectoryName = /(?:^|\/)\.{0,2}$/.test(specifier);
  const endings = isDirectoryName ? [] : ['', ...NODE_EXTENSIONS];
  const file = endings.map((ending) => written + ending).find(isFile);
  if (file !== undefined) return file;
  const main = await lookUp(request);
  // The bundler also takes `a.ts` for `a.js`, which is not inside a directory of that name.
  return isWithin(written, main) ? main : '';
}

/** Returns undefined if the importer's own package.json has mapped the name to one of its files. */
function packageFor({ importer, path: specifier }: Request, route: string): Package | undefined {
  const name = packageNameOf(specifier);
  if (name === undefined) {
    const found = packageOnPath(route);
    return found === undefined || isWithin(found.directory, importer) ? undefined : found;
  }
  const installed = path.join(path.sep, 'node_modules', name);
  const at = route.lastIndexOf(installed + path.sep);
  return at < 0 ? undefined : { name, directory: route.slice(0, at) + installed };
}

function isFile(file: string): boolean {
  return tryOr(() => statSync(file, { throwIfNoEntry: false })?.isFile() === true, false);
}

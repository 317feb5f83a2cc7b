/** Keeps the bundler, which is another process and reads files itself, inside a checkout. */
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildFailure, Plugin } from 'esbuild';
import { errorMessage, SkeinError, tryOr } from '../../../errors.ts';
import { allowedPath, confinedTo, currentBoundary, existsSync, readFile } from '../../disk.ts';
import { refuseOutsideBases } from './tsconfig-bases.ts';

/** @throws SkeinError BUNDLE_FAILED if no plugin could keep the bundler inside. */
export function boundaryPlugins(): Plugin[] {
  const boundary = currentBoundary();
  if (boundary === undefined) return [];
  refuseOutsideBases();
  const check = async (file: string): Promise<undefined> => {
    const text = await readFile(file, 'utf8');
    // The bundler merges the source map that a file names into its own.
    for (const [, url] of text.matchAll(/[#@] sourceMappingURL=(?!data:)(?=(\S+))/g)) {
      const map = tryOr(() => fileURLToPath(new URL(url!, pathToFileURL(file))), file);
      allowedPath(map, 'metadata');
    }
  };
  const setup: Plugin['setup'] = (bundler) =>
    bundler.onLoad({ filter: /.*/, namespace: 'file' }, ({ path: file }) =>
      // A plugin callback does not inherit the boundary of its build.
      confinedTo(boundary, () => check(file)).catch((error: unknown) => ({
        errors: [{ text: errorMessage(error) }],
      })),
    );
  return [{ name: 'skein-boundary', setup }];
}

/**
 * Returns the bundler's error with its files named from the top of the checkout.
 * @throws SkeinError BUNDLE_FAILED if it quotes another file, such as one that tsconfig.json extends.
 */
export function confinedFailure(entry: string, error: unknown): unknown {
  const root = currentBoundary()?.root;
  const { errors } = error as Partial<BuildFailure>;
  if (root === undefined || errors === undefined) return error;
  const placed = errors.map(({ text, location }) => {
    const file = path.resolve(path.dirname(entry), location?.file ?? entry);
    if (!existsSync(file))
      throw new SkeinError('BUNDLE_FAILED', `${entry} depends on a file outside the repository`);
    return { text, location: location && { ...location, file: path.relative(root, file) } };
  });
  return { errors: placed };
}

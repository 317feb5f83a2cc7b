/** Keeps the bundler, which is another process and reads files itself, inside a checkout. */
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BuildFailure, Plugin } from 'esbuild';
import { errorMessage, SkeinError, tryOr } from '../../errors.ts';
import { allowedPath, confinedTo, currentBoundary, existsSync, readFile } from './disk.ts';

export function boundaryPlugins(): Plugin[] {
  const boundary = currentBoundary();
  if (boundary === undefined) return [];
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
      // The callback has the context of the thread's first build.
      confinedTo(boundary, () => check(file)).catch((error: unknown) => ({
        errors: [{ text: errorMessage(error) }],
      })),
    );
  return [{ name: 'skein-boundary', setup }];
}

/**
 * The bundler quotes a file that it cannot parse, such as the one that a tsconfig.json extends.
 * @throws SkeinError BUNDLE_FAILED without that text, if the file is outside the checkout.
 */
export function refuseOutsideErrors(entry: string, { errors = [] }: Partial<BuildFailure>): void {
  const isOutside = (file: string): boolean => !existsSync(path.resolve(path.dirname(entry), file));
  if (currentBoundary() && errors.some(({ location }) => location && isOutside(location.file)))
    throw new SkeinError('BUNDLE_FAILED', `${entry} depends on a file outside the repository`);
}

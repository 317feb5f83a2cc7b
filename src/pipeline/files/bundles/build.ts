/** Runs the bundler on a function's file, and words its failures. */
import path from 'node:path';
import type { BuildFailure, BuildOptions, Message, Metafile, Plugin } from 'esbuild';
import { firstLines } from '../../../core/text/list.ts';
import { errorMessage, SkeinError } from '../../../errors.ts';
import { currentBoundary, readFile, unconfined } from '../../disk.ts';
import { decodeBytes } from '../../text/decode-text.ts';
import { boundaryPlugins, confinedFailure } from './confined-bundler.ts';
import { SkeinStub } from './skein-stub.ts';

/** The maximum number of bundler errors in one message. */
const SHOWN_MAX = 5;

export interface Built {
  readonly code: string;
  readonly map: string;
  readonly exports: readonly string[];
  /** The files that were read, by their path relative to the directory of the function's file. */
  readonly inputs: Metafile['inputs'];
  readonly isCommonJs: boolean;
}

/**
 * @param options These replace the defaults. With `stdin`, `file` only gives the directory.
 * @throws SkeinError BUNDLE_FAILED with the bundler's messages and positions.
 */
export async function buildFile(file: string, options: BuildOptions = {}): Promise<Built> {
  const directory = path.dirname(file);
  try {
    const stub = new SkeinStub();
    let built = await stub.build(() => runBundler(file, options, stub.plugin));
    // Rebuild instead of prepending the banner, so that the source map accounts for it.
    if (options.banner === undefined && built.code.includes('Dynamic require of'))
      built = await runBundler(file, { ...options, banner: { js: REQUIRE_BANNER } }, stub.plugin);
    // The bundler silently replaces invalid UTF-8 with U+FFFD.
    if (/\ufffd|\\uFFFD/i.test(built.code))
      await refuseOldText(Object.keys(built.inputs), directory);
    return built;
  } catch (error) {
    if (error instanceof SkeinError) throw error;
    await refuseOldText(failedFiles(error), directory);
    throw bundleFailed(path.basename(file), confinedFailure(file, error));
  }
}

async function runBundler(
  file: string,
  options: BuildOptions,
  stub: Plugin,
): Promise<Built & { readonly warnings: readonly Message[] }> {
  const { build, transform } = await import('esbuild');
  // The plugin callbacks of every later build inherit the context that starts the bundler's process.
  if (currentBoundary() !== undefined) await unconfined(() => transform(''));
  const { outputFiles, metafile, warnings } = await build({
    entryPoints: options.stdin === undefined ? [file] : [],
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node22',
    sourcemap: 'external',
    sourcesContent: false,
    legalComments: 'none',
    logLevel: 'silent',
    absWorkingDir: path.dirname(file),
    // Nothing is written to this directory. It only makes the paths in the source map relative.
    outdir: path.dirname(file),
    ...options,
    write: false,
    metafile: true,
    plugins: [stub, ...(options.plugins ?? []), ...boundaryPlugins()],
  });
  const textOf = (ending: string): string =>
    outputFiles.find((output) => output.path.endsWith(ending))?.text ?? '';
  const { inputs } = metafile;
  const outputs = Object.values(metafile.outputs);
  return {
    code: textOf('.js'),
    map: textOf('.map'),
    exports: outputs.flatMap((output) => output.exports).toSorted(),
    inputs,
    isCommonJs: outputs.some(({ entryPoint = '' }) => inputs[entryPoint]?.format === 'cjs'),
    warnings,
  };
}

/** For a build that is only inspected. It saves the source map and the second pass. */
export const INSPECTED: BuildOptions = { sourcemap: false, banner: {} };

export function withPlugin(options: BuildOptions, plugin: Plugin): BuildOptions {
  return { ...options, plugins: [...(options.plugins ?? []), plugin] };
}

/** Returns an entry point that has only these exports of a file. */
export function reexporting(file: string, names: readonly string[]): BuildOptions {
  const list = names.map((name) => JSON.stringify(name)).join(', ');
  const contents = `export { ${list} } from ${JSON.stringify(`./${path.basename(file)}`)};`;
  return { stdin: { contents, resolveDir: path.dirname(file) } };
}

/** Returns the files in which the bundler found errors, named as in `Built.inputs`. */
export function failedFiles(failure: unknown): string[] {
  const errors = (failure as Partial<BuildFailure> | undefined)?.errors ?? [];
  return errors.flatMap(({ location }) => location?.file ?? []);
}

/** @throws SkeinError BUNDLE_FAILED for the first of these files that is not UTF-8. */
async function refuseOldText(files: readonly string[], folder: string): Promise<void> {
  for (const file of new Set(files)) {
    const bytes = await readFile(path.resolve(folder, file)).catch(() => new Uint8Array());
    const decoded = bytes.subarray(0, 2).includes(0xff)
      ? { fault: 'is UTF-16 text; save it as UTF-8' }
      : decodeBytes(bytes);
    if ('fault' in decoded)
      throw new SkeinError('BUNDLE_FAILED', `${file} cannot be bundled: it ${decoded.fault}`);
  }
}

/**
 * CommonJS packages that are bundled into an ES module need `require` to load Node's built-in
 * modules.
 */
const REQUIRE_BANNER =
  "import { createRequire as skeinCreateRequire } from 'node:module'; const require = skeinCreateRequire(import.meta.url);";

/** @param what The subject of the message, such as `build.ts`. */
export function bundleFailed(what: string, error: unknown): SkeinError {
  const errors = (error as Partial<BuildFailure>).errors ?? [];
  const lines = firstLines(errors.map(describeMessage), SHOWN_MAX);
  const detail = lines.length > 0 ? lines.join('\n') : errorMessage(error);
  return new SkeinError(
    'BUNDLE_FAILED',
    `${what} could not be bundled\n${detail}`,
    { errors: lines },
    { cause: error },
  );
}

function describeMessage({ text, location }: Message): string {
  if (location === null) return text;
  const excerpt = `  ${location.lineText.trimEnd().slice(0, 120)}`;
  return `${location.file}:${location.line}:${location.column + 1} ${text}\n${excerpt}`;
}

/** Bundles a TypeScript module file and its imports into one script that is sent with the run. */
import { createHash } from 'node:crypto';
import path from 'node:path';
import type { BuildFailure, Message, Plugin } from 'esbuild';
import { firstLines } from '../../../core/text/list.ts';
import { sizeText } from '../../../core/text/size.ts';
import { errorMessage, SkeinError } from '../../../errors.ts';
import { decodeText } from '../../text/decode-text.ts';
import { BUNDLE_BYTES_MAX } from '../../limits.ts';
import { quote } from '../../text/problems.ts';
import { boundaryPlugins, confinedFailure } from './confined-bundler.ts';
import { readFile } from '../../disk.ts';

export interface Bundle {
  /** The SHA-256 of `source`, in hex. */
  readonly hash: string;
  readonly source: string;
  readonly bytes: number;
  /** The sorted names that the file exports. */
  readonly exports: readonly string[];
}

export interface BundleOptions {
  /** A generated entry that replaces the file. */
  readonly contents?: string;
  readonly plugins?: readonly Plugin[];
  readonly define?: Record<string, string>;
  readonly keepNames?: boolean;
}

/** The maximum number of bundler errors in one message. */
const SHOWN_MAX = 5;
/**
 * Minifying is assumed to shrink code by at most this factor. A bundle that exceeds the target size
 * by more than this factor is not minified.
 */
const SHRINKS_AT_MOST = 4;

/**
 * Bundles a file. Paths in the bundle are relative, so the same files give the same text on every
 * machine. The bundle includes a source map so that errors show the original lines. If it exceeds
 * `wishedBytes`, the map is dropped, and then the code is minified.
 *
 * @throws SkeinError BUNDLE_FAILED with the bundler's messages and positions.
 */
export async function bundleModuleFile(
  file: string,
  wishedBytes: number,
  options: BundleOptions = {},
): Promise<Bundle> {
  const { code, map, exports } = await buildOnce(file, options, false);
  const mapped = bundleOf(
    `${code}//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString('base64')}\n`,
    exports,
  );
  if (mapped.bytes <= wishedBytes) return mapped;
  const plain = bundleOf(code, exports);
  if (plain.bytes <= wishedBytes || plain.bytes > SHRINKS_AT_MOST * wishedBytes) return plain;
  return bundleOf((await buildOnce(file, options, true)).code, exports);
}

/**
 * Bundles a file and enforces the size limit.
 * @param module The first module that uses the file, for messages.
 * @param sourceName The path as written in that module.
 * @throws SkeinError BUNDLE_FAILED, REQUEST_TOO_LARGE
 */
export async function bundleWithin(
  file: string,
  module: string,
  sourceName: string,
  bytesMax = BUNDLE_BYTES_MAX,
  options: BundleOptions = {},
): Promise<Bundle> {
  const bundle = await bundleModuleFile(file, bytesMax, options);
  if (bundle.bytes <= bytesMax) return bundle;
  const message = `module ${quote(module)}: the bundle of ${quote(sourceName)} is ${sizeText(bundle.bytes)}; the limit is ${sizeText(bytesMax)}. Pass data as a parameter of type \`file\` instead of importing it, or call a program with \`run\``;
  throw new SkeinError('REQUEST_TOO_LARGE', message, {
    module,
    file: sourceName,
    bytes: bundle.bytes,
    bytesMax,
  });
}

function bundleOf(source: string, exports: readonly string[]): Bundle {
  const bytes = Buffer.from(source);
  return {
    hash: createHash('sha256').update(bytes).digest('hex'),
    source,
    bytes: bytes.length,
    exports,
  };
}

interface Built {
  readonly code: string;
  readonly map: string;
  readonly exports: readonly string[];
}

async function buildOnce(
  file: string,
  options: BundleOptions,
  minify: boolean,
  banner = '',
): Promise<Built> {
  const { build } = await import('esbuild');
  try {
    const result = await build({
      ...(options.contents === undefined
        ? { entryPoints: [file] }
        : { stdin: { contents: options.contents, resolveDir: path.dirname(file) } }),
      define: options.define ?? {},
      bundle: true,
      write: false,
      metafile: true,
      format: 'esm',
      platform: 'node',
      target: 'node22',
      minify,
      keepNames: minify || options.keepNames === true,
      sourcemap: minify ? false : 'external',
      sourcesContent: false,
      legalComments: 'none',
      banner: { js: banner },
      logLevel: 'silent',
      absWorkingDir: path.dirname(file),
      // Nothing is written to this directory. It only makes the paths in the source map relative.
      outdir: path.dirname(file),
      plugins: [...(options.plugins ?? []), builderStubPlugin, ...boundaryPlugins()],
    });
    const textOf = (ending: string): string =>
      result.outputFiles.find((output) => output.path.endsWith(ending))?.text ?? '';
    const code = textOf('.js');
    // Rebuild instead of prepending the banner, so that the source map accounts for it.
    if (banner === '' && code.includes('Dynamic require of'))
      return await buildOnce(file, options, minify, REQUIRE_BANNER);
    // The bundler silently replaces invalid UTF-8 with U+FFFD.
    if (/\ufffd|\\uFFFD/i.test(code))
      await refuseOldText(Object.keys(result.metafile.inputs), path.dirname(file));
    const exports = Object.values(result.metafile.outputs).flatMap((output) => output.exports);
    return { code, map: textOf('.map'), exports: exports.toSorted() };
  } catch (error) {
    if (error instanceof SkeinError) throw error;
    const places = ((error as Partial<BuildFailure>).errors ?? []).flatMap(
      ({ location }) => location?.file ?? [],
    );
    await refuseOldText(places, path.dirname(file));
    throw bundleFailed(path.basename(file), confinedFailure(file, error));
  }
}

/** @throws SkeinError BUNDLE_FAILED for the first of these files that is not UTF-8. */
async function refuseOldText(files: readonly string[], folder: string): Promise<void> {
  for (const file of new Set(files)) {
    const bytes = await readFile(path.resolve(folder, file)).catch(() => new Uint8Array());
    const decoded = bytes.subarray(0, 2).includes(0xff)
      ? { fault: 'is UTF-16 text; save it as UTF-8' }
      : decodeText(bytes);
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

/**
 * Replaces imports of `skein` with stubs. A file may contain both a pipeline and its functions, and
 * the builder is not needed where the functions run.
 */
const builderStubPlugin: Plugin = {
  name: 'skein-builder-stub',
  setup(bundler) {
    bundler.onResolve({ filter: /^skein$/ }, () => ({
      path: 'skein',
      namespace: 'skein-builder-stub',
    }));
    bundler.onLoad({ filter: /.*/, namespace: 'skein-builder-stub' }, () => ({
      contents:
        'export const definePipeline = (definition) => definition;\nexport const defineModule = (definition) => definition;\n',
      loader: 'js',
    }));
  },
};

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

/** Bundles a TypeScript module file and its imports into one script that is sent with the run. */
import { createHash } from 'node:crypto';
import type { BuildOptions } from 'esbuild';
import { sizeText } from '../../../core/text/size.ts';
import { SkeinError } from '../../../errors.ts';
import { NPM_DIRECTORY } from '../../../records/npm-packages.ts';
import { BUNDLE_BYTES_MAX } from '../../limits.ts';
import { quote } from '../../text/problems.ts';
import { buildFile, reexporting, withPlugin, type Built } from './build.ts';
import type { Bundle } from './bundler-output.ts';
import { withOriginalNames } from './original-names.ts';
import { choosePackages } from './npm/choose.ts';
import { externalPlugin } from './npm/external-plugin.ts';
import { surveyImports } from './npm/survey.ts';

export interface BundleOptions {
  /**
   * The exports that modules call.
   * @default all
   */
  readonly functions?: readonly string[];
  /** Options for the bundler, such as a generated entry point. */
  readonly build?: BuildOptions;
}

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
  { functions, build = {} }: BundleOptions = {},
): Promise<Bundle> {
  const survey = await surveyImports(file, build);
  const called = functions ?? survey.built.exports;
  const found = commonJsExports(survey.built, called);
  if (found.some((name) => name !== 'default'))
    return bundleModuleFile(file, wishedBytes, {
      build: { ...build, ...reexporting(file, found) },
    });
  const present = called.filter((name) => survey.built.exports.includes(name));
  const choice = 'suspects' in survey ? await choosePackages(survey, present) : undefined;
  if (choice === undefined) return fitted(file, build, survey.built, wishedBytes);

  const { entries, ...chosen } = choice;
  const { layout, requiredBy } = chosen;
  const external = externalPlugin(entries, (sent) => `../${NPM_DIRECTORY}/${layout.placeOf(sent)}`);
  // The digest makes the packages' files part of the keys that cover this bundle.
  const options = {
    ...withPlugin(build, external),
    footer: { js: `// packages ${layout.digest}` },
  };
  const linked = await fitted(file, options, await buildFile(file, options), wishedBytes);
  const isAlwaysLinked = requiredBy.length === present.length;
  const bundle = isAlwaysLinked ? linked : await fitted(file, build, survey.built, wishedBytes);
  return { ...bundle, packages: { ...chosen, linked } };
}

/** The exports of a CommonJS file are known only once it has run, so any word in it may be one. */
function commonJsExports({ isCommonJs, code }: Built, called: readonly string[]): string[] {
  if (!isCommonJs) return [];
  const words = new Set(code.match(/[\w$]+/g));
  return called.filter((name) => words.has(name)).toSorted();
}

/** @param built The result of `options`. */
async function fitted(
  file: string,
  options: BuildOptions,
  built: Built,
  wishedBytes: number,
): Promise<Bundle> {
  const { code, map, exports } = await withOriginalNames(file, options, built);
  const mapped = bundleOf(
    `${code}//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString('base64')}\n`,
    exports,
  );
  if (mapped.bytes <= wishedBytes) return mapped;
  const plain = bundleOf(code, exports);
  if (plain.bytes <= wishedBytes || plain.bytes > SHRINKS_AT_MOST * wishedBytes) return plain;
  const minified = { ...options, minify: true, keepNames: true, sourcemap: false };
  return bundleOf((await buildFile(file, minified)).code, exports);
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
  { bytesMax = BUNDLE_BYTES_MAX, ...options }: BundleOptions & { readonly bytesMax?: number } = {},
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

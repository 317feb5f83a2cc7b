/**
 * Loads a TypeScript or JavaScript pipeline by bundling it with its imports and importing the
 * bundle.
 */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { Plugin } from 'esbuild';
import { errorMessage } from '../errors.ts';
import { programPath } from '../programs.ts';
import { isDefinedPipeline, type DefinedPipeline } from './builder.ts';
import { bundleFailed } from './files/bundles/build.ts';
import { isFile } from './reusable/load.ts';
import { decodeText } from './text/decode-text.ts';
import { refuseFile } from './text/problems.ts';
import { importBeside } from './import-beside.ts';
import { importModule } from './import-module.ts';
import { inPlacePlugin, tasksPlugin } from './load-tasks.ts';
import { installedPlugins } from './files/bundles/npm/installed-plugins.ts';

const WITHOUT_SECRETS =
  '; this command loads the file without secrets and `env`, so set any variable that it needs in your shell';

/** @throws SkeinError PIPELINE_INVALID, BUNDLE_FAILED */
export async function importPipelineScript(file: string): Promise<DefinedPipeline> {
  return findDefinition(await importScript(file), file);
}

/** Returns the exports of a file. */
export async function importScript(file: string): Promise<Record<string, unknown>> {
  const absolute = path.resolve(file);
  if (!(await isFile(absolute))) refuseFile(file, 'no such file');
  const { code, hasTasks } = await bundleScript(absolute);
  const load = (): Promise<unknown> =>
    hasTasks ? importBeside(absolute, code) : importFromTemporaryFile(code);
  const advice = hasTasks && code.includes('process.env') ? WITHOUT_SECRETS : '';
  const before = process.sourceMapsEnabled;
  process.setSourceMapsEnabled(true);
  try {
    return (await (hasTasks ? withUncaughtErrors(load) : load())) as Record<string, unknown>;
  } catch (thrown) {
    // The variables of a configuration that loads asynchronously are read inside its package.
    const [error, hint] =
      thrown instanceof UncaughtError ? [thrown.cause, WITHOUT_SECRETS] : [thrown, advice];
    return refuseFile(
      file,
      `the file threw an error while loading: ${errorText(error)}${frameOf(error, file)}${hint}`,
    );
  } finally {
    process.setSourceMapsEnabled(before);
  }
}

class UncaughtError extends Error {}

/** Rejects with an error that nothing handles during `load`, if it would end this process. */
async function withUncaughtErrors(load: () => Promise<unknown>): Promise<unknown> {
  if (process.listenerCount('uncaughtException') > 0) return load();
  const uncaught = Promise.withResolvers<never>();
  const onUncaught = (cause: unknown): void => uncaught.reject(new UncaughtError('', { cause }));
  process.on('uncaughtException', onUncaught);
  try {
    // Node.js reports an unhandled rejection only after the pending promise callbacks have run.
    return await Promise.race([load().finally(() => nextTurn()), uncaught.promise]);
  } finally {
    process.off('uncaughtException', onUncaught);
  }
}

async function importFromTemporaryFile(code: string): Promise<unknown> {
  const folder = await mkdtemp(path.join(tmpdir(), 'skein-pipeline-'));
  try {
    const target = path.join(folder, 'pipeline.mjs');
    await writeFile(target, code);
    return await importModule(pathToFileURL(target).href);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Whether a file has tasks shows only while it is bundled, so such a file is bundled twice. */
async function bundleScript(file: string): Promise<{ code: string; hasTasks: boolean }> {
  let hasTasks = false;
  const tasks = tasksPlugin(() => (hasTasks = true));
  try {
    const code = await bundleWith(file, [tasks, ...(await installedPlugins(file))]);
    if (!hasTasks) return { code, hasTasks };
  } catch (error) {
    if (!hasTasks) throw error;
  }
  return { code: await bundleWith(file, [tasks, inPlacePlugin]), hasTasks };
}

async function bundleWith(file: string, plugins: readonly Plugin[]): Promise<string> {
  const url = JSON.stringify(pathToFileURL(file).href);
  const { build } = await import('esbuild');
  try {
    const result = await build({
      entryPoints: [file],
      bundle: true,
      write: false,
      format: 'esm',
      platform: 'node',
      target: 'node22',
      sourcemap: 'inline',
      logLevel: 'silent',
      absWorkingDir: path.dirname(file),
      banner: {
        js: `import { createRequire as skeinCreateRequire } from 'node:module'; const require = skeinCreateRequire(${url});`,
      },
      plugins: [builderPlugin, ...plugins, ownPlacesPlugin],
    });
    return result.outputFiles[0]?.text ?? '';
  } catch (error) {
    throw bundleFailed(`the pipeline file ${path.basename(file)}`, error);
  }
}

/**
 * Resolves `import … from 'skein'` to this installation's `builder.ts`, so that the loader
 * recognises the result of `definePipeline`. A pipeline file needs nothing else from the library.
 */
const builderPlugin: Plugin = {
  name: 'skein-builder',
  setup(bundler) {
    bundler.onResolve({ filter: /^skein$/ }, () => ({
      path: pathToFileURL(programPath('builder')).href,
      external: true,
    }));
  },
};

/**
 * Makes `import.meta.url`, `dirname` and `filename` refer to the original file and not to the
 * bundle.
 */
const ownPlacesPlugin: Plugin = {
  name: 'skein-own-places',
  setup(bundler) {
    bundler.onLoad({ filter: /\.[cm]?[jt]s$/ }, async ({ path: file }) => {
      if (file.includes(`${path.sep}node_modules${path.sep}`)) return undefined;
      const decoded = decodeText(await readFile(file));
      if ('fault' in decoded)
        return { errors: [{ text: `${path.basename(file)} ${decoded.fault}` }] };
      const places: Record<string, string> = {
        url: pathToFileURL(file).href,
        dirname: path.dirname(file),
        filename: file,
      };
      const contents = decoded.text.replaceAll(
        /\bimport\.meta\.(url|dirname|filename)\b/g,
        (_, key: string) => JSON.stringify(places[key]),
      );
      return { contents, loader: /\.[cm]?ts$/.test(file) ? 'ts' : 'js' };
    });
  },
};

function errorText(error: unknown): string {
  const text = errorMessage(error);
  const missing = /does not provide an export named '(\w+)'/.exec(text)?.[1];
  return missing === undefined
    ? text
    : `a pipeline file can import only definePipeline, defineModule, SkeinError, isSkeinError, errorCodes and types from skein, not ${missing}`;
}

/**
 * Returns the position in the user's file at which the error was thrown, from the source-mapped
 * stack.
 */
function frameOf(error: unknown, file: string): string {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  const name = path.basename(file).replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`);
  const found = new RegExp(String.raw`${name}:(\d+):(\d+)`).exec(stack);
  return found === null ? '' : ` (${path.basename(file)}:${found[1]}:${found[2]})`;
}

async function findDefinition(
  exports: Record<string, unknown>,
  file: string,
): Promise<DefinedPipeline> {
  const found: unknown = await exports['default'];
  if (isDefinedPipeline(found)) return found;
  // The default export of a CommonJS file is its whole `module.exports`.
  const inner = (found as { default?: unknown } | null | undefined)?.default;
  if (isDefinedPipeline(inner)) return inner;
  const tasks = Object.entries({ ...(found as object), ...exports }).flatMap(([name, value]) =>
    isDefinedPipeline(value) && value.file !== undefined ? name : [],
  );
  if (tasks.length > 0)
    refuseFile(
      file,
      `the file does not say which task to run; add \`export default NAME\` with one of ${tasks.join(', ')}, or write ${path.basename(file)}#NAME. \`skein trigger add --all\` adds every task`,
    );
  const names = Object.keys(exports);
  const hint = names.length === 0 ? 'the file exports nothing' : `it exports ${names.join(', ')}`;
  return refuseFile(
    file,
    `the file has no pipeline as its default export (${hint}); write export default definePipeline({ … })`,
  );
}

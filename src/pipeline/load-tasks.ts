/** The bundler plugins with which `load-script.ts` loads a file of tasks. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ImportKind, Loader, OnResolveResult, Plugin } from 'esbuild';
import { programPath } from '../programs.ts';

/** Resolves `skein/tasks` to this installation, so that the project need not have one. */
export function tasksPlugin(onImport: () => void): Plugin {
  return {
    name: 'skein-tasks',
    setup(bundler) {
      bundler.onResolve({ filter: /^skein\/tasks$/ }, ({ kind }) => {
        onImport();
        return external(programPath('tasks'), kind);
      });
    },
  };
}

/**
 * Makes the code behave as it does where it is. Installed packages are not bundled, since many
 * have addons or files of their own, and each of the user's files sees its own path.
 */
export const inPlacePlugin: Plugin = {
  name: 'skein-in-place',
  setup(bundler) {
    bundler.initialOptions.conditions = [];
    bundler.onResolve(
      // The name of a generated package may begin with a dot.
      { filter: /^\.?[^./]/ },
      async ({ path: name, kind, resolveDir, pluginData }) => {
        if (pluginData === inPlacePlugin) return undefined;
        const found = await bundler.resolve(name, { kind, resolveDir, pluginData: inPlacePlugin });
        const isInstalled = /[\\/]node_modules[\\/].*\.(?:[cm]?js|node)$/.test(found.path);
        return isInstalled ? external(found.path, kind) : undefined;
      },
    );
    bundler.onLoad({ filter: /\.[cm]?[jt]sx?$/ }, async ({ path: file }) => {
      const loader = path.extname(file).replace(/^\.[cm]?/, '') as Loader;
      const [filename, dirname] = [JSON.stringify(file), JSON.stringify(path.dirname(file))];
      const { code } = await bundler.esbuild.transform(await readFile(file), {
        loader,
        jsx: 'preserve',
        sourcefile: file,
        sourcemap: 'inline',
        define: {
          __filename: filename,
          __dirname: dirname,
          'import.meta.filename': filename,
          'import.meta.dirname': dirname,
          'import.meta.url': JSON.stringify(pathToFileURL(file).href),
        },
      });
      return { contents: code + (code.includes('defineTasks') ? recordOf(file) : ''), loader };
    });
  },
};

const LOADED_FILES = 'skein.loadedTaskFiles';

/** Returns the statement with which a file lets `loadedExports` find it. */
function recordOf(file: string): string {
  const quoted = JSON.stringify(file);
  const files = `(globalThis[Symbol.for('${LOADED_FILES}')] ??= new Map())`;
  return `\n;${files}.set(${quoted}, () => import(${quoted}));\n`;
}

/**
 * Returns the exports of a file of tasks that was loaded as part of another. Loading it again would
 * repeat its side effects, which a package such as an ORM may refuse.
 */
export function loadedExports(file: string): Promise<Exports> | undefined {
  const files: unknown = Reflect.get(globalThis, Symbol.for(LOADED_FILES));
  return (files as Map<string, () => Promise<Exports>> | undefined)?.get(file)?.();
}

export type Exports = Record<string, unknown>;

function external(file: string, kind: ImportKind): OnResolveResult {
  return { path: kind.startsWith('require') ? file : pathToFileURL(file).href, external: true };
}

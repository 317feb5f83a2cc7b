/** What the bundler does for a file of tasks. See src/tasks/README.md. */
import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { programPath } from '../../../programs.ts';
import { TASK_EXPORT } from '../../../core/cell/spec/task-modules.ts';

const NAMESPACE = 'skein';
/** This source map keeps the runtime's positions out of that of each bundle. */
const EMPTY_MAP = `//# sourceMappingURL=data:application/json;base64,${btoa('{"version":3,"sources":[""],"mappings":"A"}')}`;

/** Replaces the entry point with one that loads the file and exports `TASK_EXPORT`. */
export function taskBundleOptions(file: string): BuildOptions {
  const filePlugin: Plugin = {
    name: 'skein-task-file',
    // Defining a task is a side effect, even in a package that declares that it has none.
    setup: (bundler) =>
      bundler.onResolve({ filter: /^skein:file$/ }, () => ({
        path: realpathSync(file),
        sideEffects: true,
      })),
  };
  return {
    stdin: {
      contents: `import 'skein:file'; export { ${TASK_EXPORT} } from 'skein/tasks';`,
      resolveDir: dirname(file),
    },
    plugins: [filePlugin, taskRuntimePlugin],
    keepNames: true,
    define: { __filename: 'import.meta.filename' },
  };
}

let runtime: string | undefined;

/** Resolves `skein/tasks` to text without paths, so that a bundle is the same on every machine. */
const taskRuntimePlugin: Plugin = {
  name: 'skein-task-runtime',
  setup(bundler) {
    bundler.onResolve({ filter: /^skein\/tasks$/ }, () => ({
      path: 'tasks',
      namespace: NAMESPACE,
    }));
    bundler.onLoad({ filter: /^tasks$/, namespace: NAMESPACE }, async () => {
      runtime ??= (
        await bundler.esbuild.build({
          entryPoints: [programPath('task-runtime')],
          bundle: true,
          write: false,
          minify: true,
          format: 'esm',
          platform: 'node',
        })
      ).outputFiles[0]!.text;
      return { contents: runtime + EMPTY_MAP };
    });
  },
};

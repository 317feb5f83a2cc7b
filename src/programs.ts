/**
 * Files that are started or imported by path: child processes, worker threads, and the builder that
 * pipeline files import. In a checkout they are at these source paths; in the bundled package they
 * are all in one directory.
 */
import { fileURLToPath } from 'node:url';

const sources = {
  builder: './pipeline/builder.ts',
  'copy-thread': './executor/workdir/copy-thread.ts',
  host: './executor/drivers/function/host.ts',
  'local-node': './cli/local/node-process.ts',
  'module-helper': './executor/workdir/isolation/helper-main.ts',
  node: './node.ts',
  'package-probe': './pipeline/files/bundles/npm/probe-main.ts',
  publisher: './features/shares/io/publisher/main.ts',
  reproduction: './cli/commands/debug/script-main.ts',
  scanner: './features/triggers/io/watch/scanner-main.ts',
  'share-reader': './features/shares/io/reader/main.ts',
  'small-io-thread': './io/blobs/small-io-thread.ts',
  'submission-thread': './http/submissions/submission-thread.ts',
  supervisor: './executor/supervisor/supervisor.ts',
  'task-runtime': './tasks/node/index.ts',
  tasks: './tasks/index.ts',
  'workbook-thread': './pipeline/tables/workbook/workbook-thread.ts',
} as const;

export function programPath(name: keyof typeof sources): string {
  return fileURLToPath(
    new URL(import.meta.url.endsWith('.ts') ? sources[name] : `./${name}.js`, import.meta.url),
  );
}

/** The entry point of the processes that run Python functions. */
export const pythonRunnerPath = fileURLToPath(
  new URL(
    `${import.meta.url.endsWith('.ts') ? './executor/drivers/python' : '.'}/skein_runner/__main__.py`,
    import.meta.url,
  ),
);

/** The directory with the static files of the web UI. */
export const webFolder = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../dist/web' : './web', import.meta.url),
);

/** The directory with the source files of the Python client. */
export const pythonClientFolder = fileURLToPath(
  new URL(
    import.meta.url.endsWith('.ts') ? '../clients/python/src/skein' : './python-client',
    import.meta.url,
  ),
);

/** The directory with the example that `skein init typescript` writes. */
export const firstTasksFolder = fileURLToPath(
  new URL(
    import.meta.url.endsWith('.ts') ? '../examples/first-tasks' : './first-tasks',
    import.meta.url,
  ),
);

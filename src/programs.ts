/**
 * Files that are started or imported by their path: processes, threads, and what pipeline files import. In the repository each
 * lies where it belongs; the package is bundled, and has them side by side.
 */
import { fileURLToPath } from 'node:url';

const sources = {
  builder: './pipeline/builder.ts',
  'copy-thread': './io/executor/workdir/copy-thread.ts',
  host: './io/executor/drivers/function/host.ts',
  'small-io-thread': './io/blobs/small-io-thread.ts',
  'submission-thread': './io/submissions/submission-thread.ts',
  supervisor: './io/executor/supervisor/supervisor.ts',
} as const;

export function programPath(name: keyof typeof sources): string {
  return fileURLToPath(
    new URL(import.meta.url.endsWith('.ts') ? sources[name] : `./${name}.js`, import.meta.url),
  );
}

/** The files of the page. */
export const webFolder = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../dist/web' : './web', import.meta.url),
);

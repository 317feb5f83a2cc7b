/** Builds the browser simulator: a Web Worker script and a standalone HTML page. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'esbuild';

/**
 * Bundles the node code with its simulated hosts. The web UI loads it when a user opens the
 * simulator.
 *
 * @param {string} root
 * @param {string} folder
 */
export async function buildSimulator(root, folder) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { simulator: 'sim/browser/worker.ts' },
    outdir: folder,
    entryNames: '[name]-[hash]',
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2022',
    // No simulated pipeline calls `matches`, so its library and the code that finds it are left out.
    external: ['re2js'],
    define: { SKEIN_BUILT: 'true', 'import.meta.url': '""' },
    legalComments: 'eof',
    charset: 'utf8',
    logLevel: 'warning',
    metafile: true,
    write: false,
  });
  const [program] = outputFiles;
  return {
    name: path.basename(program.path),
    text: program.text,
    inputs: Object.keys(metafile.inputs),
  };
}

/**
 * Builds the simulator's style sheet, which no other view needs.
 *
 * @param {string} root
 * @param {string} folder
 */
export async function buildSimulatorStyle(root, folder) {
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: { 'simulator-style': 'src/web/style/simulator.css' },
    outdir: folder,
    entryNames: '[name]-[hash]',
    minify: true,
    logLevel: 'warning',
    write: false,
  });
  const [style] = outputFiles;
  return { name: path.basename(style.path), text: style.text };
}

/**
 * Builds the standalone page, which needs no cluster. The worker script is inserted when the page
 * is saved (`src/web/simulator/save.tsx`, `sim/html/live.ts`), so the package contains it only
 * once.
 *
 * @param {string} root
 */
export async function buildLivePage(root) {
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: { live: 'src/web/simulator/live.tsx', style: 'src/web/simulator/live.css' },
    outdir: 'out',
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    define: { SIMULATOR_PROGRAM: '""' },
    legalComments: 'none',
    charset: 'utf8',
    logLevel: 'warning',
    write: false,
  });
  /** @param {string} end */
  const text = (end) => outputFiles.find((file) => file.path.endsWith(end)).text.trim();
  const page = readFileSync(path.join(root, 'src/web/simulator/live.html'), 'utf8')
    .replace('{{style}}', () => text('.css'))
    .replace('{{program}}', () => `<script>${text('.js')}</script>`);
  const hash = createHash('sha256').update(page).digest('hex').slice(0, 8);
  return { name: `live-${hash}.html`, text: page };
}

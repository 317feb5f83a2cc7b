/**
 * Builds the web UI: its scripts, style sheet and HTML, each also precompressed with Brotli and
 * gzip.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { buildLivePage, buildSimulator, buildSimulatorStyle } from './simulator.mjs';

const PROGRAM = 'src/web/main.tsx';
/**
 * Longer files are stored only in compressed form, which keeps the package small. No browser requests
 * them uncompressed, and a node decompresses them for any other client.
 */
const PLAIN_LENGTH_MAX = 4000;

/**
 * Makes every lazily loaded chunk import the main program. esbuild then emits the whole first page
 * as one shared file, instead of one file for each set of chunks that share code.
 *
 * @type {import('esbuild').Plugin}
 */
const firstPageInOne = {
  name: 'first-page-in-one',
  setup(bundle) {
    const program = path.resolve(bundle.initialOptions.absWorkingDir, PROGRAM);
    const parts = new Set();
    bundle.onResolve({ filter: /^\./ }, ({ kind, resolveDir, path: name }) => {
      if (kind === 'dynamic-import') parts.add(path.resolve(resolveDir, name));
      return undefined;
    });
    bundle.onLoad({ filter: /\.tsx$/ }, ({ path: file }) =>
      parts.has(file)
        ? {
            contents: `${readFileSync(file, 'utf8')}\nimport ${JSON.stringify(program)};`,
            loader: 'tsx',
          }
        : undefined,
    );
  },
};

/**
 * @param {string} root
 * @param {string} folder The output directory.
 * @returns {Promise<string[]>} The bundled files, relative to `root`.
 */
export async function buildPage(root, folder) {
  const [simulator, live] = [await buildSimulator(root, folder), await buildLivePage(root)];
  const simulatorStyle = await buildSimulatorStyle(root, folder);
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: { page: PROGRAM, style: 'src/web/style.css' },
    outdir: folder,
    entryNames: '[name]-[hash]',
    chunkNames: '[name]-[hash]',
    bundle: true,
    splitting: true,
    plugins: [firstPageInOne],
    minify: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    define: {
      SIMULATOR_PROGRAM: JSON.stringify(`/page/${simulator.name}`),
      SIMULATOR_STYLE: JSON.stringify(`/page/${simulatorStyle.name}`),
      LIVE_PAGE: JSON.stringify(`/page/${live.name}`),
    },
    legalComments: 'none',
    charset: 'utf8',
    logLevel: 'warning',
    metafile: true,
    write: false,
  });
  // The entry point is only a stub that imports the shared chunk, which contains the whole program.
  const [stub, { imports }] = Object.entries(metafile.outputs).find(
    ([, { entryPoint }]) => entryPoint === PROGRAM,
  );
  const files = new Map(
    outputFiles
      .map((file) => [path.basename(file.path), file.text])
      .filter(([name]) => name !== path.basename(stub)),
  );
  const style = [...files.keys()].find((name) => name.endsWith('.css'));
  for (const { name, text } of [simulator, simulatorStyle, live]) files.set(name, text);
  files.set(
    'index.html',
    readFileSync(path.join(root, 'src/web/index.html'), 'utf8')
      .replace('{{style}}', `/page/${style}`)
      .replace('{{program}}', `/page/${path.basename(imports[0].path)}`),
  );
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of files) {
    if (text.length <= PLAIN_LENGTH_MAX) writeFileSync(path.join(folder, name), text);
    writeFileSync(path.join(folder, `${name}.br`), brotliCompressSync(text));
    writeFileSync(path.join(folder, `${name}.gz`), gzipSync(text, { level: 9 }));
  }
  writeFileSync(path.join(folder, 'files.json'), JSON.stringify([...files.keys()]));
  return [...Object.keys(metafile.inputs), ...simulator.inputs];
}

/**
 * Makes `dist/`: code by esbuild, with all packages in it, and the types of the library by tsc. Runs on any Node.js that can
 * run npm, since `npm pack` and an installation from a Git address start it on whatever there is.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { noticesOf } from './notices.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const dist = path.join(root, 'dist');

/** Each is a file in `dist/` of its own: what people start or import, and what `src/programs.ts` starts by its path. */
const entries = {
  node: 'src/node.ts',
  library: 'src/index.ts',
  supported: 'src/supported.ts',
  builder: 'src/pipeline/builder.ts',
  host: 'src/io/executor/drivers/function/host.ts',
  supervisor: 'src/io/executor/supervisor/supervisor.ts',
  'copy-thread': 'src/io/executor/workdir/copy-thread.ts',
  'small-io-thread': 'src/io/blobs/small-io-thread.ts',
  'submission-thread': 'src/io/submissions/submission-thread.ts',
};

/**
 * Modules are bundled by esbuild at submit. Its package cannot be in the bundle, and as a dependency it would have npm warn
 * of its install script, which only saves a few milliseconds a start. So its JavaScript lies in `dist/`, and finds the binary
 * in one of the optional dependencies, which have no scripts.
 *
 * @type {import('esbuild').Plugin}
 */
const ownEsbuild = {
  name: 'own-esbuild',
  setup(bundle) {
    for (const file of ['package.json', 'LICENSE.md', 'lib/main.js'])
      cpSync(path.join(root, 'node_modules/esbuild', file), path.join(dist, 'esbuild', file));
    bundle.onResolve({ filter: /^esbuild$/ }, () => ({
      path: './esbuild/lib/main.js',
      external: true,
    }));
  },
};

installTools();
rmSync(dist, { recursive: true, force: true });
await bundle();
writeTypes();

/** A clean clone that is packed has no tools yet; one that was updated may lack a package that is new since. */
function installTools() {
  const quietly = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  const isHere = (/** @type {string} */ name) =>
    existsSync(path.join(root, 'node_modules', ...name.split('/')));
  const { devDependencies } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
  if (!isHere('typescript')) run('npm', ['ci', ...quietly]);
  else if (!Object.keys(devDependencies).every(isHere)) run('npm', ['install', ...quietly]);
}

async function bundle() {
  const { build } = await import('esbuild');
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: entries,
    outdir: 'dist',
    bundle: true,
    splitting: true,
    plugins: [ownEsbuild],
    metafile: true,
    platform: 'node',
    target: 'node22',
    format: 'esm',
    define: { SKEIN_BUILT: 'true' },
    minifySyntax: true,
    // V8 keeps the text of all code, with two bytes a letter where one comment of a file is not Latin-1. Names stay, for stacks.
    minifyWhitespace: true,
    lineLimit: 200,
    logLevel: 'warning',
    // Some packages in the bundle are CommonJS.
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
    },
  });
  const { buildPage } = await import('./page.mjs');
  const inputs = [
    ...Object.keys(metafile.inputs),
    ...(await buildPage(root, path.join(dist, 'web'))),
  ];
  writeFileSync(path.join(dist, 'NOTICES.txt'), noticesOf(root, inputs));
  chmodSync(path.join(dist, 'node.js'), 0o755);
  // Imports are evaluated in their order: an old Node.js hears what it lacks before anything else of the library runs.
  writeFileSync(
    path.join(dist, 'index.js'),
    "import './supported.js';\nexport * from './library.js';\n",
  );
}

/** Only the declarations that `index.d.ts` leads to: none of them names a package that is not installed. */
function writeTypes() {
  const all = path.join(dist, 'all-types');
  run(process.execPath, [
    path.join(root, 'node_modules/typescript/bin/tsc'),
    '-p',
    'src/tsconfig.json',
    '--outDir',
    all,
  ]);
  const reached = new Set([path.join(all, 'index.d.ts')]);
  for (const file of reached) {
    const text = readFileSync(file, 'utf8');
    for (const [, to = ''] of text.matchAll(/(?:from |import\()['"](\.[^'"]+)\.[jt]s['"]/g))
      reached.add(path.resolve(path.dirname(file), `${to}.d.ts`));
    const target = path.join(dist, path.relative(all, file));
    mkdirSync(path.dirname(target), { recursive: true });
    renameSync(file, target);
  }
  rmSync(all, { recursive: true });
}

/**
 * @param {string} program
 * @param {readonly string[]} args
 */
function run(program, args) {
  const { status, error } = spawnSync(program, args, {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    shell: process.platform === 'win32',
  });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}

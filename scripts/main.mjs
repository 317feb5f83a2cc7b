/**
 * Builds `dist/`. esbuild bundles the code with all its packages, and tsc emits the library's
 * types. This script must run on any Node.js that can run npm, because `npm pack` and installing
 * from a Git URL use the system's version.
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
import { commitOf } from './commit.mjs';
import { writeHelpTopics } from './help-topics.mjs';
import { noticesOf } from './notices.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const dist = path.join(root, 'dist');

/**
 * The entry points in `dist/`: the files that users run or import, and the programs that
 * `src/programs.ts` starts by path.
 */
const entries = {
  node: 'src/node.ts',
  library: 'src/index.ts',
  tasks: 'src/tasks/index.ts',
  supported: 'src/supported.ts',
  builder: 'src/pipeline/builder.ts',
  host: 'src/executor/drivers/function/host.ts',
  'local-node': 'src/cli/local/node-process.ts',
  'module-helper': 'src/executor/workdir/isolation/helper-main.ts',
  publisher: 'src/features/shares/io/publisher/main.ts',
  reproduction: 'src/cli/commands/debug/script-main.ts',
  'package-probe': 'src/pipeline/files/bundles/npm/probe-main.ts',
  scanner: 'src/features/triggers/io/watch/scanner-main.ts',
  'share-reader': 'src/features/shares/io/reader/main.ts',
  'copy-thread': 'src/executor/workdir/copy-thread.ts',
  'small-io-thread': 'src/io/blobs/small-io-thread.ts',
  'submission-thread': 'src/http/submissions/submission-thread.ts',
  'task-lazy-parts': 'src/tasks/lazy-parts.ts',
  'workbook-thread': 'src/pipeline/tables/workbook/workbook-thread.ts',
};

/**
 * The commands that also get a file of their own, and the on-demand imports that each file includes;
 * see `src/cli/command-bundle.ts`.
 */
const bundledCommands = {
  status: ['./commands/status.ts'],
  run: ['./commands/run.ts', './commands/exec/exec.ts'],
  up: ['./commands/up.ts', './launch-node.ts', './local/private-node.ts'],
};

/**
 * Copies esbuild's JavaScript into `dist/`, because Skein needs it to bundle modules at submission.
 * esbuild cannot itself be bundled, and as a dependency of the tarball it would make npm warn about
 * its install script, which saves only a few milliseconds per start. The copy finds its binary in
 * an `@esbuild/*` package, which has no scripts.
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

/**
 * Replaces `import` of a user's file in a command's own file, which is a script and cannot import.
 *
 * @type {import('esbuild').Plugin}
 */
const importThroughLoader = {
  name: 'import-through-loader',
  setup(build) {
    build.onLoad({ filter: /[\\/]src[\\/]pipeline[\\/]import-module\.ts$/ }, () => ({
      contents: 'export const importModule = skeinImport;',
    }));
  },
};

/**
 * Loads Node.js's own modules with `require`. An `import` evaluates all their getters, which load
 * parts that the program never uses, such as Web Crypto.
 *
 * @type {import('esbuild').Plugin}
 */
const requiredBuiltins = {
  name: 'required-builtins',
  setup(build) {
    build.onResolve({ filter: /^node:/ }, (args) =>
      args.kind === 'import-statement' ? { path: args.path, namespace: 'builtin' } : undefined,
    );
    build.onLoad({ filter: /^node:/, namespace: 'builtin' }, (args) => ({
      contents: `module.exports = require('${args.path}');`,
    }));
  },
};

const commit = commitOf(root);
installTools();
rmSync(dist, { recursive: true, force: true });
await bundle();
writeFileSync(path.join(dist, 'commit.txt'), `${commit}\n`);
await writeHelpTopics(root, dist);
copyFrozenReducer();
copyPythonRunner();
copyPythonClient();
cpSync(path.join(root, 'examples/first-tasks'), path.join(dist, 'first-tasks'), {
  recursive: true,
});
writeTypes();

/**
 * Installs the build tools. A clean clone has none, and an updated clone may lack a new package.
 */
function installTools() {
  const quietly = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  // An npm that runs this script passes its own flags on, such as `--global` and `--omit=dev`.
  const flags = [...quietly, '--global=false', '--location=project', '--include=dev'];
  const isHere = (/** @type {string} */ name) =>
    existsSync(path.join(root, 'node_modules', ...name.split('/')));
  const manifest = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
  const names = Object.keys({ ...manifest.dependencies, ...manifest.devDependencies });
  // Only `package.mjs` uses postject.
  const needed = names.filter((name) => name !== 'postject');
  if (!isHere('typescript')) run('npm', ['ci', ...flags]);
  else if (!needed.every(isHere)) run('npm', ['install', ...flags]);
}

async function bundle() {
  const { build } = await import('esbuild');
  /** @type {import('esbuild').BuildOptions} */
  const options = {
    absWorkingDir: root,
    outdir: 'dist',
    bundle: true,
    platform: 'node',
    target: 'node22',
    format: 'esm',
    define: { SKEIN_BUILT: 'true' },
    minifySyntax: true,
    // V8 keeps all source text in memory, at two bytes per character if a file has any non-ASCII
    // comment. Identifiers are kept for stack traces.
    minifyWhitespace: true,
    legalComments: 'external',
    lineLimit: 200,
    logLevel: 'warning',
    // Some packages in the bundle are CommonJS. An application that bundles `skein/tasks` as
    // CommonJS has no `import.meta.url`.
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url ?? process.execPath);",
    },
  };
  const { metafile } = await build({
    ...options,
    entryPoints: entries,
    splitting: true,
    plugins: [ownEsbuild],
    metafile: true,
  });
  hideLazyImport();
  // A module may wait for the supervisor to start, so it shares no chunks with the node.
  const supervisor = await build({
    ...options,
    entryPoints: { supervisor: 'src/executor/supervisor/supervisor.ts' },
    splitting: true,
    plugins: [requiredBuiltins],
    metafile: true,
  });
  // This file becomes part of each bundle of tasks.
  await build({
    ...options,
    entryPoints: { 'task-runtime': 'src/tasks/node/index.ts' },
    banner: {},
  });
  for (const [name, included] of Object.entries(bundledCommands))
    await build({
      ...options,
      entryPoints: { [`command-${name}`]: 'src/cli/process.ts' },
      plugins: [ownEsbuild, importThroughLoader, onlyCommand(included)],
      // The file is one function, which `exportsOf` in src/cli/command-bundle.ts calls.
      format: 'cjs',
      supported: { 'dynamic-import': false },
      define: { ...options.define, 'import.meta.url': 'skeinUrl' },
      banner: { js: "(function (module, require, skeinUrl, skeinImport) { 'use strict';" },
      footer: { js: '})' },
    });
  const { buildPage } = await import('./page.mjs');
  const inputs = [
    ...Object.keys({ ...metafile.inputs, ...supervisor.metafile.inputs }),
    ...(await buildPage(root, path.join(dist, 'web'))),
  ];
  writeFileSync(path.join(dist, 'NOTICES.txt'), noticesOf(root, inputs));
  chmodSync(path.join(dist, 'node.js'), 0o755);
  // Imports are evaluated in order, so an old Node.js reports the version error before any library
  // code runs.
  writeFileSync(
    path.join(dist, 'index.js'),
    "import './supported.js';\nexport * from './library.js';\n",
  );
}

/**
 * Keeps webpack and Turbopack from following the import in `src/tasks/load-lazy-parts.ts`. esbuild
 * would remove the comment from the source.
 */
function hideLazyImport() {
  const file = path.join(dist, 'tasks.js');
  const parts = readFileSync(file, 'utf8').split(/import\(\s*(?=pathToFileURL)/);
  if (parts.length !== 2) throw new Error(`${file} must have exactly one computed import`);
  writeFileSync(file, parts.join('import(/* webpackIgnore: true */'));
}

/**
 * Leaves all other commands out of a command's own file. Only `up` includes the node.
 *
 * @param {readonly string[]} included
 * @returns {import('esbuild').Plugin}
 */
function onlyCommand(included) {
  return {
    name: 'only-command',
    setup(build) {
      const commandFile =
        /^\.\/commands\/|^\.\.\/commands\/help\/|^\.\.\/features\/[\w-]+\/cli\/|^\.\/(?:launch|local\/private)-node\.ts$/;
      build.onResolve({ filter: commandFile }, (args) =>
        args.kind === 'dynamic-import' && !included.includes(args.path)
          ? { external: true }
          : undefined,
      );
    },
  };
}

/** `src/upgrade/frozen/load.ts` loads this file by its path, and only for old data. */
function copyFrozenReducer() {
  const name = 'reducer-0.7.0.cjs';
  cpSync(path.join(root, 'src/upgrade/frozen', name), path.join(dist, name));
}

function copyPythonRunner() {
  cpSync(
    path.join(root, 'src/executor/drivers/python/skein_runner'),
    path.join(dist, 'skein_runner'),
    { recursive: true, filter: (file) => path.basename(file) !== '__pycache__' },
  );
}

/** Copies the parts of the Python client, which a node joins into the file that it serves. */
function copyPythonClient() {
  cpSync(path.join(root, 'clients/python/src/skein'), path.join(dist, 'python-client'), {
    recursive: true,
    filter: (file) => path.basename(file) !== '__pycache__',
  });
}

/**
 * Emits only the declarations that are reachable from the exports. Fails if one of them imports a
 * package, because packages are bundled and their types are not installed with Skein. Checking
 * the sources is left to `npm run types`.
 */
function writeTypes() {
  const all = path.join(dist, 'all-types');
  run(process.execPath, [
    path.join(root, 'node_modules/typescript/bin/tsc'),
    '-p',
    'scripts/tsconfig.types.json',
    // Each further checker would resolve the same types again.
    '--checkers',
    '1',
    '--outDir',
    all,
  ]);
  const reached = new Set([path.join(all, 'index.d.ts'), path.join(all, 'tasks/index.d.ts')]);
  for (const file of reached) {
    const text = readFileSync(file, 'utf8');
    const [, name] = /^(?:import|export) .*from '(?!\.|node:)(.+)';$/m.exec(text) ?? [];
    if (name !== undefined)
      throw new Error(`The published types reach ${name} through ${path.relative(all, file)}`);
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
    // npm is a batch file on Windows. A shell would split any other program's path at its spaces.
    shell: process.platform === 'win32' && program === 'npm',
  });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * Builds one executable from `dist/` and the Node.js that runs this script, for this operating
 * system and processor. Usage: `node scripts/package.mjs [FILE]`; the default is `release/skein`.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/** Node.js looks for an embedded program if the flag after this text in its binary is set. */
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
const MAJOR_MIN = 22;

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const isWindows = process.platform === 'win32';
const output = path.resolve(
  process.argv[2] ?? path.join(root, 'release', isWindows ? 'skein.exe' : 'skein'),
);
const esbuildBinary = `node_modules/@esbuild/${process.platform}-${process.arch}/${isWindows ? 'esbuild.exe' : 'bin/esbuild'}`;

if (Number(process.versions.node.split('.')[0]) < MAJOR_MIN)
  throw new Error(
    `Packaging needs Node.js ${MAJOR_MIN} or later: run \`npm ci\`, then \`npm run package\``,
  );
mkdirSync(path.dirname(output), { recursive: true });
const work = mkdtempSync(`${output}-`);
try {
  writeExecutable(await writeBlob());
} finally {
  rmSync(work, { recursive: true, force: true });
}
console.log(`Wrote ${output} (${Math.round(statSync(output).size / 1e6)} MB)`);

/** Returns the source of each file to embed, by its path in the unpacked directory. */
function packedFiles() {
  const built = readdirSync(path.join(root, 'dist'), { recursive: true, encoding: 'utf8' })
    .map((name) => `dist/${name.replaceAll('\\', '/')}`)
    .filter((name) => !name.endsWith('.d.ts') && statSync(path.join(root, name)).isFile());
  const names = ['package.json', 'LICENSE', esbuildBinary, ...built.toSorted()];
  const files = Object.fromEntries(names.map((name) => [name, path.join(root, name)]));
  // esbuild tries to load this optional package. Without a file here, Node.js would search the
  // parent directories, which may include a shared one such as /tmp.
  files['node_modules/pnpapi.js'] = workFile('pnpapi.js', "throw new Error('Not installed');\n");
  const nodeLicence = path.join(process.execPath, '../../LICENSE');
  if (existsSync(nodeLicence)) files['LICENSE-NODE'] = nodeLicence;
  return files;
}

/**
 * Returns the manifest that `src/cli/executable/main.ts` reads.
 *
 * @param {Record<string, string>} sources
 */
function manifestOf(sources) {
  const hash = createHash('sha256');
  const files = Object.entries(sources).map(([name, source]) => {
    const content = readFileSync(source);
    hash.update(`${name}\0${content.length}\0`).update(content);
    return { path: name, size: content.length, isExecutable: name === esbuildBinary };
  });
  const { version } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'));
  return { id: `${version}-${hash.digest('hex').slice(0, 16)}`, files };
}

/** Combines the entry point and the files in the format that Node.js embeds, and returns the path. */
async function writeBlob() {
  await build({
    absWorkingDir: root,
    entryPoints: ['src/cli/executable/main.ts'],
    outfile: path.join(work, 'main.cjs'),
    bundle: true,
    platform: 'node',
    target: 'node22',
    format: 'cjs',
    // CommonJS has no `import.meta`. Here it occurs only as the argument of `createRequire`.
    define: { SKEIN_BUILT: 'true', 'import.meta.url': '__filename' },
    logLevel: 'warning',
  });
  const files = packedFiles();
  const manifest = workFile('manifest.json', JSON.stringify(manifestOf(files)));
  const config = {
    main: 'main.cjs',
    output: 'program.blob',
    disableExperimentalSEAWarning: true,
    assets: { ...files, 'manifest.json': manifest },
  };
  const args = ['--experimental-sea-config', workFile('config.json', JSON.stringify(config))];
  execFileSync(process.execPath, args, { cwd: work, encoding: 'utf8', stdio: 'pipe' });
  return path.join(work, config.output);
}

/** @param {string} blob */
function writeExecutable(blob) {
  const binary = path.join(work, path.basename(output));
  const isMac = process.platform === 'darwin';
  copyFileSync(process.execPath, binary);
  chmodSync(binary, 0o755);
  if (isMac) execFileSync('codesign', ['--remove-signature', binary]);
  const postject = fileURLToPath(import.meta.resolve('postject/dist/cli.js'));
  const flags = ['--sentinel-fuse', FUSE, '--macho-segment-name', 'NODE_SEA'];
  // postject warns about harmless ELF notes, so its output is shown only if it fails.
  execFileSync(process.execPath, [postject, binary, 'NODE_SEA_BLOB', blob, ...flags], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
  if (isMac) execFileSync('codesign', ['--sign', '-', binary]);
  renameSync(binary, output);
}

/**
 * @param {string} name
 * @param {string} text
 */
function workFile(name, text) {
  writeFileSync(path.join(work, name), text);
  return path.join(work, name);
}

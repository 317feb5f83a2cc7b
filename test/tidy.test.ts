/**
 * Goal: every file follows the house style. Each rule is one test; docs/architecture.md and
 * docs/contributing/style.md give the reasons.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { code, isInLayer } from './architecture/layers.ts';
import { kindOf } from './support/files.ts';

const root = path.join(import.meta.dirname, '..');

interface Source {
  readonly file: string;
  readonly text: string;
  readonly lines: readonly string[];
}

function read(pattern: string): readonly Source[] {
  return globSync(pattern, {
    cwd: root,
    exclude: (name) => name === 'node_modules' || name === 'dist',
  })
    .map((file) => ({
      file: file.replaceAll('\\', '/'),
      text: readFileSync(path.join(root, file), 'utf8'),
    }))
    .map(({ file, text }) => ({ file, text, lines: text.split('\n') }))
    .toSorted((a, b) => (a.file < b.file ? -1 : 1));
}

const sources = read('{src,sim,site,test,bench,examples}/**/*.ts');
const texts = [
  ...sources,
  ...read('{*.md,docs/**/*.md,src/**/*.md,*.json,*.yml,Dockerfile,.ci/*,examples/**/*.{yaml,md}}'),
];

/** `file:line text` of every line that fits. */
function linesWith(
  files: readonly Source[],
  pattern: RegExp,
  except: (source: Source, line: string) => boolean = () => false,
): string[] {
  return files.flatMap((source) =>
    source.lines.flatMap((line, index) =>
      pattern.test(line) && !except(source, line)
        ? [`${source.file}:${index + 1} ${line.trim()}`]
        : [],
    ),
  );
}

test('the style checks find source files to inspect', () => {
  assert.ok(sources.length > 300 && texts.length > sources.length + 10);
});

test('source file names use kebab-case', () => {
  const odd = sources.filter(
    ({ file }) =>
      !/^[a-z0-9]+(?:-[a-z0-9]+)*(?:\.(?:test|e2e|group|bench|d))?\.ts$/.test(path.basename(file)),
  );
  assert.deepEqual(
    odd.map(({ file }) => file),
    [],
  );
});

test('no to-do markers remain', () => {
  // In brackets, so that this line does not find itself.
  const words = /\b(?:T[O]DO|F[I]XME|X[X]X|H[A]CK)\b/;
  assert.deepEqual(linesWith(sources, words), []);
});

test('no merge conflict markers remain', () => {
  assert.deepEqual(linesWith(texts, /^(?:<{7}|>{7}|\|{7}) /), []);
});

test('no test is focused, or skipped without a reason', () => {
  const tests = sources.filter(({ file }) => file.startsWith('test/'));
  assert.deepEqual(
    linesWith(tests, /\b(?:test|it|describe|suite|t)\.(?:only|todo)\(|\b(?:only|todo): true/),
    [],
  );
  // Allowed: `skip: 'reason'`, a constant `skip` that holds a reason or false, and `t.skip('reason')`.
  assert.deepEqual(
    linesWith(
      tests,
      /\b(?:test|it|describe|suite)\.skip\(|\bskip: true\b|\bskip = true\b|\bt\.skip\(\)/,
    ),
    [],
  );
});

test('no file contains a package registry URL or a machine-specific path', () => {
  const hosts =
    /\b(?:registry\.(?!md)[a-z-]+\.[a-z]{2,}|[a-z.-]*(?:artifactory|nexus|verdaccio)[a-z.-]*\.[a-z]{2,}|npm\.pkg\.github\.com)/i;
  assert.deepEqual(linesWith(texts, hosts), []);
  // Ada is the user in the manual's examples.
  const paths = /(?<![\w.~/])\/(?:work|root|home\/(?!ada\/)[a-z]+|Users\/[A-Za-z]+)\//;
  assert.deepEqual(
    linesWith(
      texts,
      paths,
      ({ file }, line) => file === 'test/tidy.test.ts' && line.includes('const paths'),
    ),
    [],
  );
  assert.deepEqual(
    linesWith(
      read('{,site/}package-lock.json'),
      /"resolved": "(?!scripts\/|https:\/\/registry\.npmjs\.org\/)/,
    ),
    [],
  );
});

test('the code avoids functions that are missing in Node.js 22', () => {
  const newer = /\b(?:Promise\.try|RegExp\.escape|Error\.isError)\(/;
  const program = sources.filter(({ file }) => file.startsWith('src/'));
  assert.deepEqual(linesWith(program, newer), []);
});

test('simulated code avoids Math functions with engine-dependent results', () => {
  const inexact = /\bMath\.(?:log(?:10|2|1p)?|expm?1?|pow|cbrt|hypot|a?(?:sin|cos|tan)h?|atan2)\b/;
  const simulated = sources.filter(
    ({ file }) =>
      isInLayer(file, 'src/core', 'src/runtime', 'src/protocol', 'sim') &&
      !file.startsWith('sim/html/'),
  );
  assert.ok(simulated.length > 250);
  assert.deepEqual(
    // Rounded to whole numbers at once, and exact for powers of two.
    linesWith(
      simulated,
      inexact,
      (_, line) => !inexact.test(code(line)) || /Math\.(?:floor|ceil)\(Math\.log2\(/.test(line),
    ),
    [],
    'sim/kernel/logarithm.ts and Prng.scale are the same everywhere',
  );
});

test('only src/terminal writes to the standard streams', () => {
  const exempt = new Set([
    // This file must run on old versions of Node.js, and prints only fixed text and its own paths.
    'src/cli/reexecute.ts',
    // These run in child processes, whose streams are pipes to their parent.
    'src/executor/drivers/function/host.ts',
    'src/executor/supervisor/supervisor.ts',
    'src/executor/workdir/isolation/helper-main.ts',
    'src/features/shares/io/publisher/main.ts',
    'src/pipeline/files/bundles/npm/probe-main.ts',
  ]);
  const files = sources.filter(
    ({ file }) => /^(?:src|sim)\/(?!terminal\/|web\/)/.test(file) && !exempt.has(file),
  );
  const direct =
    /\bprocess\.std(?:out|err)\b(?!\.(?:on|once|writableLength)\b)|\bconsole\.|\bemitWarning\(|\bwrite(?:File)?Sync\([12],|\bstyleText\b|\} = process;/;
  assert.deepEqual(
    linesWith(files, direct, (_, line) => !direct.test(code(line))),
    [],
    'write through a TerminalOutput, and add colours with styled()',
  );
  assert.deepEqual(linesWith(files, /from '(?:log-update|node:(?:tty|console|process))'/), []);
  assert.deepEqual(
    files.filter(({ text }) => text.includes('.copyUnsanitized(')).map(({ file }) => file),
    ['src/cli/commands/blob.ts', 'src/cli/commands/exec/delivery/stdout.ts'],
  );
  // JSON that is written as text would lose the characters that JSON.stringify does not escape.
  assert.deepEqual(linesWith(files, /stdout(?:, |\.write\()JSON\.stringify/), [], 'use printData');
});

test('all exponential backoff delays are computed with backoffMs()', () => {
  const program = sources.filter(({ file }) => file.startsWith('src/'));
  const growing =
    /Math\.min\([^?]*(?:\b2 \* [\w.#]*(?:Ms|wait|delay)\b|(?:Ms|_MS\w*) \* (?:2\b|\w+ \*\*))/;
  assert.deepEqual(linesWith(program, growing), [], 'use src/core/lib/backoff.ts');
});

test('the code always uses errorMessage() to get the message of a caught error', () => {
  const program = sources.filter(({ file }) => /^src\/(?!web\/|errors\.ts)/.test(file));
  assert.deepEqual(linesWith(program, /instanceof Error \? \w+\.message : String\(/), []);
});

test('requests between nodes get their IDs from PendingRequests', () => {
  // These have their own rules for following the leader, ordering or flow control.
  const exempt =
    /\/(?:pending-requests|chunk-requests|attempts|watch|leave-requests|result-outbox|worker)\.ts$/;
  const runtime = sources.filter(
    ({ file }) => isInLayer(file, 'src/runtime') && !exempt.test(file),
  );
  assert.deepEqual(linesWith(runtime, /(?<!(?:super|new PendingRequests)\(.*)\.firstId\(/), []);
});

test('only src/core/text formats sizes, counts, lists and shell words', () => {
  // The wrapper runs on old versions of Node.js, so it imports almost nothing.
  const files = read('src/**/*.{ts,tsx}').filter(
    ({ file }) => !file.startsWith('src/core/text/') && file !== 'src/cli/reexecute.ts',
  );
  const copies = [
    /'\\+''/,
    /'Ki?B', 'Mi?B'/,
    /\$\{([\w.]+)\} [\w ]+\$\{\1 === 1 \? '' : 's'\}/,
    /=== 1 \? '1 \w+' :/,
    /\.slice\(0, -1\)\.join\(', '\)/,
    /\.toLocaleString\('en'\)/,
  ];
  const isComment = (_: Source, line: string): boolean => code(line) === '';
  for (const copy of copies) assert.deepEqual(linesWith(files, copy, isComment), []);
});

test('the web UI calls the API only through its typed client', () => {
  const files = read('src/web/**/*.{ts,tsx}').filter(({ file }) => file !== 'src/web/api/api.ts');
  assert.deepEqual(linesWith(files, /['"`]\/api\/v1\/[\w$]|\.json\(\)/), []);
});

function importsOf({ file, text }: Source): string[] {
  return Array.from(text.matchAll(/(?:from |import\()'(\.[^']+)'/g), ([, to = '']) =>
    path.posix.join(path.posix.dirname(file), to),
  );
}

test('tests that run in parallel do not use the real clock', () => {
  const timeless = sources.filter(
    ({ file }) => file.endsWith('.test.ts') && kindOf(file) !== 'timed',
  );
  assert.ok(timeless.length > 100);
  const found = timeless.flatMap(({ file, lines }) =>
    lines.flatMap((line, index) =>
      /\b(?:setTimeout|setInterval|performance\.now|Date\.now)\(|timers\/promises'/.test(line) &&
      file !== 'test/tidy.test.ts'
        ? [`${file}:${index + 1} ${line.trim()}`]
        : [],
    ),
  );
  assert.deepEqual(found, [], 'list it in test/support/files.ts');
});

test('the web UI imports only types from the simulator, which runs in its own thread', () => {
  const page = read('src/web/**/*.{ts,tsx}');
  assert.ok(page.length > 30);
  assert.deepEqual(linesWith(page, /^(?!import type ).*'(?:\.\.\/)+sim\//), []);
});

test('the package includes every program that is launched by file path', () => {
  const programs = Array.from(
    readFileSync(path.join(root, 'src/programs.ts'), 'utf8').matchAll(/'\.\/(.+\.ts)'/g),
    ([, file = '']) => `src/${file}`,
  );
  const built = readFileSync(path.join(root, 'scripts/main.mjs'), 'utf8');
  assert.ok(programs.length > 0);
  assert.deepEqual(
    programs.filter((file) => !built.includes(`'${file}'`)),
    [],
  );
});

test('imports have file extensions, and exports are named', () => {
  const bare = sources.flatMap((source) =>
    importsOf(source)
      .filter((to) => !/\.(?:tsx?|json)$/.test(to))
      .map((to) => `${source.file} → ${to}`),
  );
  assert.deepEqual(bare, []);
  // A pipeline file is loaded by its default export.
  assert.deepEqual(
    linesWith(
      sources.filter(({ file }) => file.startsWith('src/')),
      /^export default /,
    ),
    [],
  );
});

test('the README starts with the demo and test commands', () => {
  const readme = readFileSync(path.join(root, 'README.md'), 'utf8')
    .split('\n')
    .slice(0, 60)
    .join('\n');
  assert.match(readme, /^npm ci && npm run demo/m);
  assert.match(readme, /^npm ci && npm test/m);
});

test('current core and runtime logic never parses the text of stored messages', () => {
  // These display text, or convert the text that older versions stored.
  const readers =
    /^src\/(?:core\/cell\/spec\/sentences|upgrade\/state\/(?:merge\/facts|note-codes))\.ts$|\/notifications\/runtime\/shown-reasons\.ts$/;
  const rules = sources.filter(
    ({ file }) => isInLayer(file, 'src/core', 'src/runtime') && !readers.test(file),
  );
  const parses =
    /\b(?:beginsAs|valuesIn|warningIn)\b|\b(?:note|reason)\??\.(?:startsWith|endsWith|includes|indexOf|match|split)\(|\.(?:test|exec)\([\w.]*\b(?:note|reason)\)/;
  assert.deepEqual(linesWith(rules, parses), []);
});

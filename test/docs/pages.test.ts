/**
 * Checks that the files, npm scripts, commands, flags and dependencies named in the
 * documentation exist.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { TestBed } from '../cli/harness.ts';
import { shownCommandsOf } from './support/example-steps.ts';
import { pages, repository } from './support/pages.ts';

interface PackageJson {
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

const manifest = JSON.parse(
  readFileSync(path.join(repository, 'package.json'), 'utf8'),
) as PackageJson;
const inlineCode = pages.flatMap(({ file, prose }) =>
  Array.from(prose.matchAll(/`([^`\n]+)`/g), ([, code = '']) => ({ file, code })),
);

test('the main documentation pages exist, and each code block has a known language', () => {
  const files = pages.map(({ file }) => file);
  for (const file of [
    'README.md',
    'CHANGELOG.md',
    'CONTRIBUTING.md',
    'docs/README.md',
    'docs/start/first-ten-minutes.md',
    'docs/guides/migrate.md',
  ])
    assert.ok(files.includes(file), file);
  const languages = new Set(['sh', 'console', 'text', 'yaml', 'ts', 'json', 'mermaid', 'python']);
  for (const { file, blocks } of pages)
    for (const { language, line } of blocks)
      assert.ok(
        languages.has(language),
        `${file}:${line}: a block of "${language}"; known: ${[...languages].join(' ')}`,
      );
});

test('every file mentioned in the docs exists', () => {
  const named = pages.flatMap(({ file, prose }) =>
    Array.from(
      prose.matchAll(
        /(?<![\w./-])((?:src|sim|test|bench|examples|docs)\/[\w./-]*[\w/])(?![\w*{…])/g,
      ),
      ([, name = '']) => ({ file, name }),
    ),
  );
  assert.ok(named.length > 40);
  assert.deepEqual(
    named.filter(({ name }) => !existsSync(path.join(repository, name))),
    [],
  );
});

test('every documented npm script exists, and every script is documented', () => {
  const named = new Set<string>();
  for (const { file, prose, blocks } of pages) {
    for (const [, name = ''] of [prose, ...blocks.map(({ text }) => text)]
      .join('\n')
      .matchAll(/\bnpm run (?:-s )?([a-z0-9:]+)/g)) {
      assert.ok(Object.hasOwn(manifest.scripts, name), `${file}: npm run ${name}`);
      named.add(name);
    }
  }
  // Lifecycle scripts, `npm test` and `format:check` need not be mentioned as `npm run NAME`.
  const unnamed = Object.keys(manifest.scripts).filter(
    (name) =>
      !named.has(name) &&
      !['prepare', 'prepack', 'postpack', 'test', 'format:check'].includes(name),
  );
  assert.deepEqual(unnamed, []);
});

test('every documented command and flag exists', async (t) => {
  const bed = new TestBed(t);
  const helps = new Map<string, string>();
  const help = async (words: readonly string[]): Promise<string> => {
    const key = words.join(' ');
    if (!helps.has(key))
      helps.set(key, (await bed.run(key === '' ? ['help'] : [...words, '--help'])).stdout);
    return helps.get(key) ?? '';
  };
  const shown = [
    ...inlineCode.map(({ file, code }) => ({ file, code })),
    ...pages.flatMap((page) =>
      shownCommandsOf(page).map(({ text }) => ({ file: page.file, code: text })),
    ),
  ];
  const commands = shown.flatMap(({ file, code }) => {
    const rest = /^(?:\S+=\S+ )*(?:skein|node dist\/node\.js)(?: (.*))?$/.exec(code);
    return rest === null
      ? []
      : [
          {
            file,
            code,
            words:
              (rest[1] ?? '')
                .replaceAll(/'[^']*'|"[^"]*"/g, 'TEXT')
                .split(/\s*(?:\||&&|;| -- |\$\()/)[0]
                ?.split(/\s+/)
                .filter((word) => word !== '') ?? [],
          },
        ];
  });
  assert.ok(commands.length > 30);
  for (const { file, code, words } of commands) {
    const first =
      words[0] === undefined || /^(?:-|\[|…|COMMAND$|help$)/.test(words[0]) ? [] : [words[0]];
    const program = await help([]);
    if (first[0] !== undefined)
      assert.match(program, new RegExp(`^  ${first[0]}\\b`, 'm'), `${file}: ${code}`);
    let text = first.length === 0 ? program : await help(first);
    if (
      first.length > 0 &&
      /^Commands:/m.test(text) &&
      words[1] !== undefined &&
      /^[a-z]+$/.test(words[1])
    ) {
      assert.match(text, new RegExp(`^  ${words[1]}\\b`, 'm'), `${file}: ${code}`);
      text = await help([first[0] ?? '', words[1]]);
    }
    for (const flag of words.filter((word) => /^--?[a-z]/.test(word)))
      assert.ok(
        new RegExp(`(?:^|[\\s,])${flag.split('=')[0]}\\b`, 'm').test(text),
        `${file}: ${code}: ${flag} is not among the flags`,
      );
  }
});

test('the dependencies page and package.json name the same packages', () => {
  const page = pages.find(({ file }) => file === 'DEPENDENCIES.md')?.prose ?? '';
  const [bundled = '', development = ''] = page.split('\n## Development\n');
  const namesIn = (text: string): string[] =>
    text
      .split('\n')
      .filter((line) => line.startsWith('| `'))
      .flatMap((line) =>
        Array.from((line.split('|')[1] ?? '').matchAll(/`([^`]+)`/g), ([, name = '']) => name),
      )
      .toSorted();
  assert.deepEqual(namesIn(bundled), Object.keys(manifest.dependencies).toSorted());
  assert.deepEqual(namesIn(development), Object.keys(manifest.devDependencies).toSorted());
});

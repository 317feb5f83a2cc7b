/** The executable and the image have no manual, so messages must name topics instead of its pages. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { transformSync } from 'esbuild';
import { declaredTopics } from '../../../../src/cli/commands/help/entries/declared-topics.ts';
import { findTopics } from '../../../../src/cli/commands/help/find-topics.ts';
import { helpPageOf } from '../../../../src/cli/help/help-page.ts';
import { commandTree, TestBed } from '../../harness.ts';

const root = path.resolve(import.meta.dirname, '../../../..');
const MANUAL_PATH = /\bdocs\/[\w/#.-]+/g;
/** These words stand for any topic. */
const PLACEHOLDERS = new Set(['COMMAND', 'KEY', 'NAME', 'TOPIC', 'WORD']);

function read(...patterns: string[]): { file: string; text: string }[] {
  return globSync(patterns, { cwd: root }).map((file) => ({
    file,
    text: readFileSync(path.join(root, file), 'utf8'),
  }));
}

const sources = read('src/**/*.{ts,tsx,py}', 'clients/python/src/**/*.py');

/** Drops comments, and the Markdown links of declarations, which the next test covers. */
function messagesIn(file: string, text: string): string {
  if (file.endsWith('.py')) return text;
  const { code } = transformSync(text, {
    loader: file.endsWith('.tsx') ? 'tsx' : 'ts',
    minifyWhitespace: true,
  });
  return code.replaceAll(/\]\(docs\/[^)]*\)/g, '');
}

test('no message names a path under docs/', () => {
  const named = sources
    .filter(({ text }) => text.includes('docs/'))
    .flatMap(({ file, text }) =>
      Array.from(messagesIn(file, text).matchAll(MANUAL_PATH), ([page]) => `${file}: ${page}`),
    );
  assert.deepEqual(named, []);
});

test('neither the help of a command nor the schema of pipelines links to the manual', async (t) => {
  const { stdout: schema } = await new TestBed(t).run(['pipeline', 'schema']);
  assert.match(schema, /"keep-keys"/);
  const text = schema + JSON.stringify(commandTree().map(helpPageOf));
  assert.deepEqual(text.match(MANUAL_PATH), null);
});

test('every topic that a message or a page names exists', () => {
  const topics = declaredTopics();
  const program = commandTree()[0]!;
  const named = [...sources, ...read('README.md', 'docs/**/*.md')].flatMap(({ file, text }) =>
    Array.from(text.matchAll(/(?:`|\$ )skein help ([\w.-]+)/g), ([, word = '']) => ({
      file,
      word,
    })),
  );
  assert.ok(named.some(({ word }) => word === '--tls-cert'));
  const exists = (word: string): boolean =>
    PLACEHOLDERS.has(word) ||
    program.subcommand(word) !== undefined ||
    findTopics(topics, word).best.length > 0;
  assert.deepEqual(
    named.filter(({ word }) => !exists(word)),
    [],
  );
});

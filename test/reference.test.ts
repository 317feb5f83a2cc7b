/**
 * The reference pages say what the code says, both ways: the tables in them are made from the code.
 * After a change: node test/reference.test.ts --rewrite, and review the difference.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import test from 'node:test';
import { exitCodeOf, exitCodes } from '../src/cli/exit-codes.ts';
import { sizeText } from '../src/core/lib/size-text.ts';
import { hintOf } from '../src/error-hints.ts';
import { errorCodes, SkeinError, type ErrorCode } from '../src/errors.ts';
import { problemOf } from '../src/io/http/server/problem.ts';
import { definitions } from '../src/options/definitions.ts';

const root = new URL('../', import.meta.url);
const rewrite = process.argv.includes('--rewrite');

function checkTable(page: string, mark: string, table: string): void {
  const path = new URL(`docs/reference/${page}`, root);
  const text = readFileSync(path, 'utf8');
  const section = new RegExp(`(<!-- ${mark}: [^>]*-->\n)([^]*?)(<!-- /${mark} -->)`);
  const found = section.exec(text);
  assert.ok(found, `${page} has no section ${mark}`);
  if (rewrite)
    writeFileSync(
      path,
      text.replace(
        section,
        (_all, start: string, _old: string, end: string) => `${start}${table}\n${end}`,
      ),
    );
  else
    assert.equal(
      found[2],
      `${table}\n`,
      `${page} differs from the code; run: node test/reference.test.ts --rewrite`,
    );
}

function tableOf(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [row(heads), `|${heads.map(() => '---').join('|')}|`, ...rows.map(row)].join('\n');
}

test('options.md lists every option', () => {
  const rows = definitions.map(({ flag, env, value, repeatable, meaning, fallback }) => [
    flag === ''
      ? ''
      : `\`--${flag}${value === undefined ? '' : ` ${value}`}\`${repeatable === true ? ' …' : ''}`,
    `\`${env}\``,
    fallback,
    meaning,
  ]);
  checkTable('options.md', 'options', tableOf(['flag', 'variable', 'default', 'meaning'], rows));
});

test('errors.md lists every code', () => {
  const rows = Object.entries(errorCodes).map(([code, meaning]) => {
    const error = new SkeinError(code as ErrorCode, '');
    const { status } = problemOf(error);
    const exit = exitCodeOf(error);
    return [
      `\`${code}\``,
      meaning,
      status === 500 ? '–' : String(status),
      exit === exitCodes.internal ? '–' : String(exit),
      hintOf(code as ErrorCode),
    ];
  });
  checkTable(
    'errors.md',
    'errors',
    tableOf(['code', 'meaning', 'HTTP', 'exit', 'what to do'], rows),
  );
});

/** Groups of limits that users meet; a constant is listed where its comment says `@limit GROUP`, with the words before it. */
const limitGroups: Readonly<Record<string, string>> = {
  pipeline: 'A pipeline',
  results: 'What modules print and leave',
  files: 'Files',
  cluster: 'The cluster',
  http: 'HTTP API',
  cli: 'Command line',
};

test('limits.md lists the limits that users meet', async () => {
  const rows = new Map<string, string[][]>();
  for (const file of globSync('src/**/limits.ts', { cwd: root.pathname }).toSorted()) {
    const values = (await import(new URL(file, root).href)) as Readonly<Record<string, unknown>>;
    const marked = readFileSync(new URL(file, root), 'utf8').matchAll(
      /\/\*\*((?:(?!\*\/)[^])*?)@limit (\w+)(?:(?!\*\/)[^])*\*\/\nexport const (\w+)/g,
    );
    for (const [, words = '', group = '', name = ''] of marked) {
      assert.ok(Object.hasOwn(limitGroups, group), `${file}: ${name}: no group ${group}`);
      const value = values[name];
      assert.ok(typeof value === 'number', `${file}: ${name} is no number`);
      const meaning = words
        .replaceAll(/\n\s*\*/g, ' ')
        .replaceAll(/\s+/g, ' ')
        .trim();
      rows.set(group, [
        ...(rows.get(group) ?? []),
        [meaning.replace(/\.$/, ''), limitText(name, value)],
      ]);
    }
  }
  const parts = Object.entries(limitGroups).map(([group, title]) => {
    assert.ok(rows.has(group), `nothing is marked @limit ${group}`);
    return `## ${title}\n\n${tableOf(['what', 'at most'], rows.get(group) ?? [])}`;
  });
  checkTable('limits.md', 'limits', `\n${parts.join('\n\n')}\n`);
});

/** The unit is the last word of the name, before MAX. */
function limitText(name: string, value: number): string {
  if (name.includes('_BYTES')) return sizeText(value);
  if (name.includes('_MS')) return timeText(value);
  return `${value.toLocaleString('en')}${name.includes('_LENGTH') ? ' characters' : ''}`;
}

function timeText(ms: number): string {
  const units = [
    [86_400_000, 'days'],
    [3_600_000, 'h'],
    [60_000, 'min'],
    [1000, 's'],
  ] as const;
  const [unit, word] = units.find(([size]) => ms >= 2 * size && ms % size === 0) ?? [1, 'ms'];
  return `${(ms / unit).toLocaleString('en')} ${word}`;
}

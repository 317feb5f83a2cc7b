/**
 * Generates the reference pages for the command line, options, errors and limits, and fails if one is stale. After a
 * change, run `node test/reference.test.ts --rewrite` and review the difference.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import test from 'node:test';
import { exitCodeOf, exitCodes } from '../src/cli/exit-codes.ts';
import { helpPageOf, type HelpPage } from '../src/cli/help/help-page.ts';
import { sizeText } from '../src/core/text/size.ts';
import { hintOf } from '../src/error-hints.ts';
import { errorCodes, SkeinError, type ErrorCode } from '../src/errors.ts';
import { problemOf } from '../src/http/server/problem.ts';
import { definitions } from '../src/options/definitions.ts';
import { timingProfiles, type ProfileName } from '../src/options/timing.ts';
import { commandTree } from './cli/harness.ts';

const root = new URL('../', import.meta.url);
const rewrite = process.argv.includes('--rewrite');

/** Compares a page with its template in test/docs/templates, in which `{{name}}` stands for a generated part. */
function checkPage(page: string, parts: Readonly<Record<string, string>>): void {
  const path = new URL(`docs/reference/${page}`, root);
  const template = readFileSync(new URL(`test/docs/templates/${page}`, root), 'utf8');
  const body = template.replaceAll(
    /^\{\{(\w+)\}\}$/gm,
    (_all, name: string) => parts[name] ?? assert.fail(`${page}: unknown part ${name}`),
  );
  const notice = `<!-- Generated from the code and test/docs/templates/${page} by: node test/reference.test.ts --rewrite -->`;
  const expected = body.replace('\n', `\n\n${notice}\n`);
  if (rewrite) writeFileSync(path, expected);
  else
    assert.equal(
      readFileSync(path, 'utf8'),
      expected,
      `${page} differs from the code; run: node test/reference.test.ts --rewrite`,
    );
}

function tableOf(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [row(heads), `|${heads.map(() => '---').join('|')}|`, ...rows.map(row)].join('\n');
}

const exitMeanings: Readonly<Record<keyof typeof exitCodes, string>> = {
  ok: 'Success. For `run`, `runs rerun`, `runs watch`, `runs wait` and `logs -f`, the run or module succeeded.',
  runFailed:
    'The run failed or was cancelled, `log check` or `blob verify` found damage, or `logs --grep` found no match.',
  usage:
    'The command line, a file or a parameter is invalid, the run or node is unknown, or `logs --grep` could not search some logs.',
  unreachable: 'No node is reachable, or the cluster has no quorum.',
  unauthorised: 'The request is not authorised.',
  unplaced: 'The run was accepted, but no module was scheduled within `--place-timeout`.',
  conflict:
    'The current state forbids the request: for example, the run has finished, a limit was reached, or the data directory is in use.',
  pending: '`runs wait --no-wait` found that the run has not finished.',
  internal: 'A bug in Skein, or a disk failure.',
  timeout: '`--timeout` expired.',
  interrupted: 'The command was interrupted by Ctrl-C.',
};

test('cli.md lists every command and exit code', () => {
  const commands = commandTree().slice(1);
  const index = commands
    .filter((command) => command.commands.length === 0)
    .map((command) => {
      const { name } = helpPageOf(command);
      return [`[\`${name}\`](#${name.replaceAll(' ', '-')})`, command.doc.summary];
    });
  const codes = Object.entries(exitCodes).map(([name, code]) => [
    String(code),
    exitMeanings[name as keyof typeof exitCodes],
  ]);
  checkPage('cli.md', {
    index: tableOf(['Command', 'Purpose'], index),
    exitCodes: tableOf(['Code', 'Meaning'], codes),
    commands: commands
      .map((command) => commandSection(helpPageOf(command), command.commands.length > 0))
      .join('\n\n'),
  });
});

/** Formats a command as Markdown. The template describes `--help` and the connection options once for all commands. */
function commandSection(page: HelpPage, isGroup: boolean): string {
  const heading = `${'#'.repeat(page.name.split(' ').length)} ${page.name}`;
  if (isGroup) return [heading, ...page.paragraphs].join('\n\n');
  const connects = page.sections.some((section) => section.heading === 'Connection options');
  const tables = page.sections
    .filter((section) => section.heading !== 'Connection options')
    .map(({ heading: title, rows }) => ({
      title,
      rows: rows
        .filter(([term]) => term !== '-h, --help')
        .map(([term, text]) => [`\`${term}\``, text]),
    }))
    .filter(({ rows }) => rows.length > 0)
    .map(({ title, rows }) => tableOf([title, 'Description'], rows));
  // Blocks of `sh` are executed by test/docs/commands.test.ts. These examples are parsed by test/cli/help/help.test.ts.
  const examples = page.examples.map(([purpose, line]) => `# ${purpose}\n$ ${line}`);
  return [
    heading,
    `\`\`\`text\n${page.usage}\n\`\`\``,
    ...page.paragraphs,
    ...tables,
    ...(connects ? ['Also accepts the [connection options](#connection-options).'] : []),
    `\`\`\`console\n${examples.join('\n\n')}\n\`\`\``,
  ].join('\n\n');
}

const profileUses: Readonly<Record<ProfileName, string>> = {
  default: 'Any network',
  wired: 'Wired networks: a failed leader is replaced sooner',
  wifi: 'Wi-Fi with power saving: fewer false alarms',
  test: 'Tests with several nodes on one host',
};

test('options.md lists every option', () => {
  const rows = definitions.map(({ flag, env, value, repeatable, meaning, fallback }) => [
    flag === ''
      ? ''
      : `\`--${flag}${value === undefined ? '' : ` ${value}`}\`${repeatable === true ? ' …' : ''}`,
    `\`${env}\``,
    fallback,
    meaning,
  ]);
  const profiles = Object.entries(timingProfiles).map(([name, timing]) => [
    `\`${name}\``,
    ...[timing.heartbeatMs, timing.electionMs, timing.sessionTtlMs].map(timeText),
    profileUses[name as ProfileName],
  ]);
  checkPage('options.md', {
    profiles: tableOf(
      ['Profile', 'Heartbeat', 'Minimum election timeout', 'Session timeout', 'Use'],
      profiles,
    ),
    options: tableOf(['Flag', 'Environment variable', 'Default', 'Description'], rows),
  });
});

test('errors.md lists every error code', () => {
  const rows = Object.entries(errorCodes).map(([code, meaning]) => {
    const error = new SkeinError(code as ErrorCode, '');
    const { status } = problemOf(error);
    const exit = exitCodeOf(error);
    return [
      `\`${code}\``,
      meaning,
      // The HTTP guard overrides the status when the token is missing or wrong.
      code === 'UNAUTHORISED' ? `401, ${status}` : status === 500 ? '–' : String(status),
      exit === exitCodes.internal ? '–' : String(exit),
      hintOf(code as ErrorCode),
    ];
  });
  checkPage('errors.md', {
    errors: tableOf(['Code', 'Meaning', 'HTTP status', 'Exit code', 'What to do'], rows),
  });
});

/** The sections of limits.md. A constant is listed if its comment has `@limit GROUP`; the text before the tag describes it. */
const limitGroups: Readonly<Record<string, string>> = {
  pipeline: 'Pipelines',
  results: 'Module logs and outputs',
  files: 'Files',
  triggers: 'Triggers',
  cluster: 'Cluster',
  http: 'HTTP API',
  cli: 'Command line',
};

test('limits.md lists the user-facing limits', async () => {
  const rows = new Map<string, string[][]>();
  for (const file of globSync('src/**/*.ts', { cwd: root.pathname }).toSorted()) {
    const source = readFileSync(new URL(file, root), 'utf8');
    if (!source.includes('@limit')) continue;
    const values = (await import(new URL(file, root).href)) as Readonly<Record<string, unknown>>;
    const marked = source.matchAll(
      /\/\*\*((?:(?!\*\/)[^])*?)@limit (\w+)(?:(?!\*\/)[^])*\*\/\n(?:export const (\w+))?/g,
    );
    for (const [, words = '', group = '', name = ''] of marked) {
      assert.ok(Object.hasOwn(limitGroups, group), `${file}: ${name}: no group ${group}`);
      const value = values[name];
      assert.ok(
        typeof value === 'number',
        `${file}: @limit must mark an exported number: ${words}`,
      );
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
    return `## ${title}\n\n${tableOf(['Limit', 'Maximum'], rows.get(group) ?? [])}`;
  });
  checkPage('limits.md', { limits: parts.join('\n\n') });
});

/** Formats a limit in the unit that the name of its constant contains. */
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

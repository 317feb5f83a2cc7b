/** Generates the reference pages for node options, errors and limits. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import test from 'node:test';
import { errorFacts } from '../../../src/cli/commands/help/entries/error-entry.ts';
import { optionEntry } from '../../../src/cli/commands/help/entries/option-entry.ts';
import { sizeText } from '../../../src/core/text/size.ts';
import { errorCodes, type ErrorCode } from '../../../src/errors.ts';
import { definitions } from '../../../src/options/definitions.ts';
import { timingProfiles, type ProfileName } from '../../../src/options/timing.ts';
import { checkPage, fromTemplate, joinBlocks, tableOf } from './generated.ts';

const root = new URL('../../../', import.meta.url);

function checkTemplate(name: string, parts: Readonly<Record<string, string>>): void {
  checkPage(name, fromTemplate(name, parts));
}

const profileUses: Readonly<Record<ProfileName, string>> = {
  default: 'Any network',
  wired: 'Wired networks: a failed leader is replaced sooner',
  wifi: 'Wi-Fi with power saving: fewer false alarms',
  test: 'Tests with several nodes on one host',
};

test('options.md lists every option', () => {
  const groups = Map.groupBy(definitions, ({ group }) => group);
  const sections = [...groups].flatMap(([group, own]) => [`## ${group}`, ...own.map(optionEntry)]);
  const profiles = Object.entries(timingProfiles).map(([name, timing]) => [
    `\`${name}\``,
    ...[timing.heartbeatMs, timing.electionMs, timing.sessionTtlMs].map(timeText),
    profileUses[name as ProfileName],
  ]);
  checkTemplate('options.md', {
    profiles: tableOf(
      ['Profile', 'Heartbeat', 'Minimum election timeout', 'Session timeout', 'Use'],
      profiles,
    ),
    options: joinBlocks(sections),
  });
});

test('the pages on the network settings of a node match their templates', () => {
  for (const page of ['ports.md', 'proxies.md', 'traces.md']) checkTemplate(page, {});
});

test('errors.md lists every error code', () => {
  const rows = Object.keys(errorCodes).map((code) => {
    const { meaning, httpStatus = '–', exitCode = '–', hint } = errorFacts(code as ErrorCode);
    return [`\`${code}\``, meaning, httpStatus, exitCode, hint];
  });
  checkTemplate('errors.md', {
    errors: tableOf(['Code', 'Meaning', 'HTTP status', 'Exit code', 'What to do'], rows),
  });
});

/** The sections of limits.md. A constant is listed if its comment has `@limit GROUP`; the text before the tag describes it. */
const limitGroups: Readonly<Record<string, string>> = {
  pipeline: 'Pipelines',
  results: 'Module logs and outputs',
  files: 'Files',
  secrets: 'Secrets',
  triggers: 'Triggers',
  jobs: 'Background jobs',
  repositories: 'Followed repositories',
  notifications: 'Notifications',
  retention: 'Retention and history',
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
    return `## ${title}\n\n${tableOf(['Limit', 'Value'], rows.get(group) ?? [])}`;
  });
  checkTemplate('limits.md', { limits: parts.join('\n\n') });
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

/**
 * Generates docs/reference/cli, which has one page for each top-level command, and the pages about
 * topics that several commands share.
 */
import test from 'node:test';
import type { CommandRow } from '../../../src/cli/command.ts';
import { exitCodes } from '../../../src/cli/exit-codes.ts';
import type { DocumentedCommand, HelpSection } from '../../../src/cli/help/documented-command.ts';
import { commonArguments, fullName, helpPageOf } from '../../../src/cli/help/help-page.ts';
import { commandTree } from '../../cli/harness.ts';
import { anchorOf } from '../support/pages.ts';
import {
  checkDirectory,
  checkPage,
  detailsUnder,
  fromTemplate,
  joinBlocks,
  tableOf,
} from './generated.ts';

const exitMeanings: Readonly<Record<keyof typeof exitCodes, string>> = {
  ok: 'Success. For `run`, `runs rerun`, `runs watch`, `runs wait` and `logs -f`, the run or module succeeded.',
  runFailed:
    'The run failed or was cancelled, `log check`, `blob verify` or `restore --check` found damage, or `logs --grep` found no match.',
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

const topicPages = [
  'cluster-failures.md',
  'merges.md',
  'mixed-versions.md',
  'node-conditions.md',
  'trigger-problems.md',
  'windows-and-macos.md',
];

/**
 * The options that the index describes once, by their description in `--help`. A command that
 * describes one differently, for example with other formats, keeps its own row.
 */
const sharedOptions: ReadonlyMap<string, string> = new Map([
  [
    'Set the output format: table, wide, json, yaml, name, jsonl (default: table)',
    '[`-o`](README.md#output-formats)',
  ],
  [
    'Use this idempotency key, so that a repeated request is applied only once',
    '[`--request-key`](README.md#retries-and-partitions)',
  ],
]);

const CONNECTION_OPTIONS = 'Connection options';

test('the topic pages match their templates', () => {
  for (const name of topicPages) checkPage(name, fromTemplate(name));
});

test('the reference describes every command and exit code', () => {
  const { commands } = commandTree()[0]!;
  const groups = Map.groupBy(commands, (command) => command.helpGroup());
  const index = [...groups].flatMap(([heading, members]) => [
    `## ${heading}`,
    indexOf(members, (command) => `${command.name()}.md`),
  ]);
  const codes = Object.entries(exitCodes).map(([name, code]) => [
    String(code),
    exitMeanings[name as keyof typeof exitCodes],
  ]);
  checkDirectory('cli', {
    README: fromTemplate('cli.md', {
      index: joinBlocks(index),
      runArgument: `${commonArguments['run']}.`,
      exitCodes: tableOf(['Code', 'Meaning'], codes),
    }),
    ...Object.fromEntries(commands.map((command) => [command.name(), sectionOf(command, '#')])),
  });
});

function indexOf(
  commands: readonly DocumentedCommand[],
  targetOf: (command: DocumentedCommand) => string,
): string {
  const rows = commands.map((command) => [
    `[\`${fullName(command)}\`](${targetOf(command)})`,
    command.doc.summary,
  ]);
  return tableOf(['Command', 'Purpose'], rows);
}

/** @param level The `#` signs of the heading. */
function sectionOf(command: DocumentedCommand, level: string): string {
  const page = helpPageOf(command);
  const { reference, options = {} } = command.doc as CommandRow;
  if (command.commands.length > 0)
    return joinBlocks([
      `${level} ${page.name}`,
      ...page.paragraphs,
      indexOf(command.commands, (each) => `#${anchorOf(fullName(each))}`),
      detailsUnder(level, reference),
      ...command.commands.map((each) => sectionOf(each, `${level}#`)),
    ]);
  // test/cli/help/help.test.ts parses these examples.
  const examples = page.examples.map(([purpose, line]) => `# ${purpose}\n$ ${line}`);
  const flagDetails = Object.entries(options).flatMap(([syntax, row]) =>
    typeof row === 'string' || row.reference === undefined
      ? []
      : [`${level}# \`${/--[\w-]+/.exec(syntax)![0]}\``, detailsUnder(`${level}#`, row.reference)],
  );
  return joinBlocks([
    `${level} ${page.name}`,
    `\`\`\`text\n${page.usage}\n\`\`\``,
    ...page.paragraphs,
    `\`\`\`console\n${examples.join('\n\n')}\n\`\`\``,
    ...(page.name === 'skein up'
      ? ['[Node options](docs/reference/options.md) describes all its options.']
      : [...page.sections.map(listOf), sharedOptionsOf(page.sections)]),
    detailsUnder(level, reference),
    ...flagDetails,
  ]);
}

/** Returns a table of the arguments or options that the index does not describe. */
function listOf({ heading, rows }: HelpSection): string {
  if (heading === CONNECTION_OPTIONS) return '';
  const own = rows
    .filter(([term, text]) => term !== '-h, --help' && !sharedOptions.has(text))
    .map(([term, text]) => [
      `\`${term}\``,
      text === commonArguments['run'] ? 'An [ID or name of a run](README.md#naming-a-run)' : text,
    ]);
  return own.length === 0 ? '' : tableOf([heading, 'Description'], own);
}

/** Returns a sentence that links to the options which the index describes. */
function sharedOptionsOf(sections: readonly HelpSection[]): string {
  const links = sections
    .flatMap(({ rows }) => rows)
    .flatMap(([, text]) => sharedOptions.get(text) ?? []);
  if (sections.some(({ heading }) => heading === CONNECTION_OPTIONS))
    links.push('the [connection options](README.md#connection-options)');
  return links.length === 0 ? '' : `Accepts ${new Intl.ListFormat('en-GB').format(links)}.`;
}

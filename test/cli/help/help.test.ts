/** Checks that every command is documented, that its examples are valid, and that the help fits the terminal. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { helpPageOf } from '../../../src/cli/help/help-page.ts';
import { helpText } from '../../../src/cli/help/help-text.ts';
import { everydayCommands } from '../../../src/cli/help/overview.ts';
import { withDefaultCommand } from '../../../src/cli/default-command.ts';
import { commandTree, TestBed } from '../harness.ts';

const pages = commandTree().map(helpPageOf);

/** A description must begin with one of these. Add a verb when a new description needs it. */
const verbs = new Set(
  `Accept Add Advertise Allow Approve Begin Cancel Change Check Choose Confirm Connect Convert Create Deduplicate Delete Detect Disable Dismiss Download
  Elect End Exit Explain Filter Follow Free Give Include Inspect Join Keep Kill Limit List Listen Lower Make Manage Mark Measure Multiply Notify Offer Open Override
  Overwrite Pause Prefix Print Protect Read Rebuild Record Recover Reject Release Remove Replace Report Reproduce Requeue Resume Retain Return Revoke Run Search Select Send Serve Set Show Simulate Skip Sort
  Start Stop Store Stream Submit Take Trust Use Validate Verify Wait Wake Write`.split(/\s+/),
);

/** Returns the arguments of the first command in a shell line, which ends at a pipe or a redirection. */
function argumentsOf(commandLine: string): string[] {
  const [first = ''] = commandLine.split(/ (?:\||>>?) /);
  const [program, ...words] = Array.from(
    first.matchAll(/"([^"]*)"|\S+/g),
    ([word, quoted]) => quoted ?? word,
  );
  assert.equal(program, 'skein', commandLine);
  return words;
}

test('every command and option has a description that begins with a verb', () => {
  assert.ok(pages.length > 50);
  for (const command of commandTree())
    for (const text of [command.doc.summary, ...command.options.map((each) => each.description)]) {
      const place = `${helpPageOf(command).name}: ${JSON.stringify(text)}`;
      assert.ok(verbs.has(/^\w*/.exec(text)![0]), `${place} does not begin with a known verb`);
      assert.ok(!text.endsWith('.'), `${place} ends with a full stop`);
    }
});

test('every argument has a description', () => {
  for (const { name, sections } of pages)
    for (const [term, description] of sections.flatMap(({ rows }) => rows))
      assert.notEqual(description, '', `${name} ${term}`);
});

test('every command has an example, and each example parses as that command', () => {
  for (const { name, examples } of pages) {
    assert.ok(examples.length > 0, `${name} has no example`);
    const reached = examples.map(([, commandLine]) => {
      const tree = commandTree();
      let found = '';
      for (const command of tree.filter(({ commands }) => commands.length === 0))
        command.action(() => void (found = helpPageOf(command).name));
      assert.doesNotThrow(
        () => tree[0]!.parse([...withDefaultCommand(argumentsOf(commandLine))], { from: 'user' }),
        commandLine,
      );
      assert.notEqual(found, '', commandLine);
      return found;
    });
    assert.ok(`${reached[0]} `.startsWith(`${name} `), `the first example of ${name}`);
  }
});

test('a node accepts the option values used in the help examples for `skein up`', async (t) => {
  const bed = new TestBed(t);
  for (const [, commandLine] of pages.find(({ name }) => name === 'skein up')!.examples) {
    const { stderr } = await bed.run(argumentsOf(commandLine));
    assert.match(stderr, /this test starts no node/, commandLine);
  }
});

test('help text wraps to the available width, except for example commands', () => {
  for (const page of pages)
    for (const width of [50, 80, 120]) {
      const text = helpText(page, width);
      for (const line of text.split('\n').filter((each) => !/^(?:Usage:| {2}\$) /.test(each)))
        assert.ok(line.length <= width || line.endsWith(':'), `${page.name} at ${width}: ${line}`);
      const words = (help: string): string => help.replaceAll(/[\s#]+/g, ' ');
      assert.equal(words(text), words(helpText(page, 100)), 'wrapping must not change the words');
    }
});

test('`skein --help` fits on one screen, and `skein help` lists every command', async (t) => {
  const bed = new TestBed(t);
  const lines = (await bed.run(['--help'])).stdout.split('\n');
  assert.ok(lines.length <= 24 && lines.every((line) => line.length <= 80));
  const { stdout } = await bed.run(['help']);
  const declared = commandTree()[0]!.commands.map((command) => command.name());
  for (const name of [...Object.keys(everydayCommands), ...declared])
    assert.match(stdout, new RegExp(`^  ${name} `, 'm'));
});

test('--help uses the width of the terminal, and 80 columns in a pipe', async (t) => {
  const bed = new TestBed(t);
  const page = pages.find(({ name }) => name === 'skein run')!;
  assert.equal((await bed.run(['run', '--help'], { tty: true })).stdout, helpText(page, 100));
  assert.equal((await bed.run(['run', '--help'])).stdout, helpText(page, 80));
  assert.ok((await bed.run(['help', 'run'])).stdout.startsWith(helpText(page, 80)));
});

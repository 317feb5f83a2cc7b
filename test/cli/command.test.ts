/** Commands are rows with inferred types, and call the API only through the typed client. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { addCommand, defineCommand } from '../../src/cli/command.ts';
import { DocumentedCommand } from '../../src/cli/help/documented-command.ts';
import { processIo } from '../../src/cli/io.ts';
import { endOfPeriod, repeatable, wholeNumber } from '../../src/cli/options.ts';
import { TestBed } from './harness.ts';

const root = join(import.meta.dirname, '../../src/cli');

function filesWith(pattern: RegExp): string[] {
  return globSync(['**/*.ts', '../client/**/*.ts', '../features/*/cli/**/*.ts'], { cwd: root })
    .filter((file) => pattern.test(readFileSync(join(root, file), 'utf8')))
    .map((file) => file.replaceAll('\\', '/'));
}

test('command registration, option creation and raw API requests are each confined to one source file', () => {
  assert.deepEqual(filesWith(/\.(?:command|action|option|addOption)\(/), ['command.ts']);
  assert.deepEqual(filesWith(/new Option\(/), ['flags.ts']);
  assert.deepEqual(filesWith(/[cC]lient\s*\.request\(|'idempotency-key'/), ['../client/client.ts']);
});

test('a command receives arguments and flags of the inferred types', async () => {
  let seen:
    | [string, string[], number, readonly string[] | undefined, boolean | undefined]
    | undefined;
  const row = defineCommand({
    usage: 'copy <from> [to...]',
    summary: 'Copy',
    options: {
      '-n, --max-count <n>': { help: 'Limit', parse: wholeNumber(1, 9), default: 3 },
      '--tag <tag>': repeatable('Tag'),
      '--no-wait': 'Return',
    },
    run(session, from, to) {
      const { maxCount, tag, wait } = session.flags;
      seen = [from, to, maxCount, tag, wait];
      // @ts-expect-error A command without `--request-key` cannot write.
      'write' satisfies keyof typeof session;
      return 1;
    },
  });
  const program = new DocumentedCommand('skein');
  const context = { io: processIo(false), startNode: () => assert.fail(), exitCode: 0 as const };
  addCommand(program, row, context);
  await program.parseAsync('copy a b c --tag x --tag y --no-wait'.split(' '), { from: 'user' });
  assert.deepEqual([seen, context.exitCode], [['a', ['b', 'c'], 3, ['x', 'y'], false], 1]);
});

test('a request key that does not fit in an HTTP header is a usage error', async (t) => {
  for (const command of [['secret', 'rm', 'X'], ['run']]) {
    const { code, stderr } = await new TestBed(t).run([...command, '--request-key', '夜']);
    assert.equal(code, 2);
    assert.match(stderr, /--request-key.*ASCII letters/);
  }
});

test('a period that ends with a date includes that day', () => {
  assert.equal(endOfPeriod('2026-03-31')(0), new Date(2026, 3, 1).getTime() - 1);
  assert.equal(endOfPeriod('2026-03-31T12:00Z')(0), Date.UTC(2026, 2, 31, 12));
  assert.equal(endOfPeriod('1h')(7_200_000), 3_600_000);
  assert.throws(() => endOfPeriod('2026-13-01'), /it must be/);
});

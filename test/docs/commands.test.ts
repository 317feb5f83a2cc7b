/**
 * Runs every line of the `sh` blocks outside the guides against a one-node cluster. RUN stands for
 * the latest run. Lines that start with `skein` or `node dist/node.js` call the CLI in this
 * process, which saves starting Node.js for each.
 */
import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { withDefaultCommand } from '../../src/cli/default-command.ts';
import type { StartNode } from '../../src/start/running-node.ts';
import type { NodeOptions } from '../../src/options.ts';
import { commandTree, TestBed } from '../cli/harness.ts';
import { shell, startNode, type Said } from './support/cluster-of-one.ts';
import { shownCommandsOf } from './support/example-steps.ts';
import {
  commandsOf,
  GENERATED_NOTICE,
  pages,
  guides,
  repository,
  type ShellCommand,
} from './support/pages.ts';

/**
 * Commands that are not run here, with the reason. pages.test.ts checks that the npm scripts exist.
 */
const notRun: readonly (readonly [RegExp, string])[] = [
  [/^npm run site\b/, 'it serves until it is stopped; test/e2e/site builds and serves the site'],
  [/^npm run package\b|^release\/skein /, 'test/e2e/releases/executable.e2e.ts builds and runs it'],
  [/^npm ci\b/, 'installs packages; continuous integration runs it'],
  [/^npm (?:pack|install)\b/, 'test/e2e/releases/install.e2e.ts installs it elsewhere'],
  [
    /^npm (?:test|run (?:test:full|types|lint|python|knip|build|unit|e2e))\b/,
    'runs this very test, or is a step of npm test',
  ],
  [/^npm run (?:demo|bench|sim)\b|^node bench\//, 'takes minutes, and is run on purpose'],
  [/^npx node --test /, 'runs as a part of the unit tests'],
  [/^npm run (?:docs|pictures|pictures:demo)$/, 'writes into the source tree'],
  [/^(?:[A-Z_]+=\S+ )*docker |\$\(docker /, 'needs a container engine'],
];

/** Commands that are skipped unless the given program is installed. */
const needsProgram: readonly (readonly [RegExp, string])[] = [
  [/examples\/build/, 'gcc'],
  [/examples\/transcode/, 'ffmpeg'],
];

const program = /^((?:[A-Z_]+=\S+ )*)(?:skein|node dist\/node\.js)(?: |$)/;

interface Call {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Parses a Skein command line into its arguments and environment variables. Returns undefined for
 * another program.
 */
function callOf(text: string): Call | undefined {
  const found = program.exec(text);
  if (found === null) return undefined;
  const words = (part: string): string[] =>
    Array.from(part.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
  const env = Object.fromEntries(
    words(found[1] ?? '').map((word) => [
      word.slice(0, word.indexOf('=')),
      word.slice(word.indexOf('=') + 1),
    ]),
  );
  return {
    args: words(text.slice(found[0].length)).map((word) =>
      word.startsWith('examples/') ? path.join(repository, word) : word,
    ),
    env,
  };
}

function isStart(text: string): boolean {
  const call = callOf(text);
  return (
    call !== undefined && (call.args[0] === undefined || /^--(?!help|version)/.test(call.args[0]))
  );
}

/** Removes commands that an earlier page already shows. */
function distinct(commands: readonly ShellCommand[]): ShellCommand[] {
  const seen = new Set<string>();
  return commands.filter(({ text }) => {
    const same = text.replace(program, '$1skein ');
    return seen.has(same) ? false : seen.add(same);
  });
}

const shown = pages.filter((page) => !guides.includes(page)).flatMap(commandsOf);
const commands = distinct(shown).filter(({ text }) =>
  notRun.every(([pattern]) => !pattern.test(text)),
);

test('the docs check finds the documented commands and has no stale exclusions', () => {
  assert.ok(commands.length > 10, `${commands.length}`);
  const everywhere = pages.flatMap(shownCommandsOf);
  for (const [pattern, reason] of notRun)
    assert.ok(
      everywhere.some(({ text }) => pattern.test(text)),
      `${pattern} (${reason}) no longer matches any command`,
    );
});

test('documented commands that start a node have valid options', async (t) => {
  const starts = distinct(pages.flatMap(shownCommandsOf)).filter(({ text }) => isStart(text));
  assert.ok(starts.length >= 4);
  const bed = new TestBed(t);
  for (const { text, page, line } of starts) {
    const asked: NodeOptions[] = [];
    const startOnly: StartNode = (options) => {
      asked.push(options);
      return Promise.reject(new Error('enough'));
    };
    const { stderr } = await bed.run(callOf(text)?.args ?? [], { startNode: startOnly });
    assert.equal(asked.length, 1, `${page}:${line}: ${text}: ${stderr}`);
  }
});

/** Returns the arguments of each Skein command in a shell line, without its redirections. */
function skeinCallsIn(line: string): string[][] {
  const calls: string[][] = [[]];
  for (const [word] of line.matchAll(/[<>]+ \S+|(?:'[^']*'|"[^"]*"|\S)+/g)) {
    if (['|', '||', '&&'].includes(word)) calls.push([]);
    else if (!/^[<>]/.test(word))
      calls.at(-1)!.push(word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'));
  }
  return calls
    .filter((words) => words.includes('skein'))
    .map((words) => (words[0] === 'xargs' ? [...words, 'APPENDED'] : words))
    .map((words) => words.slice(words.indexOf('skein') + 1));
}

test('the commands in the generated pages have valid arguments and options', () => {
  const calls = pages
    .filter(({ text }) => text.includes(GENERATED_NOTICE))
    .flatMap(shownCommandsOf)
    .filter(({ text }) => !text.startsWith('docker '))
    .flatMap((command) => skeinCallsIn(command.text).map((args) => ({ ...command, args })));
  assert.ok(calls.length > 200, `${calls.length}`);
  for (const { page, line, text, args } of calls) {
    const tree = commandTree();
    for (const command of tree.filter((each) => each.commands.length === 0))
      command.action(() => undefined);
    assert.doesNotThrow(
      () => tree[0]!.parse([...withDefaultCommand(args)], { from: 'user' }),
      `${page}:${line}: ${text}`,
    );
  }
});

test('documented commands succeed against a running node [full]', async (t) => {
  const bed = new TestBed(t);
  const node = await startNode(t, bed.env);
  const lacking = async (text: string): Promise<string | false> => {
    const needed = [
      ...(text.startsWith('curl') ? ['curl'] : []),
      ...needsProgram.flatMap(([pattern, name]) => (pattern.test(text) ? [name] : [])),
    ];
    for (const name of needed)
      if ((await shell(`command -v ${name}`, bed.env)).code !== 0)
        return `there is no ${name} here`;
    return false;
  };
  let runId = '';
  const perform = async (text: string): Promise<Said> => {
    const real = text
      .replaceAll(/\bRUN\b/g, runId)
      .replaceAll('127.0.0.1:8080', `127.0.0.1:${node.httpPort}`);
    const call = callOf(real);
    if (call !== undefined) {
      const { code, stdout, stderr } = await bed.run(call.args, {
        now: Date.now,
        env: call.env,
      });
      runId =
        /\/runs\/(\S+)/.exec(stdout)?.[1] ?? /^[0-9a-z]+-[0-9a-f]{32}$/m.exec(stdout)?.[0] ?? runId;
      return { code, output: stdout + stderr };
    }
    const local = real
      .replaceAll('~/.local/share', bed.env['XDG_DATA_HOME'] ?? '')
      .replaceAll('~/.config', bed.env['XDG_CONFIG_HOME'] ?? '');
    return shell(local.replace(/^curl /, 'curl --fail -s '), bed.env);
  };
  for (const { text, page, line } of commands.filter((command) => !isStart(command.text))) {
    await t.test(`${page}:${line}: ${text}`, { skip: await lacking(text) }, async () => {
      const { code, output } = await perform(text);
      assert.equal(code, 0, output);
      assert.notEqual(output.trim(), '');
    });
  }
  assert.equal(await node.stop(), 0);
});

test('the documented example of embedding Skein in a program runs successfully [full]', async (t) => {
  const programs = pages.flatMap(({ blocks }) =>
    blocks.filter(({ language, text }) => language === 'ts' && text.includes('createNode({')),
  );
  assert.ok(programs.length > 0);
  for (const { text } of programs)
    assert.match(await runProgram(t, text), /^succeeded .*hello flock/m);
});

/**
 * Runs a program in this process, from a project that has `skein` in its `node_modules`, and
 * returns its output.
 */
async function runProgram(t: TestContext, text: string): Promise<string> {
  const { home, env } = new TestBed(t);
  const folder = path.join(home, 'project');
  const library = path.join(folder, 'node_modules/skein');
  await mkdir(library, { recursive: true });
  await writeFile(
    path.join(library, 'package.json'),
    '{ "name": "skein", "type": "module", "exports": "./index.js" }',
  );
  await writeFile(
    path.join(library, 'index.js'),
    `export * from '${pathToFileURL(path.join(repository, 'src/index.ts')).href}';\n`,
  );
  await writeFile(path.join(folder, 'package.json'), '{ "type": "module" }');
  await writeFile(
    path.join(folder, 'program.ts'),
    text.replace(
      'createNode({',
      'createNode({ mdns: false, p2pPort: { port: 0, fixed: true }, httpPort: { port: 0, fixed: true },',
    ),
  );
  for (const [name, value] of Object.entries(env)) {
    const before = process.env[name];
    t.after(() => (before === undefined ? delete process.env[name] : (process.env[name] = before)));
    process.env[name] = value;
  }
  const log = t.mock.method(console, 'log', () => undefined);
  await import(pathToFileURL(path.join(folder, 'program.ts')).href);
  return log.mock.calls
    .map((call) =>
      call.arguments
        .map((argument: unknown) =>
          typeof argument === 'string' ? argument : JSON.stringify(argument),
        )
        .join(' '),
    )
    .join('\n');
}

test("the documented demo summary uses the same labels as the demo's source", async () => {
  const page = await readFile(path.join(repository, 'examples/demo/README.md'), 'utf8');
  const shown = /```text\n([^]*?No result was lost or recorded twice\.)\n```/.exec(page)?.[1] ?? '';
  const source = (
    await Promise.all(
      ['demo.ts', 'count.ts'].map((file) =>
        readFile(path.join(repository, 'examples/demo', file), 'utf8'),
      ),
    )
  ).join('\n');
  // The demo must print every label of the summary that the page shows.
  const labels = Array.from(
    shown.matchAll(/^ {3}([A-Z][a-z ]+?) {2,}\S/gm),
    ([, label = '']) => label,
  );
  assert.ok(labels.length >= 9);
  for (const label of labels)
    assert.ok(source.includes(`'${label}'`), `the demo does not print "${label}"`);
});

/** No command lets text from a pipeline, a module or another node control the terminal. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { parse } from 'yaml';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { TestBed } from '../harness.ts';

/** A title, a clipboard write, a cleared screen, hidden text, C1 forms, a carriage return, a backspace and overrides. */
const HOSTILE =
  'evil\u001b]0;title\u0007\u001b]52;c;eA==\u001b\\\u001b[2J\u001b[8m\u009b2J\u009d0;title\u009c\u001bc\r\b\u007f\u202e\u2066end';
const QUOTED = JSON.stringify(HOSTILE).replaceAll(
  /[^ -~]/g,
  (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
);
const CONTROL = /[^\P{Cc}\n\t]|\p{Bidi_Control}/u;
/** Skein's colours, and the sequences that repaint the live block. */
// oxlint-disable-next-line no-control-regex -- the test looks for control characters
const OWN = /\u001b\[(?:(?:[012]|22|3[1-69])m|\?2026[hl]|2?K|\d*[ABG])/g;

const FILES = {
  'valid.yaml': `modules:
  a: { description: ${QUOTED}, run: "true", cache: { key: ${QUOTED}, paths: [d] } }
  b: { needs: a, if: "needs.a.outputs.v != '${QUOTED.slice(1, -1)}'", run: "true" }
`,
  'invalid.yaml': `modules:\n  a: { ${QUOTED}: 1, run: x } # ${HOSTILE}\n`,
  '.gitlab-ci.yml': `job:\n  ${QUOTED}: 1\n  image: ${QUOTED}\n  variables: { A: "a\\u202eb" }\n  script: [${QUOTED}]\n`,
};

async function hostileCluster(t: TestContext) {
  const bed = new TestBed(t);
  const { api } = await bed.serve(new FakeNode([HOSTILE, 'node2', 'node3']));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(path.join(bed.home, name), text);
  api.cluster = { ...api.cluster, clusterName: HOSTILE };
  api.cachesNow = [
    { key: HOSTILE, about: `${HOSTILE}\nforged`, size: 1, keptAt: 0, nodes: [HOSTILE] },
  ];
  api.explanation = { ...api.explanation, summary: HOSTILE };
  const { runId } = await api.submit(fakeSpec({ a: [], [HOSTILE]: ['a'] }, HOSTILE));
  await api.pauseQueue(HOSTILE);
  // The fake node runs nothing, so `bench` would wait 20 seconds for its run. The test server
  // compiles any pipeline text to `four-modules`.
  const submit = api.submit.bind(api);
  api.submit = async (spec, options) => {
    const answer = await submit(spec, options);
    if (spec.name === 'four-modules') api.finish(answer.runId, 'failed', HOSTILE);
    return answer;
  };
  const bytes = Buffer.from(`${HOSTILE.replace('\u001b[8m', '').replace('\r', '')}\n`);
  api.printed.set('a', [
    {
      type: 'execution',
      fence: 1,
      attempt: 2,
      node: HOSTILE,
      nodeId: api.cluster.node.nodeId,
      running: false,
    },
    { type: 'output', fence: 1, attempt: 2, offset: 0, next: bytes.length, bytes },
  ]);
  const fail = (): void => {
    api.module(runId, 'a', 'claimed', { node: HOSTILE, attempt: 1, fence: 1 });
    api.module(runId, 'a', 'failed', {
      error: { code: HOSTILE, message: HOSTILE },
      note: HOSTILE,
      tail: HOSTILE,
    });
    api.finish(runId, 'failed', HOSTILE);
  };
  return { bed, runId, fail, printed: bytes.toString() };
}

interface Usage {
  readonly words: readonly string[];
  readonly placeholders: readonly string[];
  readonly help: string;
}

/** Finds the commands in the help text, so that a new command is tested without being listed here. */
async function commandsOf(bed: TestBed, words: readonly string[] = []): Promise<Usage[]> {
  const { stdout: help } = await bed.run(words.length === 0 ? ['help'] : [...words, '--help']);
  const listed = help.match(/^(?:\w.* c|C)ommands:\n(?: .*\n)+/gm)?.join('');
  if (listed === undefined) {
    const placeholders = help.split('\n')[0]!.match(/(?<=[<[])(?!options)\w+/g) ?? [];
    return [{ words, placeholders, help }];
  }
  const found: Usage[] = [];
  for (const name of listed.match(/(?<=^ {2})(?!help)[a-z-]+/gm) ?? [])
    found.push(...(await commandsOf(bed, [...words, name])));
  return found;
}

function assertSafe(output: string, command: readonly string[]): void {
  assert.doesNotMatch(output.replaceAll(OWN, ''), CONTROL, JSON.stringify({ command, output }));
}

test('every command sanitises what it prints to a terminal', async (t) => {
  const { bed, runId, fail } = await hostileCluster(t);
  fail();
  const values: Record<string, readonly string[]> = {
    // Without a day, the name would select a rerun that never finishes.
    run: [runId, `${HOSTILE}@2000-01-01`],
    module: ['a'],
    file: [...Object.keys(FILES), HOSTILE],
  };
  // `up` runs until it is stopped; its log has a test of its own. Removals come last, so that others have data to show.
  const commands = (await commandsOf(bed))
    .filter(({ words }) => words[0] !== 'up')
    // `exec` waits for a real command; test/e2e/cli/exec.e2e.ts checks what it prints.
    .filter(({ words }) => words[0] !== 'exec')
    .toSorted((a, b) => Number(a.words.includes('rm')) - Number(b.words.includes('rm')));
  assert.ok(commands.length > 40);
  const echoed = new Set<string>();
  for (const { words, placeholders, help } of commands) {
    const [first, ...rest] = placeholders.map((name) => values[name] ?? [HOSTILE]);
    const formats = /table,\s+wide/.test(help) ? ['wide', 'json', 'yaml', 'jsonl', 'name'] : [];
    const fixed = ['--detach', '--print'].filter((flag) =>
      new RegExp(`^  (?:-\\w, )?${flag} `, 'm').test(help),
    );
    for (const given of first?.map((value) => [value]) ?? [[]])
      for (const format of [[], ...formats.map((name) => ['-o', name])]) {
        const command = [...words, ...given, ...rest.map(([value]) => value!), ...fixed, ...format];
        const { stdout, stderr } = await bed.run(command, { tty: true });
        assertSafe(stdout + stderr, command);
        if (stdout.includes('evil')) echoed.add(words.join(' '));
      }
  }
  for (const command of [
    'status',
    'ps',
    'runs view',
    'node list',
    'cache list',
    'logs',
    'module list',
    'pipeline plan',
    'pipeline import',
  ])
    assert.ok(
      echoed.has(command),
      `${command} never printed the hostile text, so it was not tested`,
    );
});

test('the live status display sanitises untrusted text but keeps its own colours', async (t) => {
  const { bed, runId, fail } = await hostileCluster(t);
  const watching = bed.start(['runs', 'watch', runId], { tty: true });
  await watching.saw(/evil/);
  fail();
  const { stdout } = await watching.done;
  assertSafe(stdout, ['runs', 'watch']);
  assert.ok(stdout.includes('\u001b[31mfailed\u001b[39m') && stdout.includes('\u001b[2K'));
});

test('piped output is sanitised in human-readable formats and lossless in machine-readable formats', async (t) => {
  const { bed, runId, fail, printed } = await hostileCluster(t);
  fail();
  const piped = async (...command: string[]): Promise<string> => (await bed.run(command)).stdout;
  assert.match(await piped('cache', 'list'), /^KEY.*\nevilend .* evilend forged\n$/);
  assert.match(await piped('pipeline', 'plan', 'valid.yaml'), /^a: evil ?end$/m);
  for (const [format, read] of [
    ['json', JSON.parse],
    ['yaml', (text: string): unknown => parse(text)],
  ] as const) {
    const text = await piped('cache', 'list', '-o', format);
    assert.doesNotMatch(text, CONTROL);
    assert.partialDeepStrictEqual(read(text), {
      caches: [{ key: HOSTILE, about: `${HOSTILE}\nforged` }],
    });
  }
  const imported = await piped('pipeline', 'import', '.gitlab-ci.yml');
  assert.doesNotMatch(imported, CONTROL);
  assert.partialDeepStrictEqual(parse(imported), { modules: { job: { env: { A: 'a\u202eb' } } } });
  assert.equal(await piped('cache', 'list', '-o', 'name'), `${HOSTILE}\n`);
  assert.equal(await piped('logs', runId, 'a'), printed);
});

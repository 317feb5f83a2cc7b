/** Goal: users can see how a partition delays their pipeline, and which modules run again. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { parseArguments } from '../../../sim/runner/arguments.ts';
import {
  EXIT_OK,
  EXIT_PENDING,
  EXIT_RUN_FAILED,
  EXIT_USAGE,
} from '../../../sim/runner/exit-codes.ts';
import { runPipeline } from '../../../sim/own-pipeline/main.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';

const PIPELINE = `name: encode
modules:
  split: { duration: 1s, run: ffmpeg }
  left: { needs: [split], duration: 4s, run: ffmpeg }
  right: { needs: [split], duration: 4s, run: ffmpeg, effectful: true }
  join: { needs: [left, right], run: ffmpeg }
`;

interface Came {
  readonly exitCode: number;
  readonly lines: readonly string[];
  /** Text after the label of this line. */
  readonly row: (label: string) => string;
}

function run(t: TestContext, ...argv: readonly string[]): Promise<Came> {
  return runText(t, PIPELINE, argv);
}

async function runText(t: TestContext, text: string, argv: readonly string[]): Promise<Came> {
  const folder = mkdtempSync(path.join(tmpdir(), 'skein-sim-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, 'pipeline.yaml');
  writeFileSync(file, text);
  const args = parseArguments(['--pipeline', file, ...argv]);
  assert.ok(args.pipeline !== undefined);
  const lines: string[] = [];
  const exitCode = await runPipeline(args, args.pipeline, (line) => lines.push(line));
  return {
    exitCode,
    lines,
    row: (label) => lines.find((line) => line.startsWith(`${label} `))?.slice(11) ?? '',
  };
}

test('without faults, a run takes as long as its critical path [full]', async (t) => {
  const { exitCode, row } = await run(t);
  assert.equal(exitCode, EXIT_OK);
  assert.match(row('pipeline'), /^encode: 4 modules on 5 nodes with 2 cpu each/);
  assert.match(row('note'), /^1 of 4 modules does not declare a duration; using 1 s for each/);
  assert.match(row('result'), /^✓ succeeded after 6\.0\d s$/);
  assert.equal(row('modules'), '4 of 4 recorded, none twice; 4 executions, none repeated');
});

test('partitioning the leader and one follower delays the run without losing or duplicating results', async (t) => {
  const { exitCode, row } = await run(
    t,
    '--at',
    '2s cut leader,n5|n2,n3,n4',
    '--at',
    '10s',
    'heal',
  );
  assert.equal(exitCode, EXIT_OK);
  assert.match(row('result'), /^✓ succeeded after \d+\.\d+ s; without faults [5-7]\.\d+ s \(\+\d/);
  assert.match(row('modules'), /^4 of 4 recorded, none twice; /);
  assert.match(
    row('leaders'),
    /^n\d until 2\.\d+ s, no leader for \d+.*until the end; .* without a leader in total$/,
  );
});

test('the simulator reports and explains a permanent loss of quorum', async (t) => {
  const { exitCode, row, lines } = await run(
    t,
    '--at',
    '2s kill n1,n2,n3',
    '--limit',
    '20s',
    '--trace',
  );
  assert.equal(exitCode, EXIT_PENDING);
  assert.match(
    row('result'),
    /^○ not finished: \d of 4 modules unfinished; there is no leader, and the minority \(n4, n5\) does not take over the run; n1 down, n2 down, n3 down$/,
  );
  // Times count from the submission.
  assert.ok(
    lines.some((line) => /^ {4}2\.0000 s {2}\S{5} {2}fault {4}n1 {5}is killed$/.test(line)),
    lines.join('\n'),
  );
});

test('the simulator expands a literal foreach list, but treats a computed list as one execution', async (t) => {
  const text =
    'name: lists\nmodules:\n  each: { foreach: [a, b, c], run: convert }\n  list: { run: ls, outputs: { all: "*" } }\n  made: { needs: [list], foreach: "${{ needs.list.outputs.all }}", run: convert }\n';
  const { exitCode, row, lines } = await runText(t, text, []);
  assert.equal(exitCode, EXIT_OK, lines.join('\n'));
  assert.match(row('note'), /^made: simulated as one execution, because /);
  assert.equal(row('modules'), '5 of 5 recorded, none twice; 5 executions, none repeated');
});

test('the simulator creates one item per submitted file', async (t) => {
  const text =
    'name: files\nparams: { src: { type: files }, one: { type: file } }\nmodules:\n  each: { foreach: "${{ params.src }}", inputs: { ONE: "${{ params.one }}" }, run: convert }\n';
  const { exitCode, row, lines } = await runText(t, text, [
    '-p',
    `src=${import.meta.dirname}/{own-run,script}.test.ts`,
    '-p',
    `one=${import.meta.filename}`,
  ]);
  assert.equal(exitCode, EXIT_OK, lines.join('\n'));
  assert.equal(row('modules'), '2 of 2 recorded, none twice; 2 executions, none repeated');
  const blob = `blob:${cidOf('raw', new Uint8Array(32))}`;
  assert.equal(
    (await runText(t, text, ['-p', `src=${blob}`, '-p', `one=${blob}`])).row('modules'),
    '1 of 1 recorded, none twice; 1 execution, none repeated',
  );
});

const twoModules = (keys = '', settings = ''): string =>
  `name: pair\n${settings}\nmodules:\n  a: { run: x, duration: 20s, ${keys} }\n  b: { run: x, duration: 20s, ${keys} }\n`;

function runPair(t: TestContext, text: string, ...argv: readonly string[]): Promise<Came> {
  return runText(t, text, ['--nodes', '2', '--slots', '1', ...argv]);
}

test('the second of two nodes takes over when the leader is killed', async (t) => {
  const { exitCode, row } = await runPair(t, twoModules(), '--at', '3s kill leader');
  assert.equal(exitCode, EXIT_OK);
  assert.match(row('leaders'), /^n1 until 3 s, no leader for 15\.\d+ s, n2 until the end; /);
  assert.match(row('takeover'), /^at 18\.\d+ s, n2 takes over without n1, and continues all runs$/);
});

test('the report shows two leaders and their merge, even after the run has ended [full]', async (t) => {
  const { row } = await runPair(t, twoModules(), '--at', '3s cut leader', '--at', '50s heal');
  assert.match(row('result'), /^✓ succeeded after [\d.]+ s on the side of n\d; /);
  assert.match(row('leaders'), /^n1 until [\d.]+ s, both n1 and n2 until 5\d[\d.]* s, /);
  assert.match(row('merge'), /^at 5\d[\d.]* s, n1 merges its runs into the side of n2/);
  assert.equal(row('faults'), '');
});

test('the report says why an effectful module waits [full]', async (t) => {
  const text = twoModules('effectful: true');
  const pair = await runPair(t, text, '--at', '3s kill leader', '--limit', '1m');
  assert.equal(pair.exitCode, EXIT_PENDING);
  assert.match(pair.row('waiting'), /waits? for n1, which may still be running .*node vouch n1/);
  const three = await runText(t, text, ['--nodes', '3', '--slots', '1', '--at', '3s kill leader']);
  assert.equal(three.exitCode, EXIT_OK);
  assert.match(
    three.row('waiting'),
    /restarted [\d.]+ m?s after it stopped on n\d.*can no longer be/,
  );
});

test('a suspended leader counts as no leader [full]', async (t) => {
  const { row } = await run(t, '--nodes', '1', '--at', '2s sleep leader for 5m');
  assert.match(
    row('leaders'),
    /^n1 until 2 s, no leader for 5 min.*; 5 min( \d s)? without a leader/,
  );
});

test("a run's deadline, max-parallel and barrier decide the result [full]", async (t) => {
  const exitCodeOf = async (text: string): Promise<number> => (await runPair(t, text)).exitCode;
  assert.equal(await exitCodeOf(twoModules('', 'deadline: 21s')), EXIT_OK);
  assert.equal(await exitCodeOf(twoModules('', 'deadline: 39s\nmax-parallel: 1')), EXIT_RUN_FAILED);
  const waves =
    'name: waves\ndeadline: 15s\nmodules:\n  a: { run: x, duration: 10s }\n  b: { run: x, duration: 1s }\n  c: { run: x, duration: 10s, needs: b }\n';
  assert.equal(await exitCodeOf(waves), EXIT_OK);
  assert.equal(await exitCodeOf(`barrier: wave\n${waves}`), EXIT_RUN_FAILED);
});

test('the report names what it cannot simulate, and the run still ends [full]', async (t) => {
  const text = `name: all
concurrency: deploys
modules:
  build: { run: make, cache: true, duration: 2s, requires: { gpu: 1 }, container: localhost/build }
  twin: { run: make, cache: true, duration: 2s, needs: build }
  ask: { needs: twin, wait: approval }
  ship: { needs: [ask, build], if: "needs.build.outputs.changed == 'yes'", run: 'ship \${{ secrets.KEY }}' }
`;
  const { exitCode, lines, row } = await runText(t, text, []);
  assert.equal(exitCode, EXIT_OK, lines.join('\n'));
  assert.match(row('result'), /after 6\.\d+ s$/);
  const notes = lines.filter((line) => line.startsWith('note ')).join('\n');
  for (const note of [
    /build: every simulated node meets the requirements/,
    /build, twin: no cached result is reused/,
    /build: preparing images/,
    /ask: the approval or event is assumed to arrive/,
    /ship: `if` is assumed to be true/,
    /ship: the secrets are assumed to exist/,
    /group deploys/,
  ])
    assert.match(notes, note);
});

test('the simulator runs the rows of a table that names files [full]', async () => {
  const file = path.join(import.meta.dirname, '../../../examples/merge-lanes/pipeline.yaml');
  const args = parseArguments(['--pipeline', file]);
  assert.equal(await runPipeline(args, args.pipeline!, () => undefined), EXIT_OK);
});

test('the same seed and script produce the same output [full]', async (t) => {
  const argv = [
    '--at',
    '1s kill leader for 2s',
    '--at',
    '3s cut n4|n5 for 4s',
    '--seed',
    '9',
    '--trace',
  ];
  const [first, second] = [await run(t, ...argv), await run(t, ...argv)];
  assert.deepEqual(first.lines, second.lines);
  assert.ok(first.lines.length > 20);
});

test('rejects invalid input before simulating', async (t) => {
  const errors: string[] = [];
  t.mock.method(process.stderr, 'write', (text: string) => errors.push(text) > 0);
  for (const argv of [
    ['--at', '2s kill n6'],
    ['--duration', 'splitt=3s'],
    ['--script', 'no-such-file'],
    ['-p', 'crf=1'],
    ['--nodes', '3', '--at', '1s cut d'],
  ])
    assert.equal((await run(t, ...argv)).exitCode, EXIT_USAGE);
  assert.match(errors[0] ?? '', /^--at '2s kill n6': unknown node "n6"/);
  assert.match(
    errors[1] ?? '',
    /^--duration splitt=…: the pipeline has no module with this name, did you mean split\?/,
  );
  assert.match(errors[2] ?? '', /^--script no-such-file: no such file/);
  assert.match(errors[3] ?? '', /unknown parameter `crf`/);
  assert.match(errors[4] ?? '', /The nodes are n1 to n3 \(or a to c\)/);
});

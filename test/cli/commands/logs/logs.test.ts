/**
 * Tests `skein logs` with one module, with several prefixed modules, with lost logs and with
 * retries.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import type { CliIo } from '../../../../src/cli/io.ts';
import { LogLines } from '../../../../src/cli/output/log-lines.ts';
import { SkeinError } from '../../../../src/errors.ts';
import type { LogEvent } from '../../../../src/runtime/api.ts';
import { FakeNode, fakeSpec } from '../../../support/fake-node.ts';
import { TerminalOutput } from '../../../../src/terminal/output.ts';
import { parseLines, TestBed } from '../../harness.ts';

function printed(
  fence: number,
  attempt: number,
  node: string,
  ...chunks: (string | Uint8Array)[]
): LogEvent[] {
  const events: LogEvent[] = [
    { type: 'execution', fence, attempt, node, nodeId: `${node}-id` as never, running: false },
  ];
  let offset = 0;
  for (const chunk of chunks) {
    const bytes = Buffer.from(chunk);
    events.push({ type: 'output', fence, attempt, offset, next: offset + bytes.length, bytes });
    offset += bytes.length;
  }
  return events;
}

async function bed(t: TestContext): Promise<{ bed: TestBed; api: FakeNode; runId: string }> {
  const made = new TestBed(t);
  const { api } = await made.serve();
  const { runId } = await api.submit(fakeSpec({ split: [], encode: ['split'] }, 'transcode'));
  return { bed: made, api, runId };
}

test("prints a single module's log byte for byte", async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set(
    'split',
    printed(8, 1, 'node1', '\u001b[31mred\u001b[0m\nhalf a ', 'line, ü, and the end'),
  );
  const expected = '\u001b[31mred\u001b[0m\nhalf a line, ü, and the end';
  assert.deepEqual(await cli.run(['logs', runId, 'split']), {
    code: 0,
    stdout: expected,
    stderr: '',
  });
  assert.deepEqual(await cli.run(['module', 'logs', runId, 'split']), {
    code: 0,
    stdout: expected,
    stderr: '',
  });
});

test('`skein logs` prints notices about attempts and lost output separately from the log text', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('split', [
    { type: 'lost', fence: 8, attempt: 1, node: 'node3', why: 'node' },
    ...printed(16, 1, 'node1', 'first\n'),
    ...printed(24, 2, 'node2', 'second\n'),
    { type: 'lost', fence: 24, attempt: 2, node: 'node2', why: 'dropped' },
  ]);
  const { stdout, stderr } = await cli.run(['logs', runId, 'split']);
  assert.equal(stdout, 'first\nsecond\n');
  assert.equal(
    stderr,
    '--- the log of an interrupted execution was lost with node node3\n--- attempt 1 on node1\n--- attempt 2 on node2\n--- an execution was stopped on node2: the rest of its log was discarded\n',
  );
  assert.equal((await cli.run(['logs', runId, 'split', '--attempt', '2'])).stdout, 'second\n');
});

test('announces an execution once, although a stream that resumes before its output repeats it', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('split', [
    ...printed(8, 1, 'node1'),
    ...printed(8, 1, 'node1', 'first\n'),
    ...printed(16, 1, 'node2'),
    ...printed(16, 1, 'node2', 'requeued\n'),
  ]);
  api.module(runId, 'split', 'succeeded', { tail: 'requeued\n' });
  api.finish(runId, 'succeeded');
  const { stdout, stderr } = await cli.run(['runs', 'watch', runId, '--logs']);
  assert.match(stdout, /first\n.*requeued\n/s);
  assert.equal(stderr, 'split  | --- attempt 1 on node2\n');
});

test('`skein logs` marks output that is replayed from the cache', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('split', printed(0, 2, 'node1', 'old\n'));
  api.printed.set('encode', printed(8, 1, 'node1', 'new\n'));
  api.module(runId, 'split', 'succeeded', { tail: 'old\n' });
  api.module(runId, 'encode', 'succeeded', { tail: 'new\n' });
  api.finish(runId, 'succeeded');
  for (const argv of [
    ['runs', 'watch', runId, '--logs'],
    ['logs', runId],
  ]) {
    const { stdout, stderr } = await cli.run(argv);
    assert.match(stdout, /^split {2}\| old$/m);
    assert.equal(stderr, 'split  | --- cached: this output is from an earlier run\n');
  }
});

test('--tail prints the last lines, even without a trailing newline', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('split', printed(8, 1, 'node1', 'a\nb\n', 'c\nd\nha', 'lf'));
  assert.equal((await cli.run(['logs', runId, 'split', '--tail', '2'])).stdout, 'd\nhalf');
  assert.equal((await cli.run(['logs', runId, 'split', '--tail', '0'])).stdout, '');
  assert.equal((await cli.run(['logs', runId, 'split', '--tail', '9'])).stdout, 'a\nb\nc\nd\nhalf');
  assert.equal((await cli.run(['logs', runId, 'split', '--tail', '5'])).stdout, 'a\nb\nc\nd\nhalf');
  assert.equal((await cli.run(['logs', runId, 'split', '--tail', '4'])).stdout, 'b\nc\nd\nhalf');
});

test('--tail requests only its lines, and counts a long line once', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  const long = 'x'.repeat(100_000);
  api.printed.set('split', printed(8, 1, 'node1', 'a\nb\n', long, long, '\n'));
  const log = t.mock.method(api, 'log').mock;
  assert.equal(
    (await cli.run(['logs', runId, 'split', '--tail', '2'])).stdout,
    `b\n${long}${long}\n`,
  );
  const { tail, wholeTail } = log.calls[0]!.arguments[2]!;
  assert.deepEqual([tail, wholeTail], [2, true]);
});

test('--tail reads the whole log from a node that would cut a long tail short', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('split', printed(8, 1, 'node1', 'a\nb\nc\n'));
  const log = api.log.bind(api);
  api.log = (run, module, options) => {
    if (options?.wholeTail)
      throw new SkeinError('REQUEST_INVALID', 'unknown key', { problems: [] });
    assert.equal(options?.tail, undefined);
    return log(run, module, options);
  };
  assert.deepEqual(await cli.run(['logs', runId, 'split', '--tail', '2']), {
    code: 0,
    stdout: 'b\nc\n',
    stderr: '',
  });
});

test('short logs are printed, followed and searched without requests, and keep their steps', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.play(runId);
  api.module(runId, 'split', 'succeeded', { tail: 'one\ntwo\n', tailIndex: '0 0\n4 0 ["test"]\n' });
  api.module(runId, 'encode', 'failed', { tail: 'three', tailIndex: '' });
  api.finish(runId, 'failed');
  const log = t.mock.method(api, 'log').mock;
  const all = {
    stdout: 'split  | one\nsplit  | two\nencode | three\n',
    stderr: 'split    --- step test\n',
  };
  assert.deepEqual(await cli.run(['logs', runId]), { code: 0, ...all });
  assert.deepEqual(await cli.run(['logs', runId, '-f']), { code: 1, ...all });
  assert.equal(
    (await cli.run(['logs', runId, '--grep', '^t'])).stdout,
    'split | two\nencode | three\n',
  );
  assert.equal(log.callCount(), 0);
});

test('a combined log prefixes whole lines with module names, and uses colour only on a terminal', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.play(runId);
  api.module(runId, 'split', 'succeeded', { tail: 'x' });
  api.module(runId, 'encode', 'succeeded', { tail: 'x' });
  api.printed.set('split', printed(8, 1, 'node1', 'one\ntw', 'o\n'));
  api.printed.set('encode', printed(9, 1, 'node1', 'no end'));
  const plain = 'split  | one\nsplit  | two\nencode | no end\n';
  assert.deepEqual(await cli.run(['logs', runId]), { code: 0, stdout: plain, stderr: '' });
  const coloured = (await cli.run(['logs', runId], { tty: true })).stdout;
  assert.ok(
    coloured.includes('\u001b[36msplit ') && coloured.includes('\u001b[32mencode'),
    coloured,
  );
  assert.equal(
    (await cli.run(['logs', runId], { tty: true, env: { NO_COLOR: '1' } })).stdout,
    plain,
  );
  const events = parseLines((await cli.run(['logs', runId, '-o', 'jsonl'])).stdout) as {
    module: string;
    type: string;
    text?: string;
  }[];
  assert.deepEqual(
    events.filter(({ type }) => type === 'output').map(({ module, text }) => [module, text]),
    [
      ['split', 'one\ntw'],
      ['split', 'o\n'],
      ['encode', 'no end'],
    ],
  );
});

test('`skein logs` reports when a module never ran or an attempt does not exist', async (t) => {
  const { bed: cli, runId } = await bed(t);
  assert.deepEqual(await cli.run(['logs', runId, 'encode']), {
    code: 0,
    stdout: '',
    stderr: '--- encode is waiting and has not run\n',
  });
  assert.equal(
    (await cli.run(['logs', runId, 'encode', '--attempt', '7'])).stderr,
    '--- encode has no attempt 7\n',
  );
});

test('`skein logs` prints and follows the logs of foreach items until the module ends', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('encode[0]', printed(8, 1, 'node1', 'small\n'));
  api.printed.set('encode[1]', printed(9, 1, 'node1', 'large\n'));
  api.expand(runId, 'encode', 2);
  const follow = cli.start(['logs', '-f', runId, 'enc']);
  api.module(runId, 'split', 'claimed', { node: 'node1', attempt: 1, fence: 7 });
  api.module(runId, 'encode[0]', 'claimed', { node: 'node1', attempt: 1, fence: 8 });
  await follow.saw(/encode\[0\] \| small\n/);
  api.module(runId, 'encode[0]', 'succeeded', { tail: 'x' });
  api.module(runId, 'encode[1]', 'claimed', { node: 'node1', attempt: 1, fence: 9 });
  api.module(runId, 'encode[1]', 'failed', { tail: 'x' });
  api.module(runId, 'encode', 'failed');
  const both = 'encode[0] | small\nencode[1] | large\n';
  assert.deepEqual(await follow.done, { code: 1, stdout: both, stderr: '' });
  assert.deepEqual(await cli.run(['logs', runId, 'encode']), { code: 0, stdout: both, stderr: '' });
});

test("following logs stops when the run ends, and the exit code reflects the run's outcome", async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('split', printed(8, 1, 'node1', 'hello\n'));
  const follow = cli.start(['logs', '-f', runId]);
  api.module(runId, 'split', 'claimed', { node: 'node1', attempt: 1, fence: 8 });
  await follow.saw(/split {2}\| hello\n/);
  api.module(runId, 'split', 'failed', { tail: 'hello\n' });
  api.finish(runId, 'failed', 'split failed');
  assert.equal((await follow.done).code, 1);
  assert.equal((await cli.run(['logs', '-f', runId, 'split'])).code, 1);
});

test('`run --logs` interleaves logs with state changes without repeating them in the summary', async (t) => {
  const { bed: cli, api } = await bed(t);
  writeFileSync(
    join(cli.home, 'p.yaml'),
    'name: talk\nmodules: { split: { run: a }, encode: { run: b, needs: [split] } }\n',
  );
  for (const argv of [
    ['run', 'p.yaml', '--logs'],
    ['runs', 'watch', '7f02', '--logs'],
    ['runs', 'rerun', '7f02', '--logs'],
  ]) {
    const follow = cli.start(argv, { tty: true, env: { NO_COLOR: '1' } });
    await follow.saw(/2 modules/);
    if (argv[1] !== 'watch') {
      const runId = argv[0] === 'run' ? '7f02' : '7f03';
      api.printed.set('split', printed(8, 1, 'node1', 'hello\nhalf'));
      api.printed.set('encode', []);
      api.module(runId, 'split', 'claimed', { node: 'node1', attempt: 1, fence: 8 });
      await follow.saw(/split {2}\| half\n/);
      api.module(runId, 'split', 'failed', {
        tail: 'hello\nhalf',
        error: { code: 'MODULE_EXIT', message: 'exit code 3' },
        note: 'exit code 3',
      });
      api.finish(runId, 'failed', 'split failed');
    }
    const { code, stdout, stderr } = await follow.done;
    assert.equal(code, 1, stderr);
    assert.match(
      stdout,
      /00:00:00 split started on node1\n[^]*split {2}\| hello\nsplit {2}\| half\n/,
    );
    assert.match(
      stdout,
      /\nFAILED split on node1: MODULE_EXIT exit code 3\n {3}Full log: .*\n {3}Reproduce it here: .*\n\nPipeline Summary\n/,
    );
    assert.equal(stdout.split('hello').length, 2);
  }
});

test('`run --logs` emits run and log events, and rejects output formats that cannot include logs', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.printed.set('split', printed(8, 1, 'node1', 'hello\n'));
  api.module(runId, 'split', 'succeeded', { tail: 'hello\n' });
  api.finish(runId, 'succeeded');
  const events = parseLines(
    (await cli.run(['runs', 'watch', runId, '--logs', '-o', 'jsonl'])).stdout,
  ) as { type: string; module?: string; text?: string }[];
  assert.deepEqual(events.map(({ type }) => type).toSorted(), [
    'end',
    'execution',
    'module',
    'output',
    'run',
    'run',
  ]);
  assert.deepEqual(events.find(({ type }) => type === 'output')?.text, 'hello\n');
  for (const [argv, says] of [
    [['-d'], /--logs cannot be used with --detach/],
    [['-o', 'json'], /--logs cannot be used with -o json.*use table, wide or jsonl/],
  ] as const) {
    const refused = await cli.run(['run', 'none.yaml', '--logs', ...argv]);
    assert.equal(refused.code, 2);
    assert.match(refused.stderr, says);
  }
});

test('`skein logs` shows the output of modules that started before the run was cancelled', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.module(runId, 'split', 'cancelled', { attempt: 1, earlierExecutions: 1 });
  api.module(runId, 'encode', 'cancelled');
  api.finish(runId, 'cancelled');
  for (const name of ['split', 'encode'])
    api.printed.set(name, printed(8, 1, 'node1', `${name} was here\n`));
  assert.equal((await cli.run(['logs', runId])).stdout, 'split  | split was here\n');
});

test('an unreadable log does not fail `runs watch` or hide other logs', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  for (const name of ['split', 'encode']) api.module(runId, name, 'succeeded', { tail: 'x' });
  api.finish(runId, 'succeeded');
  api.printed.set('encode', printed(9, 1, 'node1', 'fine\n'));
  const log = api.log.bind(api);
  api.log = async function* (run, module, options) {
    if (module === 'split') throw new SkeinError('BLOB_NOT_FOUND', 'no node has it');
    yield* log(run, module, options);
  };
  const all = await cli.run(['logs', runId]);
  assert.deepEqual([all.code, all.stdout], [2, 'encode | fine\n']);
  assert.match(all.stderr, /^error BLOB_NOT_FOUND: the log of split: no node has it\n/);
  const run = await cli.run(['runs', 'watch', runId, '--logs']);
  assert.equal(run.code, 0);
  assert.match(run.stdout, /encode \| fine\n[^]*Status: Succeeded/);
  assert.match(run.stderr, /BLOB_NOT_FOUND: the log of split: no node has it/);
});

test('Ctrl-C stops following logs, and requesting the logs of an unknown module fails', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  const follow = cli.start(['logs', '-f', runId]);
  api.printed.set('split', printed(8, 1, 'node1', 'hello\n'));
  api.module(runId, 'split', 'claimed', { node: 'node1', attempt: 1, fence: 8 });
  await follow.saw(/hello/);
  follow.signal();
  assert.equal((await follow.done).code, 130);
  const wrong = await cli.run(['logs', runId, 'joint']);
  assert.equal(wrong.code, 2);
  assert.match(wrong.stderr, /MODULE_NOT_FOUND/);
});

test('run views show module progress with a time estimate [full]', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  api.module(runId, 'split', 'claimed', { node: 'node1', attempt: 1, fence: 8 });
  api.progressNow = {
    etaMs: 250_000,
    modules: [
      {
        module: 'split',
        fraction: 0.42,
        message: 'packing',
        etaMs: 90_000,
        filesAt: 0,
        beganAt: 0,
      },
    ],
  };
  assert.match(
    (await cli.run(['module', 'list', runId])).stdout,
    /PROGRESS +NOTE\nsplit .* 42% packing \(1m30s left\)/,
  );
  assert.match((await cli.run(['runs', 'view', runId])).stdout, /42% packing/);
  assert.match(
    (await cli.run(['module', 'explain', runId, 'split'])).stdout,
    /^split \(claimed\): about to be claimed\n {2}progress: 42% packing \(1m30s left\)\n/,
  );
  const said = {
    fraction: 0.42,
    message: 'packing',
    etaMs: 90_000,
    filesAt: null,
    beganAt: null,
  };
  const read = async (...argv: string[]): Promise<unknown> =>
    JSON.parse((await cli.run([...argv, '-o', 'json'])).stdout) as unknown;
  assert.deepEqual(
    ((await read('module', 'explain', runId, 'split')) as { progress: unknown }).progress,
    said,
  );
  assert.equal(
    ((await read('module', 'explain', runId, 'encode')) as { progress: unknown }).progress,
    null,
  );
  assert.deepEqual(
    ((await read('module', 'list', runId)) as { modules: { progress: unknown }[] }).modules.map(
      ({ progress }) => progress,
    ),
    [said, null],
  );
  const whole = (await read('runs', 'view', runId)) as {
    etaMs: number;
    moduleList: { progress: unknown }[];
  };
  assert.deepEqual(
    [whole.etaMs, whole.moduleList.map(({ progress }) => progress)],
    [250_000, [said, null]],
  );
  const watch = cli.start(['runs', 'watch', runId], { tty: true });
  await watch.saw(/0\/2 .*21%.* ETA 4m10s[^]*split .*42% packing/);
  api.module(runId, 'split', 'succeeded', {});
  api.module(runId, 'encode', 'succeeded', {});
  api.finish(runId, 'succeeded');
  assert.equal((await watch.done).code, 0);
  api.progressNow = { etaMs: null, modules: [] };
  assert.doesNotMatch((await cli.run(['module', 'list', runId])).stdout, /PROGRESS/);
});

test('log lines that are redrawn in place update in real time, and their final text is printed once', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const written: string[] = [];
  const stdout = new Writable({
    write: (chunk: Buffer, _encoding, done) => (written.push(chunk.toString()), done()),
  });
  const output = new TerminalOutput(stdout);
  const io = { stdout: output, stderr: output, env: {} } as unknown as CliIo;
  const lines = new LogLines({ io, name: 'get', width: 3, colour: 'cyan', tail: undefined });
  let offset = 0;
  const print = (text: string): string[] => {
    lines.take({ type: 'output', fence: 1, attempt: 1, offset, next: (offset += 1), text });
    return written.splice(0);
  };
  const after = (ms: number): string[] => {
    t.mock.timers.tick(ms);
    return written.splice(0);
  };
  assert.deepEqual(print('begins\r\n\rloaded  0%\rloaded 20%'), ['get | begins\r\n']);
  assert.deepEqual(after(1000), ['get | loaded 20%\n']);
  assert.deepEqual(print('\rloaded 40%'), []);
  assert.deepEqual(after(1000), [], 'each time later');
  assert.deepEqual(after(1000), ['get | loaded 40%\n']);
  assert.deepEqual(print('\n'), [], 'it was shown');
  assert.deepEqual(print('0%\r50%\r100%\n\n'), ['get | 100%\nget | \n']);
  assert.deepEqual(print('unpacking … '), []);
  assert.deepEqual(after(1000), ['get | unpacking … \n']);
  assert.deepEqual(print('done\n'), ['get | done\n']);
});

test('a combined log prints step boundaries without the | separator', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  const step = {
    type: 'step',
    fence: 8,
    attempt: 1,
    name: 'make',
    number: 0,
    offset: 0,
    at: 0,
  } as const;
  api.printed.set('split', printed(8, 1, 'node1', 'one\n').toSpliced(1, 0, step));
  api.module(runId, 'split', 'succeeded', { tail: 'one\n' });
  api.finish(runId, 'succeeded');
  assert.match((await cli.run(['logs', runId])).stderr, /^split +--- step make$/m);
});

test('--timestamps prefixes each line with its time, and reports missing timestamps', async (t) => {
  const { bed: cli, api, runId } = await bed(t);
  const [begin, output] = printed(8, 1, 'node1', 'one\n--- step forged\n');
  const step = { type: 'step', fence: 8, attempt: 1, name: 'make' } as const;
  const times = [
    { offset: 0, at: 1000 },
    { offset: 4, at: 2500 },
  ];
  api.printed.set('split', [
    begin!,
    { ...step, number: 0, offset: 0, at: 0 },
    // A stream that resumes repeats the boundaries at its position.
    { ...step, number: 0, offset: 0, at: 0 },
    { ...(output as Extract<LogEvent, { type: 'output' }>), times },
    { ...step, number: 1, offset: 20, at: 3000, result: 'failure', exitCode: 2, durationMs: 3000 },
  ]);
  assert.deepEqual(await cli.run(['logs', runId, 'split']), {
    code: 0,
    stdout: 'one\n--- step forged\n',
    stderr: '--- step make\n--- step make failed with exit code 2 after 3.0s\n',
  });
  assert.equal(
    (await cli.run(['logs', runId, 'split', '--timestamps'])).stdout,
    '1970-01-01T00:00:01.000Z one\n1970-01-01T00:00:02.500Z --- step forged\n',
  );
  const timed = printed(8, 1, 'node1', 'half', 'next\n').map((event) =>
    event.type === 'output' ? { ...event, times: [{ offset: event.offset, at: 0 }] } : event,
  );
  api.printed.set('split', timed.toSpliced(2, 0, { ...step, number: 0, offset: 4, at: 0 }));
  assert.equal((await cli.run(['logs', runId, 'split'])).stdout, 'halfnext\n');
  assert.match((await cli.run(['logs', runId, 'split', '-t'])).stdout, /^\S+Z half\n\S+Z next\n$/);
  api.printed.set('encode', printed(9, 1, 'node1', 'old\n', 'log\n'));
  const old = await cli.run(['logs', runId, 'encode', '--timestamps']);
  assert.equal(old.stdout, 'old\nlog\n');
  assert.match(old.stderr, /^--- the log of attempt 1 has no timestamps: .*\n$/);
});

/** `run:` modules on real processes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { SkeinError } from '../../../../src/errors.ts';
import { succeededNeed } from '../../../../src/core/cell/state/dependency-results.ts';
import { asScriptFile } from '../../../../src/pipeline/fields/module/action/shebang.ts';
import { bench, command, onlyPipesIn, temporaryFolder, until } from '../../harness.ts';
import { HELD_TIMEOUT_MS, heldTimeouts } from '../../held-timeouts.ts';

test('a command receives its environment, and returns its values, log tail and exit code', async (t) => {
  const { run } = bench(t);
  const script = `
    echo "out $GREETING" ; echo err >&2 ; echo again
    test "$CI" = true ; test "$SKEIN_RUN_ID" = r1-c0ffee ; test "$SKEIN_MODULE" = build ; test "$SKEIN_ATTEMPT" = 2
    test "$SKEIN_FENCE" = 424242 ; test "$SKEIN_NODE" = node-a ; test "$SKEIN_IDEMPOTENCY_KEY" = key-1
    test "$PWD" = "$SKEIN_WORK_DIR" ; test -d "$SKEIN_INPUT_DIR" ; test -d "$SKEIN_OUTPUT_DIR" ; test -f "$SKEIN_SUMMARY"
    echo "params=$(cat "$SKEIN_PARAMS_FILE")" >> "$SKEIN_OUTPUT"
    echo seven=7 >> "$SKEIN_OUTPUT"
    { echo 'notes<<EOF' ; echo one ; echo two ; echo EOF ; } >> "$SKEIN_OUTPUT"
    echo to-stderr > /dev/stderr`;
  const outcome = await run(
    command(script, {
      attempt: 2,
      fence: 424242,
      env: { GREETING: 'hi' },
      params: { a: [1] },
      spec: { env: { SKEIN_NODE: 'fake' } },
    }),
  );
  assert.equal(outcome.error, null);
  assert.equal(outcome.tail, 'out hi\nerr\nagain\nto-stderr\n');
  assert.deepEqual(outcome.values, { params: '{"a":[1]}', seven: '7', notes: 'one\ntwo' });
  assert.equal(outcome.exitCode, 0);
  assert.ok(
    outcome.ok && outcome.durationMs >= 1 && Math.abs(outcome.startedAt - Date.now()) < 60_000,
  );
});

/** With `-e`, bash 3.2 exits with 1 instead of 126 or 127 if a path cannot be executed. */
const scriptNotExecuted: readonly (readonly [string, RegExp])[] = [
  [
    'set +e; echo echo > x.sh; ./x.sh',
    /^exit code 126: \.\/x\.sh is not executable: run `chmod \+x` on it or, on Windows, begin it with a line such as `#!\/bin\/sh`$/,
  ],
  [
    "printf '#!/bin/sh\\r\\n' > 'a b.sh'; chmod +x *; './a b.sh'",
    /^exit code (?:1|12[67]): \.\/a b\.sh has Windows line endings \(CRLF\): save it with Unix line endings/,
  ],
  [
    "printf '#!/usr/bin/env sh\\r\\n' > x.sh; chmod +x x.sh; ./x.sh",
    /^exit code 127: a script has Windows line endings/,
  ],
  [
    "printf '\\357\\273\\277#!/usr/bin/env python3\\nprint(1)\\n' > x.py; chmod +x x.py; ./x.py",
    /^exit code \d+: a script has a byte order mark \(U\+FEFF\) before its `#!`: save it as UTF-8 without BOM$/,
  ],
  [
    "printf '#!/opt/none/python9 -u\\n' > x.py; chmod +x x.py; ./x.py",
    /^exit code (?:1|12[67]): \.\/x\.py needs the interpreter \/opt\/none\/python9, which is not installed on this node$/,
  ],
  [
    asScriptFile('#!/opt/none/python9\nimport sys'),
    /^exit code (?:1|12[67]): the command needs the interpreter \/opt\/none\/python9, which/,
  ],
  ['set +e; ./gone.sh', /^exit code 127: command not found$/],
];

for (const [script, says] of scriptNotExecuted)
  test(`reports an error for a script that cannot be executed: ${JSON.stringify(script)}`, async (t) => {
    const { run } = bench(t);
    const { error, tail } = await run(command(script));
    assert.match(error?.message ?? '', says, tail);
  });

test('modules do not inherit the environment variables that configure the node', async (t) => {
  process.env['SKEIN_KEY'] = 'secret';
  t.after(() => delete process.env['SKEIN_KEY']);
  const { run } = bench(t);
  const outcome = await run(command('echo "[${SKEIN_KEY-none}] [${NODE_TEST_CONTEXT-none}]"'));
  assert.equal(outcome.tail, '[none] [none]\n');
});

test('expressions in `env` are evaluated, and an evaluation error fails the module', async (t) => {
  const { run } = bench(t, {
    evaluate: (env, context) => {
      if (env['X'] === '${{ bad }}') throw new SkeinError('PARAM_INVALID', 'no such thing');
      return { ...env, X: JSON.stringify(context) };
    },
  });
  const good = await run(
    command('echo "$X"', {
      env: { X: '${{ params.p }}' },
      params: { p: 1 },
      needs: { m: { k: 'v' } },
    }),
  );
  assert.deepEqual(JSON.parse(good.tail), {
    params: { p: 1 },
    needs: { m: { ...succeededNeed, outputs: { k: 'v' } } },
    completeNeeds: ['m'],
    run: { id: 'r1-c0ffee', name: 'demo' },
    module: { name: 'build' },
    node: { name: 'node-a', os: process.platform, arch: process.arch },
  });
  const bad = await run(command('true', { env: { X: '${{ bad }}' } }));
  assert.deepEqual(bad.error, { code: 'PARAM_INVALID', message: 'no such thing' });
});

test("a failed command's error message describes how it failed", async (t) => {
  const { run } = bench(t);
  const failures: [string, string, RegExp, number | null][] = [
    ['exit 3', 'MODULE_EXIT', /^exit code 3$/, 3],
    ['false\necho not reached', 'MODULE_EXIT', /^exit code 1$/, 1],
    ['no-such-command-here', 'MODULE_EXIT', /127: command not found/, 127],
    ['kill -SEGV $$', 'MODULE_SIGNAL', /^ended by SIGSEGV$/, null],
    ["sh -c 'kill -KILL $$'\ntrue", 'MODULE_EXIT', /137: a command was ended by SIGKILL/, 137],
    ['echo nonsense >> $SKEIN_OUTPUT', 'MODULE_OUTPUT', /line 1: "nonsense"/, 0],
    [
      'printf "big=%01100000d\\n" 1 >> $SKEIN_OUTPUT',
      'MODULE_OUTPUT',
      /value "big" takes 1100002 bytes/,
      0,
    ],
    ['rm $SKEIN_OUTPUT; ln -s /dev/zero $SKEIN_OUTPUT', 'MODULE_OUTPUT', /cannot be read/, 0],
    ['head -c 9000000 /dev/zero > $SKEIN_OUTPUT', 'MODULE_OUTPUT', /holds 9000000 bytes/, 0],
    ['echo "x<<E" >> $SKEIN_OUTPUT', 'MODULE_OUTPUT', /not closed by a line "E"/, 0],
  ];
  for (const [script, code, message, exitCode] of failures) {
    const outcome = await run(command(script));
    assert.equal(outcome.error?.code, code, script);
    assert.match(outcome.error?.message ?? '', message);
    assert.deepEqual([outcome.ok, outcome.exitCode, outcome.values], [false, exitCode, {}]);
    assert.ok(!outcome.tail.includes('not reached'));
  }
});

test('passes oversized environment values as shell variables and files', async (t) => {
  const { run } = bench(t);
  const one = `${'ä"$(exit 3)\n'.repeat(20_000)}end\n\n`;
  const many = Object.fromEntries(
    Array.from({ length: 40 }, (_, index) => [`V${index}`, 'x'.repeat(120_000)]),
  );
  const outcome = await run(
    command(
      `printf %s "$ONE" | cmp - "$ONE_FILE" && wc -c < "$ONE_FILE" | xargs
      echo "\${#V0} \${#V39} $LINENO"`.replaceAll('\\$', '$'),
      { env: { ONE: one, ...many } },
    ),
  );
  assert.equal(outcome.error, null, outcome.tail);
  // Shells differ in how they number lines, so compare with a command that has no long values.
  const { tail: line } = await run(command(':\necho "$LINENO"'));
  assert.equal(outcome.tail, `${Buffer.byteLength(one)}\n120000 120000 ${line}`);
});

test('reports a start error for an invalid environment or a duplicate execution', async (t) => {
  const { run, executor, workDir } = bench(t);
  // This name is not a valid shell variable, so the value cannot be passed through a file.
  const tooBig = await run(command('true', { env: { 'A-B': 'x'.repeat(200_000) } }));
  assert.equal(tooBig.error?.code, 'MODULE_SPAWN');
  assert.match(tooBig.error?.message ?? '', /E2BIG/);
  const zero = await run(command('true', { env: { X: 'a\u0000b' } }));
  assert.equal(zero.error?.code, 'MODULE_SPAWN');
  const long = await run(command(`: ${'y'.repeat(200_000)}\necho long`));
  assert.equal(long.tail, 'long\n');
  const twice = command('sleep 0.2');
  const [first, second] = await Promise.all([run(twice), run(twice)]);
  assert.deepEqual([first.ok, second.error?.code], [true, 'MODULE_SPAWN']);
  assert.deepEqual(executor.running(), []);
  const [folder] = readdirSync(workDir);
  assert.ok(
    await until(() => onlyPipesIn(join(workDir, folder ?? ''))),
    'work folders are removed',
  );
});

test(
  "commands inherit the node's original soft limit on open files",
  { skip: process.platform === 'linux' ? false : 'needs /proc' },
  (t) => {
    const program = `
    import { createExecutor } from ${JSON.stringify(new URL('../../../../src/executor/node/executor.ts', import.meta.url).href)};
    import { command, realClock } from ${JSON.stringify(new URL('../../harness.ts', import.meta.url).href)};
    const executor = createExecutor({ workDir: process.argv[1], nodeName: 'a', nodeId: 'a', clock: realClock, observer: { notify() {} } });
    executor.start(command('ulimit -Sn; ulimit -Hn'), ({ tail }) => { console.log(tail); executor.stop(() => process.exit()); });`;
    const started = spawnSync(
      'sh',
      [
        '-c',
        'ulimit -Sn 333; ulimit -Hn; "$0" --input-type=module -e "$1" "$2"; true',
        process.execPath,
        program,
        temporaryFolder(t),
      ],
      { stdio: ['ignore', 'pipe', 'inherit'], encoding: 'utf8' },
    );
    const [hard, ...told] = started.stdout.trim().split('\n');
    assert.deepEqual(told, ['333', hard]);
  },
);

test('keeps only the end of a very large command output [full]', async (t) => {
  const { run, executor } = bench(t);
  await run(command('true'));
  const outcome = await run(
    command('head -c 200000000 /dev/zero | tr "\\0" "z"; echo; echo the end'),
  );
  assert.ok(outcome.ok);
  assert.match(outcome.tail, /^\[\d+ bytes cut\]\n/);
  assert.ok(outcome.tail.endsWith('\nthe end\n') && Buffer.byteLength(outcome.tail) <= 2048);
  if (process.platform === 'linux') {
    const memory = await run(command(`grep VmRSS /proc/${executor.supervisorPid}/status`));
    assert.ok(Number(/\d+/.exec(memory.tail)?.[0]) < 250_000, memory.tail);
  }
});

test('a command can write binary data to its log', async (t) => {
  const { run } = bench(t);
  const outcome = await run(command('head -c 100000 /dev/urandom; printf "\\000\\033[2J\\377"'));
  assert.ok(outcome.ok && outcome.tail.isWellFormed() && Buffer.byteLength(outcome.tail) <= 2048);
});

test('a timeout stops the command, and gives its process group the grace period [full]', async (t) => {
  const { supervisorProgram, gate } = heldTimeouts(t);
  const { run } = bench(t, { supervisorProgram, graceMs: 600_000 });
  const tidying = 'trap "echo tidied; exit 0" TERM; sleep 1000 & : > "$GATE"; wait';
  const outcome = await run(
    command(`sh -c '${tidying}'; echo not reached`, {
      env: { GATE: gate },
      spec: { timeoutMs: HELD_TIMEOUT_MS },
    }),
  );
  assert.deepEqual(outcome.error, {
    code: 'MODULE_TIMEOUT',
    message: 'ran longer than its timeout of 0.6 s',
  });
  assert.equal(outcome.tail, 'tidied\n');
  assert.ok(outcome.durationMs >= HELD_TIMEOUT_MS - 10, `${outcome.durationMs} ms`);
});

test('a module can set its own grace period [full]', async (t) => {
  const { supervisorProgram, release } = heldTimeouts(t);
  const { run } = bench(t, { supervisorProgram, graceMs: 100 });
  const [gate, ready] = [join(temporaryFolder(t), 'gate'), temporaryFolder(t)];
  // The pause in the trap outlasts the executor's grace period.
  const tidying = `trap "until [ -e '${gate}' ]; do sleep 0.05; done; sleep 0.4; echo tidied; exit 0" TERM
    sleep 1000 & : > '${ready}'/$SKEIN_FENCE; wait`;
  const spec = { timeoutMs: HELD_TIMEOUT_MS };
  const ended = Promise.all([
    run(command(tidying, { spec })).finally(() => writeFileSync(gate, '')),
    run(command(tidying, { spec: { ...spec, graceMs: 600_000 } })),
  ]);
  assert.ok(await until(() => readdirSync(ready).length === 2));
  release();
  const [usual, own] = await ended;
  assert.deepEqual([usual.error?.code, own.error?.code], ['MODULE_TIMEOUT', 'MODULE_TIMEOUT']);
  assert.deepEqual([usual.tail, own.tail], ['', 'tidied\n']);
});

test('runs 200 commands concurrently [full]', async (t) => {
  const { run } = bench(t);
  const outcomes = await Promise.all(
    Array.from({ length: 200 }, (_, index) =>
      run(command(`sleep 0.2; echo n=${index} >> $SKEIN_OUTPUT`)),
    ),
  );
  assert.deepEqual(
    outcomes.map((outcome) => outcome.values['n']),
    Array.from({ length: 200 }, (_, index) => String(index)),
  );
});

test('stopping the executor terminates running commands and is idempotent', async (t) => {
  const { run, executor, workDir } = bench(t);
  const running = run(command('sleep 60'));
  await run(command('true'));
  await new Promise<void>((resolve) => executor.stop(resolve));
  assert.equal((await running).error?.code, 'NODE_STOPPING');
  await new Promise<void>((resolve) => executor.stop(resolve));
  assert.equal((await run(command('true'))).error?.code, 'NODE_STOPPING');
  assert.deepEqual(existsSync(workDir) ? readdirSync(workDir) : [], []);
});

test('names CRLF as the cause when a shell reports an error in such a script', async (t) => {
  const { run } = bench(t);
  const cases: readonly (readonly [content: string, call: string, RegExp])[] = [
    ['if true; then\\r\\n:\\r\\nfi\\r\\n', 'sh x.sh', /: x\.sh has Windows line endings/],
    ['\\r\\n', '. ./x.sh', /x\.sh has Windows line endings/],
    [
      '#!/bin/sh\\r\\nif true; then\\r\\n:\\r\\nfi\\r\\n',
      'mv x.sh go; sh "$PWD/go"',
      /\/go has Windows line endings/,
    ],
    ['#!/bin/sh -e\\r\\n', 'chmod +x x.sh; ./x.sh', /: a script has Windows line endings/],
    ['if true; then\\n', 'sh x.sh', /^exit code \d$/],
    ['a,b\\r\\n', 'mv x.sh x.csv; echo "x.csv: line 1: bad"; exit 1', /^exit code 1$/],
  ];
  for (const [content, call, says] of cases) {
    const { error, tail } = await run(command(`printf '${content}' > x.sh; ${call}`));
    assert.match(error?.message ?? '', says, `${call}: ${tail}`);
  }
});

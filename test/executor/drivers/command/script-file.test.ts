/** Goal: a shell script with a `#!` line behaves as it does from a file in the working directory. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { compileRun } from '../../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../../src/pipeline/expressions/expressions.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { bench, execution, temporaryFolder } from '../../harness.ts';

const needs = (shell: string) => ({
  skip: spawnSync(shell, ['-c', ':']).status !== 0 && `${shell} is not installed`,
});

/** Returns a function that runs a module, and returns what it has written to `$OUT`. */
function runner(t: TestContext) {
  const { run } = bench(t, { evaluate: evaluateEnv });
  return async (module: object, env: Record<string, string> = {}): Promise<string> => {
    const text = JSON.stringify({ modules: { a: module } });
    const [spec] = (await compileRun(await loadPipeline({ text, file: 'p.json' }))).modules;
    const OUT = join(temporaryFolder(t), 'out');
    const started = execution(spec!.action, { spec: spec!, env: { OUT, ...env } });
    const { error, tail } = await run(started);
    assert.equal(error, null, tail);
    return existsSync(OUT) ? readFileSync(OUT, 'utf8') : '';
  };
}

function fromFile(t: TestContext, script: string): string {
  const cwd = join(temporaryFolder(t), 'work');
  const OUT = join(cwd, '../out');
  mkdirSync(cwd);
  const name = './.script';
  writeFileSync(join(cwd, name), script, { mode: 0o700 });
  const { status, stderr } = spawnSync(name, { cwd, env: { ...process.env, OUT } });
  assert.equal(status, 0, String(stderr));
  return readFileSync(OUT, 'utf8');
}

const MAIN = 'main() { echo "main $# $LINENO" >> "$OUT"; }';
const GUARDED = `${MAIN}\nif [[ "\${BASH_SOURCE[0]}" == "$0" ]]; then main "$@"; fi`;

const SCRIPTS = [
  GUARDED,
  `${MAIN}\n[[ "$BASH_SOURCE" -ef "$0" ]] && main`,
  `${MAIN}\n(return 0 2> /dev/null) || main`,
  'f() { echo "${FUNCNAME[*]} ${#BASH_SOURCE[@]} ${BASH_LINENO[0]}"; }\nf > "$OUT"',
  '## Usage: none\nsed -n "1p;s/^## //p" "$0" > "$OUT"',
  'if [ $# = 0 ]; then "$0" again; else echo "$1" > "$OUT"; fi',
  'echo "echo library" > lib.sh\nsource "$(dirname "${BASH_SOURCE[0]}")/lib.sh" > "$OUT"',
  'self=${BASH_SOURCE[0]}\ntouch here\ncd "${self%/*}"\necho * $# > "$OUT"',
  'touch here\nS=$(readlink -f "$0")\ncd "$(dirname "$S")"\nls > "$OUT"',
  'touch here\nS=$(realpath "$0")\ncd "${S%/*}"\nls > "$OUT"',
  'touch here\ncd "${0%"${0##*/}"}"\nls > "$OUT"',
  `touch here\ncd "$(dirname "$(readlink -f "$0")")"\nls > "$OUT"\n${GUARDED}`,
];

test('a script gives the same result as from a file', needs('bash'), async (t) => {
  const run = runner(t);
  for (const line of ['#!/usr/bin/env bash', '#!/bin/bash -eu'])
    for (const script of SCRIPTS.map((text) => `${line}\n${text}\n`))
      assert.equal(await run({ run: script }), fromFile(t, script), script);
});

test('steps, services and readiness checks run their `main`', needs('bash'), async (t) => {
  const run = runner(t);
  for (const line of ['#!/bin/bash', '#!/bin/bash -u', '#!/usr/bin/env -S A=b bash -u']) {
    const script = `${line}\n${GUARDED}\n`;
    const expected = fromFile(t, script);
    const service = { run: `${script}exec sleep 600`, ready: 'test -s "$OUT"' };
    for (const module of [
      { steps: [{ run: script }] },
      { run: script, shell: 'bash' },
      { services: { one: service }, run: 'true' },
      { services: { one: service }, run: 'kill %1' },
      { services: { one: { run: 'sleep 600', ready: script } }, run: 'true' },
    ])
      assert.equal(await run(module), expected, JSON.stringify(module));
  }
});

test('a script can stop a service as its job', needs('bash'), async (t) => {
  const script = `#!/bin/bash -u\n${GUARDED}\n`;
  const module = { services: { one: { run: 'sleep 600' } }, run: `${script}kill %1` };
  assert.equal(await runner(t)(module), fromFile(t, script));
});

test('a readiness check ignores an early failure, unless its line has `-e`', async (t) => {
  const run = runner(t);
  for (const [line, expected] of [
    ['#!/bin/sh -u', 'check\nfailed\n'],
    ['#!/bin/sh -eu', 'check\n'],
  ] as const) {
    const first = 'if [ -s "$OUT" ]; then exit; fi; echo check > "$OUT"';
    const ready = `${line}\n${first}; false; echo failed >> "$OUT"`;
    const services = { one: { run: 'sleep 600', ready } };
    assert.equal(await run({ services, run: 'true' }), expected);
  }
});

test('a service in another shell can read its own file', needs('dash'), async (t) => {
  const run = `#!/usr/bin/env dash\necho "it's $(head -n 1 "$0")" > "$OUT"\nexec sleep 600`;
  const services = { one: { run, ready: 'test -s "$OUT"' } };
  assert.equal(await runner(t)({ services, run: 'true' }), "it's #!/usr/bin/env dash\n");
});

test('a script keeps its `working-directory` and its long values', needs('bash'), async (t) => {
  const run = runner(t);
  for (const enter of [':', 'cd "$(dirname "$0")"']) {
    const script = `#!/bin/bash -u\n${enter}; echo "\${PWD##*/} \${#LONG} $(ls -A)." > "$OUT"`;
    const steps = [{ run: 'mkdir "a b"' }, { run: script, 'working-directory': 'a b' }];
    assert.equal(await run({ steps }, { LONG: 'x'.repeat(200_000) }), 'a b 200000 .\n');
  }
});

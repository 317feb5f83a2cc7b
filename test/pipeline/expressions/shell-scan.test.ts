/** Goal: an expression in a command is accepted exactly where bash would expand its variable. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import test from 'node:test';
import { HOLE, placesIn } from '../../../src/pipeline/shell/scanner.ts';
import { unexpandedExpressions } from '../../../src/pipeline/expressions/shell-scan.ts';
import { withExpandableExpressions } from '../../../src/import/shell-text.ts';
import { refuseUnexpanded } from '../../../src/executor/node/unexpanded.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { lacks } from '../../support/portable.ts';
import { load, problemsOf } from '../helpers.ts';

/** Some of the commands start another bash by its name. */
const skip = existsSync('/bin/bash') ? lacks('bash') : 'bash is not installed';

/** Each command has `@` in place of an expression, and prints it. '' means that it is expanded. */
const commands: readonly (readonly [command: string, cause: string])[] = [
  ['echo @', ''],
  ['echo "it\'s @"', ''],
  ["echo \\'@\\'", ''],
  ["# it's\necho @", ''],
  ["echo a#'@'", 'single-quotes'],
  ["echo $# ${#x} '@'", 'single-quotes'],
  ["echo $(true) '@'", 'single-quotes'],
  ['echo "$(echo \'@\')"', 'single-quotes'],
  ['echo "$(echo ")") \'@\'"', ''],
  ['echo "`echo \'@\'`"', 'single-quotes'],
  ['echo "$(case a in a) echo \'@\';; esac)"', 'single-quotes'],
  ['echo "$(case a in (a) :;; esac) \'@\'"', ''],
  ['echo "$( (true) ) \'@\'"', ''],
  ["echo ${x:-'@'}", 'single-quotes'],
  ['echo "${x:-"it\'s"}" @', ''],
  ["echo $'@'", 'dollar-quotes'],
  ["echo $'\\'' @", ''],
  ['echo "$\'@\'"', ''],
  ['echo "\\@"', 'backslash'],
  ['echo "\\\\@"', ''],
  ['echo "5 $@"', 'dollar'],
  ['echo "\\$@"', ''],
  ["cat <<END\nit's @\nEND", ''],
  ["cat <<END\n$(echo '@')\nEND", 'single-quotes'],
  ['cat <<END\n\\@\nEND', 'backslash'],
  ["cat <<'END'\n$HOME `a` \\\n@\nEND", 'document'],
  ['cat << "END"\n@\nEND', 'document'],
  ['cat <<\\END\n@\nEND', 'document'],
  ['cat <<E"N"D\n@\nEND', 'document'],
  ["cat <<$'END'\n@\nEND", 'document'],
  ["cat <<-'END'\n\t@\n\tEND", 'document'],
  ["cat <<-'END'\n\tit's\n\tEND\necho @", ''],
  ["cat <<'END'\n END\n@\nEND", 'document'],
  ["cat <<'END'; echo @\nit's\nEND", ''],
  ["cat <<A; cat <<'B'\nit's\nA\n@\nB", 'document'],
  ["cat <<'A'; cat <<B\na\nA\n@\nB", ''],
  ['echo "$(cat <<\'END\'\n) @\nEND\n)"', 'document'],
  ["cat <<< 'a'\necho @", ''],
  ["echo $((1 << 2)); ((1 << 2))\necho '@'", 'single-quotes'],
  ['bash <<\'END\'\necho "@"\nEND', ''],
  ["cat <<'END' | sh\necho @\nEND", ''],
  ["bash <<'END'\necho '@'\nEND", 'single-quotes'],
  ['if A=1 bash -ec \'echo "@"\'; then :; fi', ''],
  ["echo a | xargs sh -c 'echo @'", ''],
  ["sh -c 'echo \"$0\"' '@'", 'single-quotes'],
  ["trap 'echo @' EXIT", ''],
  ["eval 'echo @'", ''],
  ["sh -c cat <<'END'\n@\nEND", 'document'],
  ["bash <(echo cat) <<'END'\n@\nEND", 'document'],
  ["cat <<'END' | bash -e /dev/fd/3 3<<< cat\n@\nEND", 'document'],
  ["bash -eo pipefail 2> /dev/null 2>&1 <<'END'\necho @\nEND", ''],
  ["bash -s -- a b <<'END'\necho @\nEND", ''],
  ["bash /dev/stdin a <<'END'\necho @\nEND", ''],
  ["timeout 9 bash - <<'END'\necho @\nEND", ''],
  ["env A=1 sh -c 'echo @'", ''],
];

const withExpression = (command: string): string => command.replace('@', "${{ env['V'] }}");

/** Returns what bash prints for each command. */
function printed(scripts: readonly string[], value: string): string[] {
  const loop = 'for script; do (set --; eval "$script"); printf "\\0"; done';
  const args = scripts.map((script) => script.replace("${{ env['V'] }}", '${V}'));
  const env = { PATH: process.env['PATH'], V: value };
  return execFileSync('/bin/bash', ['-c', loop, 'bash', ...args], { env, encoding: 'utf8' })
    .split('\0')
    .slice(0, -1);
}

/** macOS has no `timeout`, and its bash 3.2 ends `$(…)` at the first unmatched parenthesis. */
function canRun(command: string): boolean {
  return process.platform !== 'darwin' || !/^timeout |\$\(case a in a\)|\n\) /.test(command);
}

test(
  'the shell scanner reports exactly the expressions that bash does not expand',
  { skip },
  () => {
    const scripts = commands.map(([command]) => withExpression(command));
    const outputs = printed(scripts, 'value');
    for (const [at, [command, cause]] of commands.entries()) {
      assert.equal(unexpandedExpressions(scripts[at]!)[0]?.cause ?? '', cause, command);
      if (canRun(command)) assert.equal(outputs[at]!.includes('value'), cause === '', command);
    }
  },
);

test(
  'an imported command prints the same output as if its expressions were substituted as text',
  { skip },
  () => {
    const quoted = commands
      .filter(([command, cause]) => /quotes|document/.test(cause) && !command.includes('${x'))
      .map(([command]) => command)
      .filter(canRun);
    const scripts = quoted.map((command) => withExpandableExpressions(withExpression(command)));
    assert.deepEqual(scripts.flatMap(unexpandedExpressions), []);
    const value = '$(echo a)  "b"';
    const inserted = printed(
      quoted.map((command) => command.replace('@', 'value')),
      '',
    );
    assert.deepEqual(
      printed(scripts, value),
      inserted.map((output) => output.replace('value', () => value)),
    );
  },
);

test("reports an expression passed to a shell that lacks the module's environment variables", () => {
  for (const shell of [
    'ssh host bash',
    'sudo bash',
    'env -i bash',
    'timeout 5 docker run -i debian bash',
  ])
    assert.equal(unexpandedExpressions(withExpression(`${shell} <<'E'\necho @\nE`)).length, 1);
});

test('an expression passed to envsubst is reported if envsubst has a variable list', () => {
  const count = (command: string): number =>
    unexpandedExpressions(withExpression(`${command} <<'E'\n@\nE`)).length;
  assert.deepEqual([count('envsubst > file'), count("envsubst '$HOME' > file")], [0, 1]);
});

test('the shell scanner reports a deeply nested command instead of overflowing the stack', () => {
  const [found] = unexpandedExpressions(withExpression(`${'"$('.repeat(20_000)}@`));
  assert.equal(found?.cause, 'nesting');
});

test('rejects expressions that cannot be expanded in commands, services and shebang scripts', async () => {
  const file = (module: object): string => JSON.stringify({ modules: { a: module } });
  const document = "cat <<'END'\n${{ run.id }}\nEND";
  for (const [module, message] of [
    [{ run: document }, /`run`: an expression in a quoted here-document/],
    [{ run: 'true', services: { db: { run: document } } }, /`db`.* quoted here-document/],
    [{ run: '#!/usr/bin/perl\nprint "${{ run.id }}"', shell: 'sh' }, /is run by `perl`/],
  ] as const)
    assert.match((await problemsOf(file(module)))[0]!.message, message);
  await load(file({ run: document.replaceAll("'", '') }));
});

const pipelineOf = (module: object): string =>
  JSON.stringify({ modules: { a: module } }).replaceAll('@', '${{ run.id }}');

test('rejects an expression that is left for an unknown shell to expand', async () => {
  for (const run of [
    "cat > s <<'END'\necho @\nEND\nsh s",
    "tee test > /dev/null <<'END'\necho @\nEND\nchmod +x test; ./test",
    'cat > s <<END\necho \\@\nEND\n. ./s',
    'sh -c "echo \\@"',
    'code=$(echo \'echo @\'); eval "$code"',
    "$BASH <<'END'\necho @\nEND",
    'echo "$(awk \'BEGIN { system("echo @") }\')"',
    "cat > config <<'END'\n@\nEND\nmake",
  ]) {
    assert.match((await problemsOf(pipelineOf({ run })))[0]!.message, /would not be expanded/, run);
    const [stored] = (await compileRun(await load(pipelineOf({ run: 'echo @' })))).modules;
    const action = { type: 'run', command: run.replace('@', '${SKEIN_EXPR_1}') } as const;
    assert.throws(() => refuseUnexpanded({ ...stored!, action }), /run.id \}\} is quoted/, run);
  }
});

test('a node accepts a module if all its expressions can be expanded', async () => {
  for (const [run] of commands.filter(([, cause]) => cause === ''))
    for (const more of [
      {},
      { shell: 'sh' },
      { 'working-directory': "it's @", services: { a: { run } } },
    ]) {
      const { modules } = await compileRun(await load(pipelineOf({ run, ...more })));
      assert.doesNotThrow(() => refuseUnexpanded(modules[0]!), run);
    }
});

test('rejects an expression that no shell can expand', async () => {
  for (const module of [
    { run: "mkdir out; cat > out/a.json <<'END'\n@\nEND\ncat out/a.json" },
    { run: 'make PRICE=$@' },
    { services: { a: { run: "echo 'echo @' > s" } }, run: 'sh s' },
    { run: `make ${'\\@ '.repeat(30)} $@` },
    { run: "awk '{ print @ }'" },
    { steps: [{ run: "cat > s <<'END'\necho @\nEND" }, { run: 'sh s' }] },
  ])
    assert.match((await problemsOf(pipelineOf(module)))[0]!.message, /would not be expanded/);
});

test('an unquoted expression in a YAML flow collection causes a single error', async () => {
  for (const module of [
    '{ run: echo ${{ run.id }}, needs: [] }',
    '{ run: echo "${{ run.id }}" and ${{ run.name }} }',
    '{ if: ${{ always() }}, run: a }',
    '\n    run: a\n    foreach: [${{ params.a }}, b]',
    '{\n      run: a,\n      env: { A: ${{ run.id }} }\n    }',
  ]) {
    const problems = await problemsOf(`modules:\n  a: ${module}\n  b: { run: b }\n`);
    assert.deepEqual(
      problems.map(({ message }) => message),
      ['a value with `${{ … }}` must be quoted inside `{ … }` or `[ … ]`'],
    );
  }
});

test('treats a here-document passed to a script as data, even after a process substitution', () => {
  const roleAfter = (command: string) => placesIn(`${command} <<EOF\n${HOLE}\nEOF\n`)[0]?.role;
  assert.equal(roleAfter('python3 x.py <(a)'), 'argument');
  assert.equal(roleAfter('bash x.sh > >(tee log)'), 'argument');
  assert.equal(roleAfter('bash > >(tee log)'), 'code');
});

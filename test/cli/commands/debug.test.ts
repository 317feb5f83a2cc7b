/** Compares what `skein debug` gives a module with what a real node gave it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { startNode } from '../../docs/support/cluster-of-one.ts';
import { TestBed } from '../harness.ts';

/** Prints the arguments, variables and files, without the path of the execution's directory. */
const PROBE = String.raw`#!/bin/sh
root=$(dirname "$SKEIN_WORK_DIR")
{
  echo "arguments: $*"; pwd
  env | grep -E '^(SKEIN_|GITHUB_(ENV|PATH|OUTPUT)=|MY_|EXEC_|CI=)' | grep -v ^SKEIN_EXECUTION= | sort
  cd "$root"; cat params.json; echo
  find work in ! -name '*stdout*' | sort | while read -r file; do
    echo "$(ls -ld "$file" | cut -c1-10) $file $(test -f "$file" && cksum < "$file")"
  done
} | sed "s|$root|ROOT|g"
exit 3
`;

const PIPELINE = `
name: probes
source: [probe.sh, texts]
params: { word: { default: "it's" }, sheet: { type: table, columns: { text: file } } }
env: { MY_WORD: "\${{ params.word }}" }
modules:
  make:
    run: mkdir -p d/empty; echo 1 > d/a; echo 2 > d/b; echo x > app.o; echo 'list=["p","q"]' >> "$SKEIN_OUTPUT"
    outputs: { tree: d, object: app.o }
  parts:
    foreach: [1, 2]
    run: echo \${{ item }} > part; echo "n=\${{ item }}" >> "$SKEIN_OUTPUT"
    outputs: { part: part }
  plain:
    needs: [make, parts]
    working-directory: texts
    inputs:
      MY_TREE: \${{ needs.make.outputs.tree }}
      MY_FILE: \${{ needs.make.outputs.object }}
      MY_PARTS: \${{ needs.parts.outputs.part }}
    run: ../probe.sh "\${{ toJSON(needs.parts.outputs.n) }}" "\${{ paths.temp }}"
  files:
    needs: make
    foreach: \${{ needs.make.outputs.tree }}
    continue-on-error: true
    run: ./probe.sh "\${{ item.path }}"
  values:
    needs: make
    foreach: \${{ needs.make.outputs.list }}
    continue-on-error: true
    run: ./probe.sh \${{ item }}
  rows:
    foreach: \${{ params.sheet }}
    run: ./probe.sh "\${{ item.text }}"
  grid:
    strategy: { fail-fast: false, matrix: { python: [3.9, 3.10] } }
    continue-on-error: true
    run: ./probe.sh \${{ matrix.python }}
  stepwise:
    steps:
      - { id: first, run: 'echo a=1 >> "$SKEIN_OUTPUT"; echo MY_SET=2 >> "$SKEIN_ENV"; touch made' }
      - { if: params.word == 'other', run: touch skipped }
      - { id: weak, run: exit 1, continue-on-error: true }
      - { run: "./probe.sh \${{ steps.first.outputs.a }} \${{ steps.weak.outcome }}", env: { MY_OWN: x } }
  cleanup:
    needs: plain
    if: always()
    run: ./probe.sh \${{ needs.plain.result }}
  secret:
    env: { MY_TOKEN: "\${{ secrets.TOKEN }}" }
    run: echo "[$MY_TOKEN] [$MY_WORD]"; exit 1
  prompt:
    env: { PROMPT_COMMAND: touch opened, PS0: $(touch opened), PS1: $(touch opened), ENV: $(touch opened), POSIXLY_CORRECT: y }
    run: echo "[$PROMPT_COMMAND] [$ENV]"; exit 1
  link: { needs: make, run: cat app.o }
  never: { needs: link, run: "true" }
  function: { uses: ./fail.ts }
`;

test('`skein debug` reproduces the modules of a real node [full]', async (t) => {
  const bed = new TestBed(t);
  const node = await startNode(t, bed.env);
  const skein = async (command: string, expected = 0, stdin = ''): Promise<string> => {
    const options = { now: Date.now, stdin, env: { TMPDIR: bed.home } };
    const { code, stdout, stderr } = await bed.run(command.split(' '), options);
    assert.equal(code, expected, `${command}: ${stdout}${stderr}`);
    return stdout + stderr;
  };
  const start = (script: string, env = {}, input = '') =>
    spawnSync(script, {
      env: { ...process.env, MY_PRIVATE: 'x', ...env },
      input,
      encoding: 'utf8',
    });
  const runScript = async (names: string): Promise<string> =>
    /^Run it: (.*)/m.exec(await skein(`debug ${names}`))![1]!;
  const at = (name: string): string => join(bed.home, name);
  mkdirSync(at('texts'));
  writeFileSync(at('texts/a b.txt'), 'A');
  symlinkSync('a b.txt', at('texts/link'));
  writeFileSync(at('probe.sh'), PROBE, { mode: 0o755 });
  writeFileSync(at('sheet.csv'), 'id,text\none,texts/a b.txt\n');
  writeFileSync(at('fail.ts'), 'export default () => { throw new Error("no"); };');
  writeFileSync(at('probes.yaml'), PIPELINE);
  await skein('secret set TOKEN', 0, 'not-for-laptops');
  const report = await skein('run probes.yaml -p sheet=sheet.csv', 1);

  await t.test('the failure report names the remedy and the next command', () => {
    assert.match(report, /Reproduce it here: skein debug \w+ plain\n/);
    assert.match(report, /Hint: `needs` passes no files.*needs\.make\.outputs\.object/);
    assert.match(report, /Keep its working directory: skein runs rerun \w+ --failed --keep-failed/);
  });

  for (const module of [
    'plain',
    'files[1]',
    'values[1]',
    'rows[0]',
    'grid[1]',
    'stepwise',
    'cleanup',
  ])
    await t.test(`${module} gets the same arguments, variables and files`, async () => {
      const { status, stdout, stderr } = start(await runScript(`latest ${module}`));
      assert.equal(status, 3, stderr);
      const log = await skein(`logs latest ${module}`);
      assert.equal(stdout, /^arguments: .*work\/texts\/link [^\n]*\n/ms.exec(log)?.[0]);
    });

  await t.test('steps can be run again', async () => {
    const script = await runScript('latest stepwise');
    assert.deepEqual([start(script).status, start(script).status], [3, 3]);
  });

  await t.test("secrets come only from the user's environment", async () => {
    assert.match(await skein('debug latest secret --dir s'), /these are empty: TOKEN/);
    assert.doesNotMatch(readFileSync(at('s/execution.json'), 'utf8'), /not-for-laptops/);
    assert.equal(start(at('s/run')).stdout, "[] [it's]\n");
    assert.equal(start(at('s/run'), { TOKEN: 'mine' }).stdout, "[mine] [it's]\n");
  });

  await t.test('the shell has the variables, and `run` sees changes to them', () => {
    const { stdout } = start(at('s/shell'), {}, 'echo "$MY_WORD"; MY_WORD=new; run\n');
    assert.match(stdout, /^it's\n\[\] \[new\]$/m);
  });

  await t.test(
    "the shell does not execute the module's variables, but `run` gets them",
    async () => {
      await skein('debug latest prompt --dir p');
      const { stdout } = start(at('p/shell'), {}, 'run\n');
      assert.equal(existsSync(at('p/work/opened')), false);
      assert.ok(stdout.includes('[touch opened] [$(touch opened)]'), stdout);
    },
  );

  await t.test('advises only commands that reach the node of the failure', async () => {
    const text = await skein('debug latest plain');
    assert.match(text, /runs on this machine.*\n.*skein exec --node .*\n.*requires: \{ node: /);
    assert.doesNotMatch(text, /runs rerun|Log in/);
  });

  await t.test('chooses a failed module or item, and names the others', async () => {
    assert.match(await skein('debug latest'), /^Also failed: .*\nFetched /);
    assert.match(await skein('debug latest grid'), /^Also failed: .*3\.10.*\nFetched grid .*3\.9/);
  });

  await t.test('refuses what it cannot reproduce, and creates nothing', async () => {
    assert.match(await skein('debug latest function --dir f', 2), /a function.*--keep-failed/s);
    assert.equal(existsSync(at('f')), false);
    assert.match(await skein('debug latest never', 2), /has not started/);
    assert.match(await skein('debug latest parts', 2), /skein debug \w+ 'parts\[0\]'/);
    assert.match(await skein('debug latest plain --dir texts', 2), /already exists/);
  });

  await t.test('an item of `skein exec` gets the same arguments, variables and files', async () => {
    const argv = ['exec', '--in', 'probe.sh', '--', './probe.sh', '{}'];
    const onNode = await bed.run(argv, { now: Date.now, stdin: 'texts/a b.txt\n' });
    assert.equal(onNode.code, 3, onNode.stderr);
    assert.equal(start(await runScript('latest')).stdout, onNode.stdout);
  });

  await t.test(
    '`skein exec` advises --in instead of --resume for a script that was not sent',
    async () => {
      const text = await skein('exec -- cat probe.sh {}', 125, 'sheet.csv');
      assert.match(text, /skein exec --in probe\.sh /);
      assert.doesNotMatch(text, /--resume/);
      assert.match(await skein('exec -- false {}', 1, 'a'), /skein exec --resume/);
    },
  );

  await t.test('`skein exec` names an output directory that does not exist', async () => {
    const text = await skein('exec -- touch small/{}', 1, 'a');
    assert.match(text, /mkdir -p small\n[^]*skein exec --resume/);
    assert.doesNotMatch(await skein('exec -- false small/{}', 1, 'a'), /mkdir/);
  });

  await t.test('the advice for a failed `skein exec` needs no pipeline file', async () => {
    const text = await skein('debug latest --dir failed-exec');
    assert.match(text, /--node .*: skein runs rerun RUN --failed --keep-failed/);
    assert.doesNotMatch(text, /skein run FILE/);
  });

  await t.test('a confirmation shows the command of `skein exec`', async () => {
    assert.match(await skein('runs rm latest'), /exec: false .* was removed/);
  });

  await t.test('a run that waits for a drained node names the next command', async () => {
    await skein(`node drain ${node.name}`);
    writeFileSync(at('one.yaml'), 'modules: { one: { run: "true" } }');
    assert.match(
      await skein('run one.yaml --place-timeout 500ms', 5),
      /waiting: .*is drained\. Undrain a node: skein node undrain /,
    );
  });
});

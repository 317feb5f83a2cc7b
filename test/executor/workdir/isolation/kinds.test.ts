/** Every kind of module works under a module user, and none can read the node's files. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import type { FilesRef, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { canSandbox } from '../../../../src/executor/capabilities/bubblewrap.ts';
import { asScriptFile } from '../../../../src/pipeline/fields/module/action/shebang.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { encodeServices } from '../../../../src/upgrade/services/stored-services.ts';
import { lacksPython, outputsOf, python } from '../../drivers/python/support.ts';
import { bundled, command, steps, until } from '../../harness.ts';
import type { ExecutionOptions } from '../../harness.ts';
import { cacheOf, ID, lab, leftovers, sharedLab, skip, withOutput } from './lab.ts';

const shared = sharedLab();

/** Appends its input and its user ID to a source file, and says whether it could read the key. */
const SCRIPT = `cat "$DATA" >> dir/a; id -u >> dir/a; cat "$KEY" >> dir/a 2>&- || echo denied >> dir/a`;

const JAVASCRIPT = `
  import fs from 'node:fs';
  export function main({ workDir, inputs, env }) {
    let key = 'denied';
    try { key = fs.readFileSync(env.KEY); } catch {}
    fs.appendFileSync(workDir + '/dir/a', fs.readFileSync(inputs.DATA) + process.getuid() + '\\n' + key + '\\n');
  }`;

const PYTHON = `
import os
def main(ctx):
    try: key = open(ctx.env["KEY"]).read()
    except PermissionError: key = "denied"
    with open(os.path.join(ctx.work_dir, "dir/a"), "a") as file:
        print(open(ctx.inputs["DATA"]).read() + str(os.getuid()), key, sep="\\n", file=file)
`;

const invocation = {
  words: [{ pieces: [`cd ..; ${SCRIPT}`] }],
  isShell: true,
  env: [],
  directory: 'dir',
  directories: ['made'],
  stdin: '',
  stdout: 'made/stdout',
  isNumbered: false,
  omitsUnchanged: true,
};

function withSpec(options: ExecutionOptions, spec: ExecutionOptions['spec']): ExecutionOptions {
  return { ...options, spec: { ...options.spec, ...spec } };
}

function withService(run: string, ready: string, options: ExecutionOptions): Execution {
  const stored = encodeServices([{ name: 'db', run, port: '', ready, readyMs: 60_000 }]);
  return command(`${stored.command}true`, withSpec(options, { env: stored.env }));
}

const noSandbox = !skip && !(await canSandbox(process.env['PATH'] ?? '')) && 'needs bubblewrap';

const kinds: readonly (readonly [
  name: string,
  create: (options: ExecutionOptions) => Execution,
  skip?: string | false,
])[] = [
  ['a command', (options) => command(`${SCRIPT}; echo > /dev/stderr`, options)],
  ['a script', (options) => command(asScriptFile(`#!/bin/sh\n${SCRIPT}`), options)],
  ['steps', (options) => steps(['echo "A=b" >> "$SKEIN_ENV"', `test $A; ${SCRIPT}`], options)],
  ['a program', (options) => command('', withSpec(options, { invocation }))],
  [
    'a temporary home',
    (options) => command(`touch ~/a; ${SCRIPT}`, withSpec(options, { temporaryHome: true })),
  ],
  [
    'a sandbox',
    (options) => command(`touch ~/a /tmp/a; ${SCRIPT}`, withSpec(options, { sandbox: true })),
    noSandbox,
  ],
  ['a service', (options) => withService(`${SCRIPT}; touch up; sleep 99`, 'test -e up', options)],
  ['a readiness check', (options) => withService('sleep 99', SCRIPT, options)],
  ['a JavaScript function', (options) => bundled(JAVASCRIPT, 'main', options)],
  ['a Python function', (options) => python(PYTHON, 'main', options), lacksPython],
];

test('every kind of module gets its files and is denied the key [full]', { skip }, async (t) => {
  const one = shared();
  const data = { variable: 'DATA', single: true, files: [await one.blob('data', 'input\n')] };
  const inputs = [await one.source({ 'dir/a': 'source\n' }), data];
  for (const [name, create, reason = false] of kinds)
    await t.test(name, { skip: reason }, async () => {
      const outcome = await one.run(create(withOutput('dir', { inputs, env: { KEY: one.key } })));
      outputsOf(outcome);
      assert.deepEqual(await one.read(outcome.files?.['out']), {
        'dir/a': `source\ninput\n${ID}\ndenied\n`,
      });
    });
  assert.ok(await until(() => leftovers(one).length === 0), leftovers(one).join(' '));
});

test("modules get their user's variables, and none of the node's [full]", { skip }, async (t) => {
  const own = ['SKEIN_KEY', 'SKEIN_HTTP_TOKEN', 'CREDENTIALS_DIRECTORY', 'XDG_CONFIG_HOME'];
  const before = { ...process.env };
  t.after(() => void (process.env = before));
  process.env = { ...before, ...Object.fromEntries(own.map((name) => [name, 'private'])) };
  const one = lab(t);
  const outcome = await one.run(command('echo $HOME $USER $LOGNAME; env | grep =private || :'));
  assert.equal(outcome.tail, `${one.user.home} job job\n`);
});

test('reports values, long variables and progress [full]', { skip }, async () => {
  const one = shared();
  const gate = join(one.root, 'gate');
  const execution = command(
    `echo "n=a\${#LONG}" > "$SKEIN_OUTPUT"; sed -i s/a// "$SKEIN_OUTPUT"; cat "$SKEIN_PARAMS_FILE"
     echo 0.5 half > "$SKEIN_PROGRESS"; until test -e ${gate}; do sleep 0.02; done`,
    { env: { LONG: 'x'.repeat(200_000) } },
  );
  const ended = one.run(execution);
  assert.ok(await until(() => one.executor.progress(execution.fence)?.message === 'half'));
  fs.writeFileSync(gate, '');
  assert.deepEqual(outputsOf(await ended), { n: '200000' });
});

test('collects the summaries of commands and steps [full]', { skip }, async () => {
  const write = 'echo a > "$GITHUB_STEP_SUMMARY"';
  assert.equal((await shared().run(command(write))).log?.summary?.size, 'a\n'.length);
  assert.equal((await shared().run(steps([write, write]))).log?.summary?.size, 'a\n\na\n'.length);
});

test('saves and restores a cache with private directories [full]', { skip }, async () => {
  const one = shared();
  const inputs = [await one.source({ 'src/a': 'a' })];
  const saved = cacheOf(['dep*']);
  const build = 'mkdir -m 700 deps; echo x > deps/a; ln deps/a deps/b; ln -s /usr/bin/env deps/env';
  const time = 'stat -c %y src/a';
  const first = await one.run(command(`${build}; ${time}`, { inputs, caches: [saved] }));
  const restored = cacheOf(['dep*'], saved.result.archive);
  const use = 'echo y >> deps/a; touch deps/c; cat deps/b; readlink deps/env; stat -c %u:%a deps';
  const second = await one.run(command(`${use}; ${time}`, { inputs, caches: [restored] }));
  assert.deepEqual([saved.result.problem, restored.result.problem], [undefined, undefined]);
  // The source file keeps its time, or a build tool would start again.
  const seconds = first.tail.slice(0, '2000-01-01 00:00:00.000'.length);
  assert.ok(second.tail.startsWith(`x\ny\n/usr/bin/env\n${ID}:700\n${seconds}`), second.tail);
});

test('saves a checkpoint while the module runs, and restores it [full]', { skip }, async () => {
  const one = shared();
  const spec = { checkpoint: { folder: 'state', everyMs: 20 } };
  const first = command('mkdir -m 700 state/d; echo 1 > n; mv n state/d; sleep 99', { spec });
  const kept: FilesRef[] = [];
  const ended = new Promise<Outcome>((end) =>
    one.executor.start(first, end, (ref) => kept.push(ref)),
  );
  assert.ok(await until(() => kept.length > 0));
  one.executor.cancel(first.fence, 'now', 'NODE_STOPPING');
  await ended;
  const checkpoint = await one.filesOf(kept[0]);
  assert.equal(fs.statSync(one.pathOf(checkpoint[0]!.cid)).uid, process.getuid?.());
  const second = command('echo 2 >> state/d/n; cat state/d/n', { spec, checkpoint });
  assert.equal((await one.run(second)).tail, '1\n2\n');
  assert.deepEqual(one.notes, []);
});

test('collects the files that a function writes beside its code [full]', { skip }, async () => {
  const one = shared();
  const code = `import fs from 'node:fs';
    export const main = () => fs.writeFileSync(import.meta.dirname + '/a', 'new');`;
  const inputs = [await one.source({ a: 'old' })];
  const outcome = await one.run(bundled(code, 'main', withOutput('a', { inputs })));
  outputsOf(outcome);
  assert.deepEqual(await one.read(outcome.files?.['out']), { a: 'new' });
});

test('keeps the directory of a failed module from later modules [full]', { skip }, async () => {
  const one = shared();
  const failed = await one.run(command('echo clue > a; exit 1', { keepFailed: true }));
  const file = join(failed.error?.keptDirectory ?? '', 'a');
  assert.equal(fs.readFileSync(file, 'utf8'), 'clue\n');
  assert.match((await one.run(command(`LC_ALL=C cat ${file}`))).tail, /Permission denied/);
});

test('stores outputs and logs from another file system [full]', { skip }, async (t) => {
  const other = fs.mkdtempSync('/dev/shm/skein-');
  const one = lab(t, other);
  t.after(() => fs.rmSync(other, { recursive: true, force: true }));
  if (fs.statSync(other).dev === fs.statSync(one.root).dev)
    return t.skip('needs two file systems; set TMPDIR to a directory on a disk');
  const outcome = await one.run(command('seq 200000 | tee big; echo a > small', withOutput('*')));
  const { big, small } = await one.read(outcome.files?.['out']);
  assert.deepEqual([big?.length, small, outcome.log?.size], [1_288_895, 'a\n', 1_288_895]);
});

/** A module cannot make the node read, change or delete the node's files through a link. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import { outputsOf } from '../../drivers/python/support.ts';
import { bundled, command, steps, until, type ExecutionOptions } from '../../harness.ts';
import { cacheOf, leftovers, SECRET, sharedLab, skip, withOutput, type Lab } from './lab.ts';

const shared = sharedLab();

function assertRefused(outcome: Outcome, message: RegExp): void {
  assert.match(outcome.error?.message ?? 'it succeeded', message);
  assert.doesNotMatch(JSON.stringify(outcome), new RegExp(`${SECRET}|blobs`));
}

/**
 * Runs a command after replacing one of its files with a hard link to the key. The test makes the
 * link, because a module can do so only where `fs.protected_hardlinks` is off.
 */
async function withHardLink(one: Lab, file: string, options?: ExecutionOptions): Promise<Outcome> {
  const told = join(one.user.home, 'path');
  const script = `mkdir -p d; echo "${file}" > ~/new; mv ~/new ${told}; while test -e ${told}; do sleep 0.02; done`;
  const ended = one.run(command(script, options));
  assert.ok(await until(() => fs.existsSync(told)));
  const path = fs.readFileSync(told, 'utf8').trim();
  fs.rmSync(path, { force: true });
  fs.linkSync(one.key, path);
  fs.rmSync(told);
  return await ended;
}

test('refuses outputs that are reached through a link [full]', { skip }, async () => {
  const one = shared();
  const outside = /points outside the working directory/;
  const cases: readonly (readonly [script: string, pattern: string, message: RegExp])[] = [
    [`ln -s ${one.key} a`, 'a', outside],
    [`ln -s ${one.data} d`, 'd', outside],
    [`ln -s ${one.data} d`, 'd/key', outside],
    [`ln -s ${one.data} d`, 'd/b*', outside],
    [`ln -s ${one.data} d`, 'd/blob', /no file matches "d\/blob"$/],
    [`cd ..; rmdir work; ln -s ${one.data} work`, 'key', /replaced its working directory/],
  ];
  for (const [script, pattern, message] of cases)
    assertRefused(await one.run(command(script, withOutput(pattern))), message);
  const foreign = /does not belong to the module user/;
  assertRefused(await withHardLink(one, '$PWD/d/a', withOutput('d')), foreign);
  assertRefused(await withHardLink(one, '$SKEIN_OUTPUT'), foreign);
  assert.ok(await until(() => leftovers(one).length === 0));
  one.assertDataIntact();
});

test('reads no link for hashFiles, an error message or a checkpoint [full]', { skip }, async () => {
  const one = shared();
  const hashing = { command: 'true', condition: "${{ hashFiles('a') != '' }}" };
  outputsOf(await one.run(steps(['echo > b; ln -s b a', hashing])));
  assertRefused(await one.run(steps([`ln -s ${one.key} a`, hashing])), /points outside/);
  const complaint = `echo 'bash: line 1: ${one.key}: not found'; exit 127`;
  assertRefused(await one.run(command(complaint)), /command not found/);
  const spec = { checkpoint: { folder: 'state', everyMs: 20 } };
  const execution = command(`rmdir state; ln -s ${one.data} state; sleep 99`, { spec });
  const kept: unknown[] = [];
  const ended = new Promise((end) => one.executor.start(execution, end, (ref) => kept.push(ref)));
  await until(() => one.notes.length + kept.length > 0);
  one.executor.cancel(execution.fence, 'now', 'NODE_STOPPING');
  await ended;
  assert.deepEqual(kept, []);
  assert.match(one.notes[0]?.message ?? '', /"state" points outside/);
});

test("writes through no link in an execution's directory [full]", { skip }, async () => {
  const one = shared();
  assertRefused(await one.run(steps([`ln -s ${one.data} ../step-2`, 'true'])), /Skein reserves/);
  const moved = await one.run(steps(['LC_ALL=C mv ../step-1 ../other']));
  assert.match(moved.tail, /not permitted/);
  const invocation = {
    words: [{ pieces: [`cd ..; rmdir d; ln -s ${one.data} d`] }],
    isShell: true,
    env: [],
    directory: 'start',
    directories: ['d'],
    stdin: '',
    stdout: 'd/empty',
    isNumbered: false,
    omitsUnchanged: false,
  };
  assertRefused(await one.run(command('', { spec: { invocation } })), /points outside/);
  one.assertDataIntact();
});

test('refuses a checkpoint directory outside the working directory [full]', { skip }, async () => {
  const one = shared();
  const spec = { checkpoint: { folder: '../../../../data/made', everyMs: 60_000 } };
  assertRefused(await one.run(command('true', { spec })), /is outside the working directory/);
  one.assertDataIntact();
});

test('follows no link when it saves or restores a cache [full]', { skip }, async () => {
  const one = shared();
  for (const [path, problem] of [
    ['d/key', /^tar: /],
    ['d/*', /"d" points outside/],
  ] as const) {
    const cache = cacheOf([path]);
    await one.run(command(`ln -s ${one.data} d`, { caches: [cache] }));
    assert.match(cache.result.problem ?? '', problem);
  }
  const saved = cacheOf(['d', 'state']);
  const links = `ln -s ${one.data} d; mkdir state; ln -s ${one.key} state/big`;
  await one.run(command(links, { caches: [saved] }));
  const restoring = async (folder: string, file: string): Promise<Outcome> =>
    await one.run(
      command(`wc -c < ${folder}/${file}`, {
        caches: [cacheOf(['d', 'state'], saved.result.archive)],
        spec: { checkpoint: { folder, everyMs: 60_000 } },
        checkpoint: [await one.blob(file, new Uint8Array(200_000))],
      }),
    );
  assertRefused(await restoring('d', 'key'), /is a symlink/);
  assert.equal((await restoring('state', 'big')).tail, '200000\n');
  one.assertDataIntact();
});

test('places no directory that a neighbour could write to meanwhile [full]', { skip }, async () => {
  const one = shared();
  const folders = [{ path: 'd', marks: { mode: 0o777, changedUs: 0 } }];
  const inputs = [{ variable: 'IN', single: false, files: [await one.blob('d/a', '')], folders }];
  const outcome = await one.run(
    command('stat -c %a "$IN/d"', { inputs, caches: [cacheOf(['c'])] }),
  );
  assert.equal(outcome.tail, '755\n');
});

test("moves no file of the node as a function's written file [full]", { skip }, async () => {
  const one = shared();
  const code = `import fs from 'node:fs';
    export function main({ workDir, env }) {
      fs.symlinkSync(env.DATA, workDir + '/d');
      fs.mkdirSync(import.meta.dirname + '/d');
      fs.writeFileSync(import.meta.dirname + '/d/planted', '');
    }`;
  const outcome = await one.run(
    bundled(code, 'main', withOutput('*', { env: { DATA: one.data } })),
  );
  assertRefused(outcome, /beside its code: .*EACCES/);
  one.assertDataIntact();
});

test('a module cannot change a blob through an input or an output [full]', { skip }, async () => {
  const one = shared();
  const pickle = await one.blob('call', new Uint8Array(4 * 1024 * 1024).fill(1));
  const variable = `SKEIN_CALL_${'0'.repeat(32)}`;
  const inputs = [{ variable, single: true, files: [pickle] }];
  const write = `chmod u+w "$${variable}"; echo >> "$${variable}"`;
  await one.run(command(`wc -c "$${variable}"; set +e; ${write}`, { inputs }));
  const { uid, size } = fs.statSync(one.pathOf(pickle.cid));
  assert.deepEqual([uid, size], [process.getuid?.(), pickle.size]);
  // A pooled process outlives its call, and keeps the output open.
  const code = `import fs from 'node:fs';
    let fd;
    export const first = ({ workDir }) => void fs.writeSync((fd = fs.openSync(workDir + '/a', 'w')), 'good');
    export const second = () => void fs.writeSync(fd, 'evil', 0);`;
  const first = await one.run(bundled(code, 'first', withOutput('a')));
  outputsOf(await one.run(bundled(code, 'second')));
  assert.deepEqual(await one.read(first.files?.['out']), { a: 'good' });
  assert.equal(fs.statSync(one.pathOf(first.files!['out']!.cid)).uid, process.getuid?.());
});

test('a neighbour that swaps links cannot redirect the node [full]', { skip }, async () => {
  const one = shared();
  const swapping = `import fs from 'node:fs';
    export function main({ env: { DATA, TOLD } }) {
      for (;;) try {
        const d = fs.readlinkSync(TOLD) + '/d';
        fs.renameSync(d, d + '-real');
        fs.symlinkSync(DATA, d);
        fs.statSync(TOLD);
        fs.unlinkSync(d);
        fs.renameSync(d + '-real', d);
      } catch {}
    }`;
  const env = { DATA: one.data, TOLD: join(one.user.home, 'victim') };
  const neighbour = bundled(swapping, 'main', { env });
  const ended = one.run(neighbour);
  const script = `mkdir d; echo own | tee d/key d/empty; ln -sfn "$PWD" "$TOLD"
    until test -L d; do :; done`;
  for (let round = 0; round < 20; round++) {
    const { files } = await one.run(command(script, withOutput('d/*', { env })));
    if (files !== undefined)
      for (const text of Object.values(await one.read(files['out']))) assert.equal(text, 'own\n');
  }
  one.executor.cancel(neighbour.fence, 'now', 'NODE_STOPPING');
  await ended;
  assert.ok(await until(() => leftovers(one).length === 0));
  one.assertDataIntact();
});

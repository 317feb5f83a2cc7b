/**
 * Checkpoints on real processes: they are copied atomically while a module runs, and restored for
 * its next execution.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type {
  BlobFile,
  FilesRef,
  ModuleAction,
  Outcome,
} from '../../../src/core/cell/spec/types.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { Checkpoints } from '../../../src/executor/hooks/checkpoint.ts';
import type { BlobFileStore } from '../../../src/executor/node/files.ts';
import { testBlobs, type TestBlobs } from '../../support/node-blobs.ts';
import { bench, bundled, command, temporaryFolder, until, type Bench } from '../harness.ts';

const spec = { checkpoint: { folder: 'state/now', everyMs: 20 } };

interface Lab extends TestBlobs, Bench {
  readonly kept: FilesRef[];
  /**
   * A path that does not exist at first. A module waits for it to give its checkpoint time to be
   * taken.
   */
  readonly gate: string;
  /** Starts a command, and returns its outcome and a function that cancels it. */
  start(
    text: string,
    checkpoint?: readonly BlobFile[],
  ): { readonly ended: Promise<Outcome>; readonly stop: () => void };
}

function lab(t: TestContext, shelf: Partial<BlobFileStore> = {}): Lab {
  const folder = mkdtempSync(join(tmpdir(), 'skein-checkpoints-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const blobs = testBlobs(join(folder, 'blobs'));
  const tools = bench(t, { files: { ...executorFileStore(blobs.store), ...shelf } });
  const kept: FilesRef[] = [];
  return {
    ...blobs,
    ...tools,
    kept,
    gate: join(folder, 'gate'),
    start(text, checkpoint = []) {
      const execution = command(text, { spec, checkpoint });
      const ended = new Promise<Outcome>((resolve) =>
        tools.executor.start(execution, resolve, (ref) => kept.push(ref)),
      );
      return { ended, stop: () => tools.executor.cancel(execution.fence, 'now', 'NODE_STOPPING') };
    },
  };
}

function pathOf({ store }: Lab, cid: BlobFile['cid']): string {
  return executorFileStore(store).pathOf(cid);
}

const waits = ({ gate }: Lab): string => `while [ ! -e ${gate} ]; do sleep 0.02; done`;

/** Releases the module that waits at the gate once `come` returns true. */
async function openWhen(one: Lab, come: () => boolean, what: string): Promise<void> {
  assert.ok(await until(come), what);
  writeFileSync(one.gate, '');
}

/** Returns a script that counts up to `end`, resuming from the number in its checkpoint. */
const counting = (end: number): string => `
  cd "$SKEIN_CHECKPOINT_DIR"; n=$(cat n 2>/dev/null || echo 0); echo "from $n"
  while [ "$n" -lt ${end} ]; do n=$((n + 1)); echo $n > new; mv new n; sleep 0.01; done; echo "to $n"`;

test('saves checkpoints during an execution, and the next execution resumes from them [full]', async (t) => {
  const one = lab(t);
  const first = one.start(counting(1_000_000));
  assert.ok(await until(() => one.kept.length >= 2), 'two checkpoints');
  first.stop();
  assert.equal((await first.ended).error?.code, 'NODE_STOPPING');
  const [ref] = one.kept.slice(-1);
  assert.equal(ref?.kind, 'tree');
  // The checkpoint may also contain the temporary file `new`.
  const files = await one.node.files(ref.cid);
  const counter = files.find(({ path }) => path === 'n');
  const reached = Number(readFileSync(pathOf(one, counter!.cid), 'utf8'));
  assert.ok(reached > 0);
  const second = await one.start(counting(reached + 5), files).ended;
  assert.equal(second.tail, `from ${reached}\nto ${reached + 5}\n`);
  assert.ok(
    await until(
      () =>
        readdirSync(one.workDir).every((name) => !name.startsWith('taken')) &&
        readdirSync(one.workDir)
          .flatMap((name) => readdirSync(join(one.workDir, name)))
          .every((name) => !/^[kx]\d/.test(name)),
    ),
    'nothing is left behind',
  );
});

test('never saves an unchanged or partially written checkpoint [full]', async (t) => {
  const one = lab(t);
  // No second checkpoint may be taken during the final pause.
  const quiet = one.start(`echo once > "$SKEIN_CHECKPOINT_DIR/once"; ${waits(one)}; sleep 0.4`);
  await openWhen(one, () => one.kept.length === 1, 'a checkpoint');
  await quiet.ended;
  assert.equal(one.kept.length, 1);
  // `b` is written after `a`, so it is never ahead and never more than one behind.
  const twins = one.start(
    'cd "$SKEIN_CHECKPOINT_DIR"; n=0; while :; do n=$((n + 1)); echo $n > t; mv t a; echo $n > t; mv t b; if [ $((n % 50)) = 0 ]; then sleep 0.1; fi; done',
  );
  const before = one.kept.length;
  // The files may change during every copy, so two checkpoints are welcome but not required.
  await until(() => one.kept.length >= before + 2, 5_000);
  twins.stop();
  await twins.ended;
  for (const { cid } of one.kept.slice(before)) {
    const files = new Map(
      (await one.node.files(cid)).map((file) => [
        file.path,
        Number(readFileSync(pathOf(one, file.cid), 'utf8')),
      ]),
    );
    const lead = (files.get('a') ?? 0) - (files.get('b') ?? 0);
    assert.ok(lead === 0 || lead === 1, JSON.stringify([...files]));
  }
});

test('a function module receives a checkpoint directory', async (t) => {
  const one = lab(t);
  const source = `
    import { readFileSync, renameSync, writeFileSync, existsSync } from 'node:fs';
    export async function work({ checkpointDir }) {
      const file = checkpointDir + '/n';
      const from = existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0;
      // Else a checkpoint could be taken between making the file and writing to it.
      writeFileSync(checkpointDir + '/../n', String(from + 1));
      renameSync(checkpointDir + '/../n', file);
      while (!existsSync(${JSON.stringify(one.gate)})) await new Promise((resolve) => setTimeout(resolve, 10));
      return { from };
    }`;
  const run = (checkpoint: readonly BlobFile[]): Promise<Outcome> => {
    const action = bundled(source, 'work', { spec, checkpoint });
    return new Promise((resolve) =>
      one.executor.start(action, resolve, (ref) => one.kept.push(ref)),
    );
  };
  const first = run([]);
  await openWhen(one, () => one.kept.length === 1, 'a checkpoint');
  assert.deepEqual((await first).values, { from: 0 });
  assert.equal(one.kept.length, 1);
  assert.deepEqual((await run(await one.node.files(one.kept[0]!.cid))).values, { from: 1 });
});

test('a checkpoint that cannot be stored does not end the module [full]', async (t) => {
  const one = lab(t, { takeFiles: () => Promise.reject(new Error('no room')) });
  const { ended } = one.start(`echo x > "$SKEIN_CHECKPOINT_DIR/x"; ${waits(one)}; echo done`);
  await openWhen(
    one,
    () => one.notes.some(({ event }) => event === 'checkpoint-not-kept'),
    'it is told',
  );
  const outcome = await ended;
  assert.deepEqual([outcome.ok, outcome.tail, one.kept.length], [true, 'done\n', 0]);
});

test('each distinct checkpoint copy error is reported once, and the module continues [full]', async (t) => {
  const one = lab(t);
  // Block the path of the copies before there is anything to copy.
  const script =
    'for n in 1 2 3 4 5 6 7 8 9; do : > "$SKEIN_WORK_DIR/../../k1-$n"; done; echo x > "$SKEIN_CHECKPOINT_DIR/x"';
  const { ended } = one.start(`${script}; ${waits(one)}; sleep 0.2; echo done`);
  await openWhen(
    one,
    () => one.notes.some(({ event }) => event === 'checkpoint-not-kept'),
    'it is told',
  );
  const outcome = await ended;
  assert.deepEqual([outcome.ok, outcome.tail], [true, 'done\n']);
  const told = one.notes
    .filter(({ event }) => event === 'checkpoint-not-kept')
    .map(({ message }) => message);
  assert.match(told[0] ?? 'nothing', /^could not store a checkpoint of \w+: EEXIST/);
  assert.equal(new Set(told).size, told.length);
});

test('a module that does not enable checkpoints has no checkpoint directory [full]', async (t) => {
  const one = lab(t);
  const action: ModuleAction = { type: 'run', command: 'echo "[${SKEIN_CHECKPOINT_DIR-}]"' };
  assert.equal((await one.run(command(action.command))).tail, '[]\n');
});

test('checkpointing does not start if the execution ends while its inputs are staged', async (t) => {
  const work = temporaryFolder(t);
  const checkpoints = new Checkpoints({
    head: { folder: 'state', everyMs: 1, files: [] },
    work,
    copyFolder: (n) => join(work, String(n)),
    taken: () => {},
  });
  t.after(() => checkpoints.stop());
  await assert.rejects(checkpoints.start(AbortSignal.abort()), { name: 'AbortError' });
  assert.deepEqual(readdirSync(work), []);
});

for (const code of ['NODE_STOPPING', 'MODULE_TIMEOUT', 'MODULE_CANCELLED'] as const)
  test(`after ${code}, the final checkpoint is either saved or reported as unsaved [full]`, async (t) => {
    const one = lab(t);
    const options = { spec: { checkpoint: { folder: 'state', everyMs: 3_600_000 } } };
    const write = 'printf last > state/n';
    const idle = `: > ${one.gate}; while :; do sleep 0.05 & wait; done`;
    const source = `
      import { once } from 'node:events';
      import { writeFileSync } from 'node:fs';
      export async function work({ checkpointDir, signal }) {
        writeFileSync(${JSON.stringify(one.gate)}, '');
        await once(signal, 'abort');
        writeFileSync(checkpointDir + '/n', 'last');
      }`;
    for (const [execution, expected] of [
      [command(`trap '${write}; exit 0' TERM; ${idle}`, options), ['last']],
      [command(`trap 'exit 143' TERM; ${write}; ${idle}`, options), []],
      [bundled(source, 'work', options), ['last']],
      [command(`${write}; ${idle}`, options), []],
    ] as const) {
      const ended = new Promise<Outcome>((resolve) =>
        one.executor.start(execution, resolve, (ref) => one.kept.push(ref)),
      );
      assert.ok(await until(() => existsSync(one.gate)));
      rmSync(one.gate);
      one.executor.cancel(execution.fence, 'grace', code);
      const { error, tail } = await ended;
      const saved = await Promise.all(one.kept.splice(0).map(({ cid }) => one.node.files(cid)));
      const texts = saved.flat().map(({ cid }) => readFileSync(pathOf(one, cid), 'utf8'));
      const isCancelled = code === 'MODULE_CANCELLED';
      assert.deepEqual([error?.code, texts], [code, isCancelled ? [] : expected]);
      const unsaved = isCancelled ? /cancellation were not saved/ : /not saved.*may be incomplete/;
      assert.match(tail, texts.length > 0 ? /saving the checkpoint/ : unsaved);
    }
  });

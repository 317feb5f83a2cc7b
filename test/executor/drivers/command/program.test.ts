/** The program of `skein exec` behaves the same, however a node starts it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import test, { type TestContext } from 'node:test';
import {
  invocationSpecOf,
  MIRROR,
  type Invocation,
} from '../../../../src/cli/commands/exec/invocation.ts';
import { SOURCE_VARIABLE } from '../../../../src/core/cell/spec/files/source.ts';
import type { BlobFile, InvocationSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { listedPath, numberedValue } from '../../../../src/core/lib/paths/exec-item.ts';
import { hasReliableStamps } from '../../../../src/executor/workdir/file-stamps.ts';
import { executorFileStore } from '../../../../src/executor/node/executor-file-store.ts';
import { canSandbox } from '../../../../src/executor/capabilities/bubblewrap.ts';
import { importFile } from '../../../../src/io/blobs/import-file.ts';
import { evaluateEnv } from '../../../../src/pipeline/expressions/expressions.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { decodeTree } from '../../../../src/protocol/blobs/tree-codec.ts';
import { testBlobs } from '../../../support/node-blobs.ts';
import {
  bench,
  command,
  hasLaunchers,
  lives,
  runOn,
  temporaryFolder,
  until,
} from '../../harness.ts';

/** The reason to skip each way of starting a program. */
const ways = {
  'a launcher': !hasLaunchers && 'needs Perl on Linux',
  'a shell': false,
  'a sandbox': !(await canSandbox(process.env['PATH'] ?? '')) && 'needs bubblewrap',
} as const;

const NUMBER = 18;
const marks = { mode: 0o750, changedUs: 1_500_000_000_000_000 };

interface Options extends Partial<Invocation> {
  /** The item. With `content`, it is a file. */
  readonly item?: string;
  readonly content?: string;
  /** The files of `--in` and `--stdin`, by their paths in the working directory. */
  readonly sent?: Readonly<Record<string, string | Buffer>>;
  readonly spec?: Partial<InvocationSpec>;
}

function lab(t: TestContext, way: keyof typeof ways) {
  const { store } = testBlobs(join(temporaryFolder(t), 'blobs'));
  const files = executorFileStore(store);
  const { executor } = bench(t, {
    files,
    evaluate: evaluateEnv,
    ...(way === 'a shell' && { maxLaunchers: 0 }),
  });
  const put = async (path: string, content: string | Buffer): Promise<BlobFile> => {
    const { cid, size } = await importFile(store, Readable.from([Buffer.from(content)]));
    return { path, cid, size, executable: true, marks };
  };
  const executionOf = async (words: string[], options: Options = {}): Promise<Execution> => {
    const { item: argument, content, sent = {} } = options;
    const typed: Invocation = {
      words,
      isShell: words.length === 1,
      env: new Map(),
      directory: MIRROR,
      directories: [],
      hasStdin: 'stdin' in sent,
      capturesStdout: true,
      ...options,
    };
    const invocation = {
      ...invocationSpecOf(typed, argument !== undefined, true),
      ...options.spec,
    };
    const item = { argument: argument ?? '', number: NUMBER };
    const file = content === undefined ? null : await put(listedPath(item, marks.mode), content);
    const value = file ? null : invocation.isNumbered ? numberedValue(item) : item.argument;
    const source = await Promise.all(Object.entries(sent).map((entry) => put(...entry)));
    const outputs = ['files', 'stdout'].map((name) => ({ name, pattern: name, optional: true }));
    return command('exit 99', {
      spec: {
        invocation,
        // A stored run may have this variable, which the program must not get.
        env: { EXEC_ITEM: 'stored' },
        files: { inputs: [], outputs },
        outputsOnFailure: true,
        sandbox: way === 'a sandbox',
      },
      inputs: [{ variable: SOURCE_VARIABLE, single: false, files: source }],
      ...(argument !== undefined && { item: { index: 0, value, file } }),
    });
  };
  const read = (outcome: Outcome, output: string): Buffer => {
    const ref = outcome.files?.[output];
    return ref === undefined || ref.count === 0 ? Buffer.of() : readFileSync(files.pathOf(ref.cid));
  };
  const run = async (words: string[], options?: Options) => {
    const outcome = await runOn(executor, await executionOf(words, options));
    const tree = read(outcome, 'files');
    const listed = tree.length === 0 ? [] : decodeTree(tree);
    const bytes = read(outcome, 'stdout');
    const paths = listed.map(({ path }) => path.slice(MIRROR.length + 1));
    return { ...outcome, bytes, stdout: bytes.toString(), paths };
  };
  return { executor, executionOf, run };
}

const PLACEHOLDERS = ['{}', '{/}', '{//}', '{/.}', '{.}'];
const ITEMS = [
  ...'a.txt a a.tar.gz d/a.txt v1.2/a v1.2/a.b/c.d a. d/a. ./a.b ../a.b ../../a . ..'.split(' '),
  ...'.rc d/.rc .rc.old ..a .d/a d/ d.e/ d/e// d//a.b / // /a /a.b/ //a/b ./ ../'.split(' '),
  'a b/c d.e f',
  ' a ',
  `it's/"a".b`,
  '$(id)/`id`.*',
  '[a]/*.?',
  String.raw`a\b/c\.d`,
  '-n/é.ü',
  '12 34',
];
const lacksParallel =
  !String(spawnSync('parallel', ['--version']).stdout).startsWith('GNU parallel') &&
  'needs GNU parallel';

for (const [name, skip] of Object.entries(ways)) {
  const way = name as keyof typeof ways;

  test(
    `placeholders mean what they mean in GNU parallel, through ${way} [full]`,
    { skip: skip || lacksParallel },
    async (t) => {
      const { run } = lab(t, way);
      const words = ['printf', '%s|', ...PLACEHOLDERS.map((each) => `<${each}>`)];
      const theirs = spawnSync('parallel', ['--will-cite', '--plain', '-kq', ...words], {
        input: ITEMS.join('\n'),
        encoding: 'utf8',
        env: { PATH: process.env['PATH'], HOME: temporaryFolder(t) },
      }).stdout.split('|');
      assert.equal(theirs.length, ITEMS.length * PLACEHOLDERS.length + 1);
      for (const item of ITEMS) {
        const expected = theirs.splice(0, PLACEHOLDERS.length);
        // Unlike GNU parallel, Skein keeps such a name in `{.}`.
        if (/(?:^|\/)\.[^./]*$/.test(item)) expected[PLACEHOLDERS.indexOf('{.}')] = `<${item}>`;
        assert.equal((await run(words, { item })).stdout, `${expected.join('|')}|`);
      }
    },
  );

  test(
    `a program gets its item, files and environment through ${way} [full]`,
    { skip },
    async (t) => {
      const { run } = lab(t, way);
      const script = `printf '%s|' {#} \${#} {} {//} "$(cat {})" "$A" "\${EXEC_ITEM-}" "\${PWD#"$SKEIN_WORK_DIR"}" "$(ls -l {} | cut -c-10)" "$(date -r {} +%s)"; ls -d o`;
      const { stdout, tail } = await run([script], {
        item: '../d e/a.b',
        content: 'text',
        directory: `${MIRROR}/here`,
        directories: [`${MIRROR}/here/o`],
        env: new Map([['A', "it's = ${{ a }}\n."]]),
      });
      assert.equal(
        stdout,
        `${NUMBER}|0|../d e/a.b|../d e|text|it's = \${{ a }}\n.||/${MIRROR}/here|-rwxr-x---|1500000000|o\n`,
        tail,
      );
      assert.equal((await run(['echo', '{#}:{}'], { item: '1  2' })).stdout, `${NUMBER}:1  2\n`);
      const twice = { item: 'a', content: 'same', sent: { [`${MIRROR}/a`]: 'same' } };
      assert.equal((await run(['cat', '{}'], twice)).stdout, 'same');
      const limit = await runOn(bench(t).executor, command('ulimit -n'));
      assert.equal((await run(['ulimit -n'])).stdout, limit.tail);
    },
  );

  test(`standard output is captured byte for byte through ${way} [full]`, { skip }, async (t) => {
    const { run } = lab(t, way);
    const stdin = randomBytes(1_000_000);
    assert.ok((await run(['cat', '-'], { sent: { stdin } })).bytes.equals(stdin));
    const mixed = 'echo 1; echo 2 > /dev/stdout; echo e >&2; (sleep 0.7; echo 3) & exit 4';
    assert.partialDeepStrictEqual(await run([mixed]), {
      stdout: '1\n2\n3\n',
      tail: 'e\n',
      exitCode: 4,
    });
    const logged = await run(['echo', 'a'], { capturesStdout: false });
    assert.deepEqual([logged.stdout, logged.tail], ['', 'a\n']);
  });

  test(
    `a program is found, and fails, as in a shell through ${way} [full]`,
    { skip },
    async (t) => {
      const { run } = lab(t, way);
      const sent = { [`${MIRROR}/bin/plain`]: 'echo "no #! $1"', [`${MIRROR}/lost`]: '#!/lost\n' };
      const env = new Map([['PATH', 'absent:bin']]);
      assert.equal((await run(['plain', 'a'], { sent, env })).stdout, 'no #! a\n');
      for (const [codes, ...words] of [
        [[127], 'absent', 'a'],
        [[126], './bin', 'a'],
        [[126, 127], './lost', 'a'],
        [[137], 'kill -9 $$'],
      ] as const) {
        const { exitCode, error } = await run([...words], { sent });
        assert.ok((codes as readonly unknown[]).includes(exitCode), `${words[0]}: ${exitCode}`);
        assert.equal(error?.code, 'MODULE_EXIT');
      }
    },
  );

  test(`cancelling ends a program that was started through ${way} [full]`, { skip }, async (t) => {
    const { executor, executionOf } = lab(t, way);
    const running = await executionOf(['echo "$$" >&2; exec sleep 600']);
    const ended = runOn(executor, running);
    let pid = 0;
    const look = (): boolean => {
      executor.readLog(running.fence, 0, 100, (piece) => {
        pid = Number(Buffer.from(piece?.bytes ?? []).toString());
      });
      return pid > 0;
    };
    assert.ok(await until(look));
    executor.cancel(running.fence, 'grace', 'MODULE_CANCELLED');
    assert.equal((await ended).error?.code, 'MODULE_CANCELLED');
    assert.ok(await until(() => !lives(pid)));
  });
}

test('empty standard output is not stored [full]', async (t) => {
  for (const way of ['a launcher', 'a shell'] as const)
    assert.equal((await lab(t, way).run(['true'])).files?.['stdout']?.count, 0);
});

test(
  'only files that are certain to be unchanged are left out of the result [full]',
  { skip: !hasReliableStamps(tmpdir()) && 'the temporary directory can miss a change' },
  async (t) => {
    const { run } = lab(t, 'a launcher');
    const names = ['same', 'edited', 'mode', 'moved', 'swapped', 'target'];
    const sent = Object.fromEntries(names.map((each) => [`${MIRROR}/${each}`, each]));
    const script = `printf EDITED 1<> edited; touch -r same edited; chmod 600 mode; mv moved swapped; ln -s target link; cat {} same > new`;
    const options = { sent, item: 'item', content: 'item' };
    const changed = ['edited', 'link', 'mode', 'new', 'swapped', 'target'];
    assert.deepEqual((await run([script], options)).paths, changed);
    assert.deepEqual((await run(['cat', '{}'], options)).paths, []);
    const all = await run(['cat', '{}'], { ...options, spec: { omitsUnchanged: false } });
    assert.deepEqual(all.paths, [...names, 'item'].toSorted());
  },
);

test('an entry that cannot be an artifact fails the program, but its other files are kept [full]', async (t) => {
  const script = `mkdir -p venv/bin; ln -s /bin/sh venv/bin/python; ln -s absent broken; ln -s . loop; mkfifo pipe; touch 'a\\b' setuid venv/cfg result; chmod u+s setuid`;
  const { error, paths } = await lab(t, 'a launcher').run([script]);
  assert.equal(error?.code, 'MODULE_OUTPUT');
  assert.deepEqual(paths, ['result', 'venv/cfg']);
});

test(
  'a program reuses the directory of an earlier one, but never sees its files [full]',
  { skip: ways['a launcher'] },
  async (t) => {
    const { run } = lab(t, 'a launcher');
    // The inode of a deleted directory is often reused, but its time of birth is not.
    const look = 'cd "$SKEIN_WORK_DIR/.."; find . -name "left*"; stat -c "%i %w" .';
    const seen = new Set<string>();
    const leave = async (where: string): Promise<boolean> => {
      const { ok, stdout } = await run([`(${look}); touch "${where}/left"`]);
      assert.ok(ok);
      assert.doesNotMatch(stdout, /left/);
      return seen.size === seen.add(stdout).size;
    };
    for (let count = 0; !(await leave('.')); count++) assert.ok(count < 100, 'none was reused');
    const places = ['$SKEIN_INPUT_DIR', '$SKEIN_OUTPUT_DIR', '$SKEIN_WORK_DIR/..', '..', '.', '.'];
    for (const where of places) await leave(where);
  },
);

test('an invocation with a path outside the working directory is refused [full]', async (t) => {
  const { run } = lab(t, 'a launcher');
  const outside = join(temporaryFolder(t), 'outside');
  for (const options of [
    { spec: { stdout: outside } },
    { spec: { directories: ['../outside'] } },
    { item: '../../../../../outside', content: '' },
  ]) {
    const { error } = await run(['echo', 'a'], options);
    assert.match(error!.message, /is not a path in the working directory/);
  }
  assert.ok(!existsSync(outside));
});

test('the executor reports the end of the processes once, before the outcome [full]', async (t) => {
  const { executor, executionOf } = lab(t, 'a launcher');
  const events: string[] = [];
  const running = await executionOf(['echo', 'a']);
  await new Promise((resolve) => {
    executor.start(running, resolve, undefined, () => events.push('exited'));
  });
  assert.deepEqual(events, ['exited']);
});

/** Inputs and outputs on real processes, including files that must be refused as outputs. */
import assert from 'node:assert/strict';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { SOURCE_VARIABLE } from '../../../src/core/cell/spec/files/source.ts';
import type { BlobFile, ModuleFiles, Outcome } from '../../../src/core/cell/spec/types.ts';
import type { DirectoryBlobStore } from '../../../src/io/blobs/directory-store.ts';
import { importFile, moveFilesIn } from '../../../src/io/blobs/import-file.ts';
import { SEAL } from '../../../src/io/blobs/layout.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { isSkeinError, SkeinError } from '../../../src/errors.ts';
import type { ProcessExecutor } from '../../../src/executor/node/executor.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import type { BlobFileStore } from '../../../src/executor/node/files.ts';
import { FILES_PER_LINE } from '../../../src/executor/shared/limits.ts';
import { hasReliableStamps } from '../../../src/executor/workdir/file-stamps.ts';
import { Placer } from '../../../src/executor/workdir/place-files.ts';
import { placeInputs } from '../../../src/executor/hooks/inputs.ts';
import type { Execution, ExecutionInput } from '../../../src/ports/executor.ts';
import { BLOB_BYTES_MAX } from '../../../src/protocol/limits.ts';
import { testBlobs, type TestBlobs } from '../../support/node-blobs.ts';
import { allowsAnyBytesInNames } from '../../support/portable.ts';
import { bench, bundled, command, until } from '../harness.ts';

interface Lab extends TestBlobs {
  readonly folder: string;
  readonly executor: ProcessExecutor;
  readonly run: (execution: Execution) => Promise<Outcome>;
  readonly execute: (
    text: string,
    files?: Partial<ModuleFiles>,
    inputs?: readonly ExecutionInput[],
  ) => Promise<Outcome>;
}

/** Waits until the directories of the executions are gone. They are deleted in the background. */
async function assertCleanedUp({ folder }: Lab): Promise<void> {
  const leftovers = (): string[] =>
    readdirSync(folder)
      .flatMap((supervisor) => readdirSync(join(folder, supervisor)))
      .filter((name) => /^[tx]/.test(name));
  await until(() => leftovers().length === 0);
  assert.deepEqual(leftovers(), []);
}

function lab(t: TestContext, shelf: Partial<BlobFileStore> = {}): Lab {
  const folder = mkdtempSync(join(tmpdir(), 'skein-files-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const blobs = testBlobs(join(folder, 'blobs'));
  const { run, workDir, executor } = bench(t, {
    files: { ...executorFileStore(blobs.store), ...shelf },
  });
  const execute = (
    text: string,
    files: Partial<ModuleFiles> = {},
    inputs: readonly ExecutionInput[] = [],
  ): Promise<Outcome> =>
    run(command(text, { spec: { files: { inputs: [], outputs: [], ...files } }, inputs }));
  return { ...blobs, folder: workDir, executor, run, execute };
}

async function put(
  store: DirectoryBlobStore,
  path: string,
  bytes: Uint8Array | string,
  executable = false,
): Promise<BlobFile> {
  const { cid, size } = await importFile(store, Readable.from([Buffer.from(bytes)]));
  return { path, cid, size, executable };
}

async function text(lab: Lab, outcome: Outcome, output: string): Promise<string> {
  const { content } = await lab.node.open(outcome.files?.[output]?.cid ?? '');
  return Buffer.concat(await content.toArray()).toString();
}

test('a literal output path produces one file, and a glob pattern produces a file list', async (t) => {
  const one = lab(t);
  const outcome = await one.execute(
    `mkdir -p out/deep; printf a > out/a; printf bb > 'out/deep/b c'; printf ü > "out/$(printf 'new\\nline ü')"; printf log > log; printf '#!/bin/sh' > tool; chmod +x tool`,
    {
      outputs: [
        { name: 'parts', pattern: 'out/**' },
        { name: 'log', pattern: 'log' },
        { name: 'tool', pattern: 'tool' },
        { name: 'again', pattern: '{log,tool}' },
      ],
    },
  );
  assert.equal(outcome.error, null);
  const { parts, log, tool, again } = outcome.files ?? {};
  assert.deepEqual([parts?.kind, parts?.count, parts?.size], ['tree', 3, 5]);
  assert.deepEqual(
    (await one.node.files(parts?.cid ?? '')).map(({ path, size, executable }) => [
      path,
      size,
      executable,
    ]),
    [
      ['out/a', 1, false],
      ['out/deep/b c', 2, false],
      ['out/new\nline ü', 2, false],
    ],
  );
  assert.deepEqual(
    [log?.kind, log?.name, tool?.kind, again?.kind, again?.count],
    ['file', 'log', 'program', 'tree', 2],
  );
  assert.equal(await text(one, outcome, 'log'), 'log');
  await assertCleanedUp(one);
});

test('deduplicates identical content and identical file lists [full]', async (t) => {
  const one = lab(t);
  const outputs = [{ name: 'o', pattern: '*' }];
  const first = await one.execute('printf same > a; printf same > b', { outputs });
  const second = await one.execute('printf same > b; printf same > a', { outputs });
  assert.equal(first.files?.['o']?.cid, second.files?.['o']?.cid);
  assert.equal(one.node.list().length, 4, 'the bytes, the list, and the times of both');
});

test('environment variables point to the inputs, and writing to an input never changes its blob [full]', async (t) => {
  const one = lab(t);
  const big = await put(one.store, 'big', new Uint8Array(600_000).fill(7));
  const small = await put(one.store, 'deep/with space', 'small');
  const tool = await put(one.store, 'tool', '#!/bin/sh\necho tool ran', true);
  const files = {
    inputs: [
      { variable: 'ALL', module: 0, output: 'a' },
      { variable: 'TOOL', module: 0, output: 'b' },
    ],
  };
  const outcome = await one.execute(
    '"$TOOL"; cat "$ALL/deep/with space"; echo; wc -c < "$ALL/big" | xargs; ls "$SKEIN_INPUT_DIR"; rm -f "$ALL/big"; echo new > "$ALL/big"; echo more >> "$TOOL"',
    files,
    [
      { variable: 'ALL', single: false, files: [big, small] },
      { variable: 'TOOL', single: true, files: [tool] },
    ],
  );
  assert.equal(outcome.tail.replaceAll(/ +/g, ' '), 'tool ran\nsmall\n600000\nALL\nTOOL\n');
  assert.equal(await one.node.verify(big.cid), true);
  assert.equal(statSync(join(one.store.path, 'whole', big.cid)).mode & 0o222, 0);
});

test(
  'a module that runs as root cannot change a blob by writing to its input [full]',
  { skip: process.getuid?.() !== 0 && 'needs root' },
  async (t) => {
    const one = lab(t);
    const big = await put(one.store, 'big', new Uint8Array(600_000).fill(7));
    const outcome = await one.execute(
      'printf wrong >> "$IN"',
      { inputs: [{ variable: 'IN', module: 0, output: 'a' }] },
      [{ variable: 'IN', single: true, files: [big] }],
    );
    assert.equal(outcome.error, null);
    assert.equal(statSync(join(one.store.path, 'whole', big.cid)).size, 600_000);
    assert.equal(await one.node.verify(big.cid), true);
  },
);

test('detects a blob modified through a hard link [full]', async (t) => {
  const one = lab(t);
  const big = await put(one.store, 'big', new Uint8Array(600_000).fill(7));
  const source = join(one.store.path, 'whole', big.cid);
  const target = join(one.folder, 'in');
  const placed = await placeInputs(
    target,
    [{ variable: 'IN', single: true, files: [{ path: 'big', source, executable: false }] }],
    new AbortController().signal,
    { placer: new Placer(true, 0) },
  );
  const linked = statSync(source).nlink > 1;
  assert.equal(placed.changed(), '');
  const file = placed.variables['IN'] ?? '';
  chmodSync(file, 0o600);
  appendFileSync(file, 'x');
  assert.equal(placed.changed(), linked ? source : '');
  assert.equal((await one.node.fetch(big.cid, { waitMs: 500 })).whole, !linked);
});

test('warns that a hard-linked input has a fixed modification time', async (t) => {
  const one = lab(t);
  const { cid } = await put(one.store, 'big', new Uint8Array(600_000).fill(7));
  const files = [{ path: 'big', source: join(one.store.path, 'whole', cid), executable: false }];
  for (const links of [true, false]) {
    const { variables, warning } = await placeInputs(
      join(one.folder, `in-${links}`),
      [{ variable: 'IN', single: true, files }],
      new AbortController().signal,
      { placer: new Placer(links, 0) },
    );
    const isShared = statSync(variables['IN']!).nlink > 1;
    assert.match(warning, isShared ? /input IN.big is shared.*dated 2000-01-01/ : /^$/);
  }
});

test('a large Python pickle input is hard-linked without a warning', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-pickle-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const source = join(folder, 'blob');
  writeFileSync(source, new Uint8Array(5_000_000));
  utimesSync(source, SEAL, SEAL);
  const files = [{ path: 'pickle', source, executable: false }];
  const place = async (variable: string, placer: Placer): Promise<[boolean, string]> => {
    const inputs = [{ variable, single: true, files }];
    const placed = await placeInputs(folder, inputs, new AbortController().signal, { placer });
    return [statSync(placed.variables[variable]!).nlink > 1, placed.warning];
  };
  // A file system that can clone files needs no links.
  const [links] = await place('LINKED', new Placer(true, 0));
  assert.deepEqual(await place(`SKEIN_CALL_${'A'.repeat(32)}`, new Placer(false)), [links, '']);
  assert.deepEqual(await place('OTHER', new Placer(false)), [false, '']);
});

test('enforces Windows file name restrictions only on Windows', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-names-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const source = join(folder, 'source');
  writeFileSync(source, 'x');
  utimesSync(source, SEAL, SEAL);
  const place = (paths: readonly string[], platform: NodeJS.Platform): Promise<unknown> =>
    placeInputs(
      join(folder, platform),
      [
        {
          variable: 'IN',
          single: false,
          files: paths.map((path) => ({ path, source, executable: false })),
        },
      ],
      new AbortController().signal,
      { platform },
    );
  const bad = [
    ['CON', /reserved device name/],
    ['d/nul.txt', /reserved device name/],
    ['com1', /reserved device name/],
    ['a.', /ends with a dot or a space/],
    ['a ', /ends with a dot/],
    ['a:b', /contains ":"/],
    ['q?', /contains "\?"/],
    ['new\nline', /contains "\\n"/],
  ] as const;
  for (const [name, says] of bad) {
    await assert.rejects(
      place([name], 'win32'),
      (error) =>
        isSkeinError(error, 'MODULE_INPUT') &&
        says.test(error.message) &&
        error.message.includes('input IN'),
    );
    await place([name], 'linux');
  }
  await assert.rejects(place(['Makefile', 'makefile'], 'win32'), /differs only in case/);
  await place(['console', 'com10', 'null', 'd.d/x', 'ü'], 'win32');
});

test('a module still succeeds if the supervisor dies while its outputs are stored [full]', async (t) => {
  const started = Promise.withResolvers<void>();
  const go = Promise.withResolvers<void>();
  const own: { shelf?: BlobFileStore } = {};
  const one = lab(t, {
    takeFiles: async (files) => {
      started.resolve();
      await go.promise;
      return own.shelf!.takeFiles(files);
    },
  });
  own.shelf = executorFileStore(one.store);
  const outcome = one.execute('printf kept > o', { outputs: [{ name: 'o', pattern: 'o' }] });
  await started.promise;
  const killed = one.executor.supervisorPid!;
  process.kill(killed, 'SIGKILL');
  while (one.executor.supervisorPid === killed) await setImmediate();
  // The next module runs in a new supervisor, which deletes the old one's directory.
  assert.equal((await one.execute('true')).ok, true);
  go.resolve();
  const ended = await outcome;
  assert.equal(ended.error, null);
  assert.equal(await text(one, ended, 'o'), 'kept');
  assert.deepEqual(
    readdirSync(one.folder).filter((name) => name.startsWith('taken-')),
    [],
  );
});

test('an input can also be an output [full]', async (t) => {
  const one = lab(t);
  const big = await put(one.store, 'big', new Uint8Array(600_000).fill(7));
  const outcome = await one.execute(
    'ln "$IN" same; cp "$IN" copy',
    {
      inputs: [{ variable: 'IN', module: 0, output: 'a' }],
      outputs: [
        { name: 'same', pattern: 'same' },
        { name: 'copy', pattern: 'copy' },
      ],
    },
    [{ variable: 'IN', single: true, files: [big] }],
  );
  assert.equal(outcome.error, null);
  assert.deepEqual(
    [outcome.files?.['same']?.cid, outcome.files?.['copy']?.cid],
    [big.cid, big.cid],
  );
  assert.equal(await one.node.verify(big.cid), true);
});

const wrong: readonly (readonly [what: string, script: string, pattern: string, says: RegExp])[] = [
  ['a missing file', 'true', 'out/*', /output "o": no file matches "out\/\*"/],
  ['only an empty directory', 'mkdir out', 'out', /no file matches/],
  [
    'a symlink to a directory',
    'mkdir a; printf x > a/b; ln -s a out',
    'ou*',
    /output "o": "out" is a symlink to a directory that is outside the output or contains the link: replace it/,
  ],
  [
    'a deleted working directory',
    'rm -r "$PWD"',
    'out',
    /the module deleted its working directory/,
  ],
  [
    'a symlink out of the working directory',
    'ln -s /etc/passwd out',
    'out',
    /points outside the working directory/,
  ],
  ['a dangling symlink', 'ln -s nowhere out', 'out', /a broken symlink/],
  [
    'a symlinked directory',
    'ln -s / out',
    'out/etc/passwd',
    /points outside the working directory/,
  ],
  ['a pipe', 'mkfifo out', 'out', /neither a regular file nor a symlink/],
  ['a path outside the working directory', 'true', '../output', /is not a valid output path/],
  ['an absolute path', 'true', '/etc/passwd', /is not a valid output path/],
  [
    'a name that is not UTF-8',
    `printf x > "$(printf 'a\\377')"`,
    '*',
    /output "o": "a\ufffd" has a name that is not UTF-8: rename it/,
  ],
  ['a name with a backslash', `printf x > 'a\\b'`, '*', /has a backslash in its name/],
];

for (const [what, script, pattern, says] of wrong) {
  test(`an output that cannot be stored fails the module: ${what} [full]`, async (t) => {
    if (what.includes('not UTF-8') && !allowsAnyBytesInNames())
      return t.skip('needs a Linux file system that allows names other than UTF-8');
    const outcome = await lab(t).execute(script, { outputs: [{ name: 'o', pattern }] });
    assert.equal(outcome.error?.code, 'MODULE_OUTPUT');
    assert.match(outcome.error.message, says);
    assert.equal(outcome.files, undefined);
  });
}

test('an output that names a directory includes all its contents [full]', async (t) => {
  const one = lab(t);
  const outcome = await one.execute(
    'mkdir -p site/deep alone; printf a > site/a; printf b > site/deep/b; printf c > alone/c',
    {
      outputs: [
        { name: 'site', pattern: 'site' },
        { name: 'slash', pattern: './site/' },
        { name: 'alone', pattern: 'alone' },
        { name: 'all', pattern: '.' },
      ],
    },
  );
  assert.equal(outcome.error, null);
  const paths = async (output: string): Promise<string[]> =>
    (await one.node.files(outcome.files?.[output]?.cid ?? '')).map(({ path }) => path);
  assert.deepEqual(
    [await paths('site'), await paths('slash'), await paths('alone')],
    [['site/a', 'site/deep/b'], ['site/a', 'site/deep/b'], ['alone/c']],
  );
  assert.deepEqual(await paths('all'), ['alone/c', 'site/a', 'site/deep/b']);
});

test('artifacts preserve empty files, sparse files and names with special characters [full]', async (t) => {
  const one = lab(t);
  const names = ['leer', '-rf', 'ünï ☃', 'a\nb', "quo'te", '$HOME', '*'];
  const outcome = await one.execute(
    `mkdir d; cd d; ${names.map((name) => `: > ${JSON.stringify(name).replaceAll('$', '\\$').replaceAll('\\n', '\n').replace(/^"-/, '"./-')}`).join('; ')}; dd if=/dev/null of=../sparse bs=1024 seek=5120; printf end >> ../sparse`,
    {
      outputs: [
        { name: 'd', pattern: 'd/*' },
        { name: 'sparse', pattern: 'sparse' },
      ],
    },
  );
  assert.equal(outcome.error, null);
  const { d, sparse } = outcome.files ?? {};
  const files = await one.node.files(d?.cid ?? '');
  assert.deepEqual(
    Object.fromEntries(files.map(({ path, size }) => [path, size])),
    Object.fromEntries(names.map((name) => [`d/${name}`, 0])),
  );
  assert.equal(sparse?.size, 5 * 1024 * 1024 + 3);
  const inputs = [
    { variable: 'D', single: false, files },
    {
      variable: 'S',
      single: true,
      files: [{ path: 'sparse', cid: sparse.cid, size: sparse.size, executable: false }],
    },
  ];
  const back = await one.execute(
    'find "$D/d" -type f | wc -l; wc -c < "$S"; tail -c 3 "$S"',
    { inputs: inputs.map(({ variable }) => ({ variable, module: 0, output: 'a' })) },
    inputs,
  );
  // The name that contains a newline counts as two lines.
  assert.equal(back.tail.replaceAll(' ', ''), `${names.length + 1}\n5242883\nend`);
});

test('rejects a file over the blob size limit without reading it', async (t) => {
  const one = lab(t);
  const file = join(one.folder, 'huge');
  writeFileSync(file, '');
  truncateSync(file, BLOB_BYTES_MAX + 1);
  await assert.rejects(moveFilesIn(one.store, [file]), (error) =>
    isSkeinError(error, 'BLOB_TOO_LARGE'),
  );
});

test('output collection follows a symlink within the working directory [full]', async (t) => {
  const one = lab(t);
  const outcome = await one.execute('printf x > real.1; ln -s real.1 real', {
    outputs: [{ name: 'o', pattern: 'real*' }],
  });
  assert.equal(outcome.error, null);
  assert.deepEqual(
    (await one.node.files(outcome.files?.['o']?.cid ?? '')).map(({ path }) => path),
    ['real', 'real.1'],
  );
});

test('a failed module produces no artifacts [full]', async (t) => {
  const one = lab(t);
  const outcome = await one.execute('printf x > o; exit 3', {
    outputs: [{ name: 'o', pattern: 'o' }],
  });
  assert.equal(outcome.error?.code, 'MODULE_EXIT');
  assert.deepEqual(one.node.list(), []);
});

test('reports INPUT_MISSING if an input was deleted before the module started [full]', async (t) => {
  const one = lab(t);
  const gone = await put(one.store, 'gone', 'x');
  await one.node.remove(gone.cid);
  const outcome = await one.execute(
    'true',
    { inputs: [{ variable: 'IN', module: 0, output: 'a' }] },
    [{ variable: 'IN', single: true, files: [gone] }],
  );
  assert.equal(outcome.error?.code, 'INPUT_MISSING');
  assert.match(
    outcome.error?.message ?? '',
    /was deleted from this node before the module started/,
  );
});

test('rejects an input that was modified after it was fetched [full]', async (t) => {
  for (const size of [10, 600_000]) {
    const one = lab(t);
    const input = await put(one.store, 'written', new Uint8Array(size).fill(7));
    const source = join(one.store.path, 'whole', input.cid);
    chmodSync(source, 0o600);
    appendFileSync(source, 'x');
    const outcome = await one.execute(
      'true',
      { inputs: [{ variable: 'IN', module: 0, output: 'a' }] },
      [{ variable: 'IN', single: true, files: [input] }],
    );
    assert.equal(outcome.error?.code, 'INPUT_MISSING');
    assert.match(outcome.error?.message ?? '', /was modified before the module started/);
  }
});

test('a module can have a thousand input and output files [full]', async (t) => {
  const one = lab(t);
  const outcome = await one.execute(
    'mkdir d; for i in $(seq 1000); do echo $((i % 50)) > d/$i; done',
    { outputs: [{ name: 'o', pattern: 'd/*' }] },
  );
  assert.equal(outcome.files?.['o']?.count, 1000);
  const files = await one.node.files(outcome.files['o'].cid);
  assert.equal(new Set(files.map(({ cid }) => cid)).size, 50);
  const back = await one.execute(
    'ls "$IN/d" | wc -l; cat "$IN/d/7"',
    { inputs: [{ variable: 'IN', module: 0, output: 'a' }] },
    [{ variable: 'IN', single: false, files }],
  );
  assert.equal(back.tail.replaceAll(' ', ''), '1000\n7\n');
});

test('commands and functions receive every file in long input and checkpoint lists [full]', async (t) => {
  const one = lab(t);
  const file = await put(one.store, 'x', 'x');
  const other = await put(one.store, 'y', 'yy');
  const inputs: ExecutionInput[] = [
    {
      variable: 'MANY',
      single: false,
      files: Array.from({ length: 2 * FILES_PER_LINE + 1 }, (_, i) => ({
        ...file,
        path: `m/${i}`,
      })),
    },
    { variable: 'NONE', single: false, files: [] },
    { variable: 'ONE', single: true, files: [other] },
  ];
  const checkpoint = Array.from({ length: FILES_PER_LINE }, (_, i) => ({
    ...other,
    path: `c${i}`,
  }));
  const declared = inputs.map(({ variable }) => ({ variable, module: 0, output: 'a' }));
  const spec = {
    files: { inputs: declared, outputs: [] },
    checkpoint: { folder: 'kept', everyMs: 60_000 },
  };
  const { tail } = await one.run(
    command(
      'ls "$MANY/m" | wc -l; ls "$NONE" | wc -l; cat "$ONE"; ls "$SKEIN_CHECKPOINT_DIR" | wc -l',
      { spec, inputs, checkpoint },
    ),
  );
  assert.equal(tail.replaceAll(' ', ''), `${2 * FILES_PER_LINE + 1}\n0\nyy${FILES_PER_LINE}\n`);
  const source = `import { readdirSync, readFileSync } from 'node:fs';
    export const count = ({ inputs, checkpointDir }) => ({ many: readdirSync(inputs.MANY + '/m').length, one: readFileSync(inputs.ONE, 'utf8'), kept: readdirSync(checkpointDir).length });`;
  const { values } = await one.run(bundled(source, 'count', { spec, inputs, checkpoint }));
  assert.deepEqual(values, { many: 2 * FILES_PER_LINE + 1, one: 'yy', kept: FILES_PER_LINE });
});

test('an execution never starts if it is cancelled while its inputs are being sent [full]', async (t) => {
  const one = lab(t);
  const file = await put(one.store, 'x', 'x');
  const inputs: ExecutionInput[] = [
    {
      variable: 'IN',
      single: false,
      files: Array.from({ length: 10 * FILES_PER_LINE }, (_, i) => ({ ...file, path: String(i) })),
    },
  ];
  const outcome = one.execute(
    'echo begun',
    { inputs: [{ variable: 'IN', module: 0, output: 'a' }] },
    inputs,
  );
  await setImmediate();
  for (const fence of one.executor.running())
    one.executor.cancel(fence, 'grace', 'MODULE_CANCELLED');
  const { error, tail } = await outcome;
  assert.deepEqual([error?.code, tail], ['MODULE_CANCELLED', '']);
  assert.deepEqual(one.executor.running(), []);
});

test('an effectful module never starts if the lease expires while its inputs are being sent [full]', async (t) => {
  const one = lab(t);
  await one.execute('true');
  const file = await put(one.store, 'x', 'x');
  const inputs: ExecutionInput[] = [
    {
      variable: 'IN',
      single: false,
      files: Array.from({ length: 10 * FILES_PER_LINE }, (_, i) => ({ ...file, path: String(i) })),
    },
  ];
  const deadline = performance.now() + 50;
  one.executor.setFenceDeadline(deadline);
  const outcome = one.run(
    command('echo begun', {
      spec: {
        effectful: true,
        files: { inputs: [{ variable: 'IN', module: 0, output: 'a' }], outputs: [] },
      },
      inputs,
    }),
  );
  while (performance.now() <= deadline);
  one.executor.setFenceDeadline(performance.now() + 60_000);
  const { error, tail } = await outcome;
  assert.deepEqual([error?.code, tail], ['MODULE_FENCED', '']);
});

test('the next execution gets all its inputs after the supervisor dies while receiving them [full]', async (t) => {
  const one = lab(t);
  await one.execute('true');
  const file = await put(one.store, 'x', 'x');
  const inputs: ExecutionInput[] = [
    {
      variable: 'IN',
      single: false,
      files: Array.from({ length: 20 * FILES_PER_LINE }, (_, i) => ({ ...file, path: String(i) })),
    },
  ];
  const files = { inputs: [{ variable: 'IN', module: 0, output: 'a' }] };
  const lost = one.execute('true', files, inputs);
  await setImmediate();
  process.kill(one.executor.supervisorPid!, 'SIGKILL');
  assert.equal((await lost).error?.code, 'SUPERVISOR_LOST');
  assert.equal(
    (await one.execute('ls "$IN" | wc -l', files, inputs)).tail.trim(),
    String(20 * FILES_PER_LINE),
  );
});

test('deletes outputs that could not be stored as blobs [full]', async (t) => {
  const one = lab(t, {
    takeFiles: () => Promise.reject(new SkeinError('BLOB_DISK_FULL', 'no room')),
  });
  const outcome = await one.execute('printf x > o', { outputs: [{ name: 'o', pattern: 'o' }] });
  assert.equal(outcome.error?.code, 'NODE_EXHAUSTED');
  const half = await one.execute('printf x > o', {
    outputs: [
      { name: 'o', pattern: 'o' },
      { name: 'p', pattern: 'nothing' },
    ],
  });
  assert.equal(half.error?.code, 'MODULE_OUTPUT');
  await assertCleanedUp(one);
});

test('a module can be cancelled while its outputs are being stored [full]', async (t) => {
  let asked = (): void => undefined;
  const recording = new Promise<void>((resolve) => {
    asked = resolve;
  });
  const one = lab(t, { takeFiles: () => (asked(), new Promise(() => undefined)) });
  const outcome = one.execute('printf x > o', { outputs: [{ name: 'o', pattern: 'o' }] });
  await recording;
  for (const fence of one.executor.running())
    one.executor.cancel(fence, 'grace', 'MODULE_CANCELLED');
  assert.equal((await outcome).error?.code, 'MODULE_CANCELLED');
});

test('stores an output file that has no read or write permission', async (t) => {
  const one = lab(t);
  const file = join(one.folder, 'locked');
  writeFileSync(file, 'x');
  chmodSync(file, 0);
  const user = process.geteuid?.();
  if (user === 0) {
    // Root bypasses permissions, so use an unprivileged user.
    for (const name of [
      one.folder,
      file,
      one.store.path,
      ...readdirSync(one.store.path).map((entry) => join(one.store.path, entry)),
    ])
      chownSync(name, 65_534, 65_534);
    chmodSync(join(one.store.path, '..'), 0o755);
    process.seteuid?.(65_534);
  }
  try {
    assert.equal((await moveFilesIn(one.store, [file]))[0]?.size, 1);
  } finally {
    if (user === 0) process.seteuid?.(0);
  }
});

test('a literal output path matches a file with special characters in its name [full]', async (t) => {
  const outcome = await lab(t).execute(`printf x > 'logo@2x (1)+!.png'`, {
    outputs: [{ name: 'o', pattern: 'logo@2x (1)+!.png' }],
  });
  assert.deepEqual(
    [outcome.files?.['o']?.kind, outcome.files?.['o']?.name],
    ['file', 'logo@2x (1)+!.png'],
  );
});

test('input staging stops when it is aborted', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-over-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const source = join(folder, 'source');
  writeFileSync(source, 'x');
  utimesSync(source, SEAL, SEAL);
  const over = new AbortController();
  const inputs = ['A', 'B'].map((variable) => ({
    variable,
    single: false,
    files: Array.from({ length: 50 }, (_, i) => ({ path: String(i), source, executable: false })),
  }));
  const placed = placeInputs(join(folder, 'in'), inputs, over.signal);
  void setImmediate().then(() => over.abort());
  await assert.rejects(placed, { name: 'AbortError' });
  assert.ok(!readdirSync(join(folder, 'in')).includes('B'));
});

test('late log output does not cause files to be collected twice [full]', async (t) => {
  const outcome = await lab(t).execute('mkdir f && cd f && seq 8000 | xargs touch; sleep 0.1 &', {
    outputs: [{ name: 'f', pattern: 'f' }],
  });
  assert.equal(outcome.error, null);
  assert.equal(outcome.files?.['f']?.count, 8000);
});

test(
  'a source file that is an output is hashed again only if it may have changed [full]',
  { skip: !hasReliableStamps(tmpdir()) && 'the temporary directory can miss a change' },
  async (t) => {
    const hashed: string[] = [];
    const setup: Lab = lab(t, {
      takeFiles(files) {
        hashed.push(...files.map((file) => readFileSync(file, 'utf8').trim()));
        return moveFilesIn(setup.store, files);
      },
    });
    // A small blob does not count as synced while it is only in the store's journal.
    const files = await Promise.all(
      ['same', 'edited'].map((name) => put(setup.store, name, name.padEnd(200_000))),
    );
    const outcome = await setup.execute(
      'touch -r edited time; printf EDITED 1<> edited; touch -r time edited',
      { outputs: files.map(({ path }) => ({ name: path, pattern: path })) },
      [{ variable: SOURCE_VARIABLE, single: false, files }],
    );
    assert.deepEqual(hashed, ['EDITED']);
    assert.equal((await text(setup, outcome, 'same')).trim(), 'same');
    assert.equal((await text(setup, outcome, 'edited')).trim(), 'EDITED');
    assert.deepEqual(
      readdirSync(setup.folder).filter((name) => name.startsWith('taken-')),
      [],
    );
  },
);

test('missing optional outputs store the empty file list only once', async (t) => {
  let stores = 0;
  const { execute, store }: Lab = lab(t, {
    takeBytes: (...given) => {
      stores++;
      return executorFileStore(store).takeBytes(...given);
    },
  });
  const outputs = ['a', 'b'].map((name) => ({ name, pattern: name, optional: true }));
  const stored = await execute('true', { outputs });
  assert.deepEqual([stored.files?.['a']?.count, stores], [0, 1]);
  assert.deepEqual(
    readFileSync(store.pathOf(stored.files!['a']!.cid)),
    Buffer.from(encodeTree([])),
  );
  assert.deepEqual((await execute('true', { outputs })).files, stored.files);
  const { files } = await execute('echo > a', { outputs });
  assert.deepEqual([files?.['a']?.kind, files?.['b'], stores], ['file', stored.files?.['b'], 1]);
});

/**
 * Artifacts keep their permissions, timestamps, symlinks, directories, holes and names from one
 * module to the next.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { withoutLinked } from '../../../src/core/cell/spec/files/files.ts';
import type { FilesRef, Outcome } from '../../../src/core/cell/spec/types.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { decodeDetailsInSlices } from '../../../src/protocol/blobs/details-codec.ts';
import type { Execution, ExecutionInput } from '../../../src/ports/executor.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { forEachFile, PRINT_MODE } from '../../support/portable.ts';
import { bench, command } from '../harness.ts';

interface Chain {
  /**
   * Runs a command that produces `pattern`, then one that receives it as $IN, and returns the
   * second command's output.
   */
  readonly handOn: (leave: string, pattern: string, use: string) => Promise<string>;
  readonly leave: (script: string, pattern: string) => Promise<Outcome>;
  readonly run: (execution: Execution) => Promise<Outcome>;
}

function chain(t: TestContext): Chain {
  const folder = mkdtempSync(join(tmpdir(), 'skein-kept-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const { node, store } = testBlobs(join(folder, 'blobs'));
  const { run } = bench(t, { files: executorFileStore(store) });
  const leave = (script: string, pattern: string): Promise<Outcome> =>
    run(command(script, { spec: { files: { inputs: [], outputs: [{ name: 'o', pattern }] } } }));
  const inputOf = async (ref: FilesRef): Promise<ExecutionInput> => {
    const { kind, cid, name, size, marks, details } = ref;
    if (kind !== 'tree') {
      const file = { path: name, cid, size, executable: kind === 'program', marks: marks! };
      return { variable: 'IN', single: true, files: [file] };
    }
    const files = await node.files(cid);
    const known = Buffer.concat(await (await node.open(details!.cid)).content.toArray());
    const tree = runToCompletion((slice) => decodeDetailsInSlices(known, files, slice));
    return { variable: 'IN', single: false, ...withoutLinked(tree) };
  };
  return {
    run,
    leave,
    handOn: async (script, pattern, use) => {
      const left = await leave(script, pattern);
      assert.equal(left.error, null);
      const inputs = [{ variable: 'IN', module: 0, output: 'o' }];
      const files = { inputs, outputs: [] };
      const used = await run(
        command(use, { spec: { files }, inputs: [await inputOf(left.files!['o']!)] }),
      );
      assert.equal(used.error, null, used.tail);
      return used.tail.trim();
    },
  };
}

const setTime = (seconds: string): string => forEachFile(`fs.utimesSync(file, 0, ${seconds})`);
const PRINT_MICROSECONDS = forEachFile(
  'console.log(String(fs.statSync(file, { bigint: true }).mtimeNs / 1000n))',
);

const cases: readonly (readonly [
  what: string,
  leave: string,
  pattern: string,
  use: string,
  says: string,
])[] = [
  [
    'the permissions of a key file',
    'echo k > id; chmod 600 id',
    'id',
    `${PRINT_MODE} "$IN"`,
    '600',
  ],
  [
    'the permissions of directories and of files of any size',
    'mkdir s; echo > s/a; head -c 300000 /dev/zero > s/b; chmod 640 s/a s/b; chmod 700 s',
    's',
    `${PRINT_MODE} "$IN/s/a" "$IN/s/b" "$IN/s" | xargs`,
    '640 640 700',
  ],
  [
    'the writability of a copy',
    'mkdir s; echo a > s/a',
    's',
    'cp -r "$IN" x; echo b >> x/s/a; xargs < x/s/a',
    'a b',
  ],
  [
    'timestamps to the microsecond',
    `mkdir s; touch s/a; ${setTime('1717243200.1234567')} s/a; ${setTime('7')} s`,
    's',
    `${PRINT_MICROSECONDS} "$IN/s/a" "$IN/s" | xargs`,
    '1717243200123456 7000000',
  ],
  [
    'the timestamp of a single file',
    'TZ=UTC touch -t 200902132331.30 a',
    'a',
    `${PRINT_MICROSECONDS} "$IN"`,
    '1234567890000000',
  ],
  [
    'symlinks, including chained, directory and absolute ones',
    'mkdir -p s/d; echo x > s/d/a; ln -s d/a s/b; ln -s b s/c; ln -s "$PWD/s/d" s/e',
    's',
    'cd "$IN/s"; echo $(readlink b; readlink c; readlink e) $(cat c e/a)',
    'd/a b d x x',
  ],
  [
    'the target of a symlink that leaves the output',
    'mkdir s; echo x > a; ln -s ../a s/b',
    's',
    'test ! -L "$IN/s/b" && cat "$IN/s/b"',
    'x',
  ],
  ['empty directories', 'mkdir -p s/in/ner; echo > s/a', 's', 'cd "$IN/s"; echo */*', 'in/ner'],
  ['nested empty directories', 'mkdir -p s/e; echo > s/a', 's/**', 'cd "$IN/s"; echo *', 'a e'],
  [
    'the contents of read-only directories',
    'mkdir -p s/d; echo x > s/d/a; chmod 555 s/d s',
    's',
    `${PRINT_MODE} "$IN/s/d" && cat "$IN/s/d/a"`,
    '555\nx',
  ],
  [
    'sparse files',
    'dd if=/dev/null of=i bs=1024 seek=51200; printf end >> i',
    'i',
    'du -k "$IN" | cut -f1 | awk \'{ print ($1 < 1000) }\'; tail -c 3 "$IN"; wc -c < "$IN" | xargs',
    '1\nend52428803',
  ],
  [
    'a name with brackets',
    "echo x > 'film [1080p].mkv'",
    'film [1080p].mkv',
    'basename "$IN"',
    'film [1080p].mkv',
  ],
  [
    'a name with brackets among patterns',
    "mkdir -p 'p/[id]' p/i; touch 'p/[id]/a.js' 'p/[id]/b.js' p/i/c.js",
    'p/[id]/*.js',
    'cd "$IN/p"; echo */*',
    '[id]/a.js [id]/b.js',
  ],
  ['a pattern with brackets', 'touch a1 a2 a3', 'a[12]', 'cd "$IN"; echo *', 'a1 a2'],
  ['a name with a question mark', "touch 'who am I?'", 'who am I?', 'basename "$IN"', 'who am I?'],
];

for (const [what, leave, pattern, use, says] of cases)
  test(`artifacts preserve ${what} [full]`, async (t) => {
    assert.equal(await chain(t).handOn(leave, pattern, use), says);
  });

test('a setuid output file is rejected with an error that names it [full]', async (t) => {
  const { error } = await chain(t).leave('mkdir s; touch s/su; chmod 4755 s/su', 's');
  assert.equal(error?.code, 'MODULE_OUTPUT');
  assert.match(error.message, /^output "o": "s\/su" has the setuid or setgid bit/);
});

test('a failed module keeps its partial outputs if configured to do so [full]', async (t) => {
  const { run } = chain(t);
  const files = {
    inputs: [],
    outputs: [
      { name: 'report', pattern: 'report.xml' },
      { name: 'site', pattern: 'site' },
      { name: 'none', pattern: 'none' },
    ],
  };
  const script = 'echo bad > report.xml; mkdir site; echo > site/a; ';
  for (const [end, code, timeoutMs] of [
    ['exit 3', 'MODULE_EXIT', 0],
    ['kill -9 $$', 'MODULE_SIGNAL', 0],
    ['true', 'MODULE_OUTPUT', 0],
    ['sleep 60', 'MODULE_TIMEOUT', 2000],
  ] as const) {
    const spec = { files, timeoutMs, outputsOnFailure: true };
    const { ok, error, files: left } = await run(command(script + end, { spec }));
    assert.deepEqual([ok, error?.code], [false, code]);
    assert.deepEqual(Object.keys(left ?? {}), ['report', 'site'], code);
    assert.deepEqual([left?.['report']?.name, left?.['site']?.count], ['report.xml', 1]);
  }
  const { files: left } = await run(command(`${script}exit 3`, { spec: { files } }));
  assert.equal(left, undefined, 'nobody asked');
});

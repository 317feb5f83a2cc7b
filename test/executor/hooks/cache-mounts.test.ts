/** A mounted dependency cache gives the same results as an unpacked one, and stays unchanged. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Outcome } from '../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { canSandbox } from '../../../src/executor/capabilities/bubblewrap.ts';
import { CacheCopyList } from '../../../src/executor/node/cache-copies.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import {
  copiesPath,
  RECORD_NAME,
  trashPath,
} from '../../../src/executor/workdir/cache-copies/layout.ts';
import { overlaps } from '../../../src/executor/workdir/cache-copies/overlap.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { lacks } from '../../support/portable.ts';
import {
  fixed,
  lacksFixedPath,
  plainNode,
  testOnEachNode,
  type FixedNode,
} from '../fixed-path-nodes.ts';
import { command, steps, temporaryFolder, until, type ExecutionOptions } from '../harness.ts';
import { canMountOverlays } from '../overlay-support.ts';
import { cacheOf, lab, skip as lacksModuleUser, withOutput } from '../workdir/isolation/lab.ts';

const skip = lacksFixedPath || (!canMountOverlays && 'needs overlays');

const PATHS = ['deps', 'packages/*/deps'];
const SOURCE = { 'packages/a/main': 'a', lock: '1' };
const INSTALL = `mkdir -p deps/lib packages/a/deps; echo one > deps/lib/one; echo two > deps/two
  ln -s ../../../deps/lib packages/a/deps/lib`;
const HOW = `grep -q ' /skein/work .* - overlay ' /proc/self/mountinfo && echo mounted || echo unpacked`;

function textOf({ ok, tail, error }: Outcome): string {
  assert.ok(ok, `${error?.message}\n${tail}`);
  return tail
    .replaceAll(/^skein: .*\n/gm, '')
    .trim()
    .replaceAll('\n', ' ');
}

/** Saves a cache, and returns its archive with a function that gives the options to restore it. */
async function saved(
  node: FixedNode,
  script = INSTALL,
  source: Record<string, string> = SOURCE,
  paths = PATHS,
) {
  const cache = cacheOf(paths);
  textOf(
    await node.run(
      command(script, fixed({ inputs: [await node.source(source)], caches: [cache] })),
    ),
  );
  const archive = cache.result.archive!;
  const restoring = async (
    files = source,
    more: ExecutionOptions = {},
  ): Promise<ExecutionOptions> =>
    fixed({ inputs: [await node.source(files)], caches: [cacheOf(paths, archive)], ...more });
  return { archive, restoring };
}

/** Returns a command that uses the system call, without the fallback that `mv` has. */
function renaming(directory: string): string {
  return `perl -e 'rename("${directory}", "${directory}-old") or die "$!"'`;
}

function copiesOf({ workDir }: FixedNode): string[] {
  const list = (path: string): string[] => (fs.existsSync(path) ? fs.readdirSync(path) : []);
  return [...list(copiesPath(workDir)), ...list(trashPath(workDir))];
}

/** Returns a directory through which a test and its modules can signal each other. */
function meetingPlace(t: TestContext): string {
  const place = temporaryFolder(t);
  fs.chmodSync(place, 0o777);
  return place;
}

testOnEachNode(
  'modules that start together share one copy, but not their changes',
  async (node, t) => {
    const { archive, restoring } = await saved(node);
    const place = meetingPlace(t);
    const changes = [
      'echo more >> deps/lib/one',
      'rm -rf deps packages/a/deps; mkdir deps',
      'mv deps moved',
    ];
    const outcomes = changes.map(async (change, at) => {
      const script = `${HOW}; ls -i deps/two > ${place}/inode-${at}; ${change}; : > ${place}/done-${at}
      until [ -e ${place}/done-0 -a -e ${place}/done-1 -a -e ${place}/done-2 ]; do sleep 0.01; done
      cat */lib/one 2>&- || ls -A deps`;
      return textOf(await node.run(command(script, await restoring())));
    });
    assert.deepEqual(await Promise.all(outcomes), ['mounted one more', 'mounted', 'mounted one']);
    assert.equal(
      new Set([0, 1, 2].map((at) => fs.readFileSync(`${place}/inode-${at}`, 'utf8'))).size,
      1,
    );
    const script = 'echo $SKEIN_CACHE_HIT; cat packages/a/deps/lib/one packages/a/main';
    assert.equal(textOf(await node.run(command(script, await restoring()))), 'true one a');
    assert.deepEqual(copiesOf(node), [archive]);
  },
  skip,
);

testOnEachNode(
  'outputs have the files of a cache, however they reach them',
  async (node) => {
    const { restoring } = await saved(node);
    const cases = [
      ['out', 'mkdir out; cp deps/two out', 'mounted', { 'out/two': 'two\n' }],
      ['out', 'mv deps/lib out', 'mounted', { 'out/one': 'one\n' }],
      ['out', 'mkdir out; ln deps/two out', 'mounted', { 'out/two': 'two\n' }],
      ['out', 'mkdir out; ln -s ../deps/two out', 'mounted', { 'out/two': 'two\n' }],
      [
        'out/lib',
        'ln -s $PWD/deps out; : > out/lib/new',
        'mounted',
        { 'out/lib/new': '', 'out/lib/one': 'one\n' },
      ],
      ['deps', 'rm deps/two', 'unpacked', { 'deps/lib/one': 'one\n' }],
      ['**/two', ':', 'unpacked', { 'deps/two': 'two\n' }],
    ] as const;
    for (const [pattern, script, how, files] of cases) {
      const outcome = await node.run(
        command(`${HOW}; ${script}`, withOutput(pattern, await restoring())),
      );
      assert.deepEqual(
        [textOf(outcome), await node.read(outcome.files?.['out'])],
        [how, files],
        script,
      );
    }
  },
  skip,
);

testOnEachNode(
  'several caches are mounted, beside one that is saved',
  async (node) => {
    const first = await saved(node);
    const second = await saved(node, 'mkdir tools; echo tool > tools/t', SOURCE, ['tools']);
    const fresh = cacheOf(['build']);
    const caches = [cacheOf(PATHS, first.archive), fresh, cacheOf(['tools'], second.archive)];
    const script = `${HOW}; mkdir build; cat deps/two tools/t > build/both`;
    assert.equal(
      textOf(await node.run(command(script, await first.restoring(SOURCE, { caches })))),
      'mounted',
    );
    assert.equal(copiesOf(node).length, 2);
    const options = fixed({ caches: [cacheOf(['build'], fresh.result.archive)] });
    assert.equal(textOf(await node.run(command('ls; cat build/both', options))), 'build two tool');
  },
  skip,
);

testOnEachNode(
  'a sandbox can change its view of a mounted cache',
  async (node) => {
    const { restoring } = await saved(node);
    const options = await restoring(SOURCE, { spec: { sandbox: true } });
    const script = `${HOW}; echo more >> deps/two; cat deps/two`;
    assert.equal(textOf(await node.run(command(script, options))), 'mounted two more');
  },
  skip || (!(await canSandbox(process.env['PATH'] ?? '')) && 'needs bubblewrap'),
);

test('a cache is unpacked if it is saved again, hashed by a step or kept', { skip }, async (t) => {
  const node = plainNode(t);
  const { archive, restoring } = await saved(node);
  const partial = { ...cacheOf(PATHS, archive), hit: false };
  textOf(
    await node.run(command('echo 3 > deps/three', await restoring(SOURCE, { caches: [partial] }))),
  );
  const updated = await restoring(SOURCE, { caches: [cacheOf(PATHS, partial.result.archive)] });
  assert.equal(textOf(await node.run(command('ls deps', updated))), 'lib three two');
  const step = { command: 'test -n "$HASH"', env: { HASH: "${{ hashFiles('deps/two') }}" } };
  textOf(await node.run(steps([step], await restoring())));
  const { error } = await node.run(command('false', await restoring(SOURCE, { keepFailed: true })));
  const kept = join(node.workDir, 'kept');
  assert.ok(
    fs.readdirSync(kept, { recursive: true }).some((path) => String(path).endsWith('deps/lib/one')),
    error?.message,
  );
});

test(
  'a changed source file is newer than a mounted cache, and an unchanged one is not',
  { skip },
  async (t) => {
    const node = plainNode(t);
    const { restoring } = await saved(node);
    const script = `${HOW}; for file in lock packages/a/main; do [ $file -nt deps/two ] && echo $file; done; :`;
    assert.equal(textOf(await node.run(command(script, await restoring()))), 'mounted');
    const changed = await restoring({ ...SOURCE, lock: '2' });
    assert.equal(textOf(await node.run(command(script, changed))), 'mounted lock');
    const future = await saved(node, `${INSTALL}; touch -t 209901010000 deps/two`);
    const options = await future.restoring({ ...SOURCE, lock: '2' });
    assert.equal(textOf(await node.run(command(script, options))), 'unpacked lock');
  },
);

test(
  'source files inside a cache are neither overwritten nor brought back',
  { skip },
  async (t) => {
    const node = plainNode(t);
    const { restoring } = await saved(node, INSTALL, { ...SOURCE, 'deps/patch': 'old' });
    const script = 'cat deps/two; cat deps/patch 2>&- || echo gone';
    const changed = await restoring({ ...SOURCE, 'deps/patch': 'new' });
    assert.equal(textOf(await node.run(command(script, changed))), 'two new');
    assert.equal(textOf(await node.run(command(script, await restoring(SOURCE)))), 'two gone');
  },
);

test('a reused working directory keeps nothing of an earlier overlay', { skip }, async (t) => {
  const node = plainNode(t);
  const many = Object.fromEntries(Array.from({ length: 120 }, (_, at) => [`src/${at}`, 'text']));
  const { restoring } = await saved(node, INSTALL, { ...SOURCE, ...many });
  const script = `${HOW}; cat packages/a/deps/lib/one; rm -r deps packages/a; mkdir packages/a; echo a > packages/a/main`;
  for (let round = 0; round < 3; round++)
    assert.equal(textOf(await node.run(command(script, await restoring()))), 'mounted one');
});

testOnEachNode(
  'a copy that is given up stays until no module has it',
  async (node, t) => {
    const { archive, restoring } = await saved(node);
    const copies = node.executor.cacheCopies!;
    let changes = 0;
    copies.onChange = () => void changes++;
    textOf(await node.run(command(':', await restoring())));
    assert.ok(changes === 1 && copies.sizes.get(archive)! > 0);
    const place = meetingPlace(t);
    const script = `: > ${place}/started; until [ -e ${place}/removed ]; do sleep 0.01; done; cat deps/two`;
    const running = node.run(command(script, await restoring()));
    assert.ok(await until(() => fs.existsSync(`${place}/started`)));
    copies.remove(archive);
    assert.deepEqual([copies.sizes.size, copiesOf(node)], [0, [archive]]);
    fs.writeFileSync(`${place}/removed`, '');
    assert.equal(textOf(await running), 'two');
    assert.ok(await until(() => copiesOf(node).length === 0));
  },
  skip,
);

test(
  'a copy outlives the node, but neither a restart of the system nor a day',
  { skip },
  async (t) => {
    const node = plainNode(t);
    const { archive, restoring } = await saved(node);
    const record = join(copiesPath(node.workDir), archive, RECORD_NAME);
    const afterRestart = async (change: object): Promise<Cid[]> => {
      textOf(await node.run(command('cat deps/two', await restoring())));
      fs.writeFileSync(
        record,
        JSON.stringify({ ...JSON.parse(fs.readFileSync(record, 'utf8')), ...change }),
      );
      const list = new CacheCopyList(node.workDir, undefined, () => undefined);
      list.load();
      assert.equal(fs.existsSync(record), list.sizes.size > 0);
      return [...list.sizes.keys()];
    };
    assert.deepEqual(await afterRestart({}), [archive]);
    assert.deepEqual(await afterRestart({ boot: 'earlier' }), []);
    assert.deepEqual(await afterRestart({ madeAt: 0 }), []);
  },
);

test(
  'a node with another module user does not mount the copies of the earlier one',
  { skip: skip || lacksModuleUser },
  async (t) => {
    const { store } = testBlobs(join(temporaryFolder(t), 'blobs'));
    const files = executorFileStore(store, { crossesMounts: true });
    const init = { files, fixedPath: { kind: 'privileged' } } as const;
    const first = lab(t, undefined, init);
    const cache = cacheOf(PATHS);
    textOf(await first.run(command(INSTALL, fixed({ caches: [cache] }))));
    const append = () =>
      command(
        `${HOW}; echo more >> deps/two`,
        fixed({ caches: [cacheOf(PATHS, cache.result.archive)] }),
      );
    assert.equal(textOf(await first.run(append())), 'mounted');
    await new Promise<void>((resolve) => first.executor.stop(resolve));
    const user = { ...first.user, uid: first.user.uid + 1 };
    const confinement = { enforcesLimits: false, user, allowedOptions: [], allowedVolumes: [] };
    const second = lab(t, first.workDir, { ...init, confinement });
    await second.executor.warmUp();
    assert.equal(textOf(await second.run(append())), 'mounted');
  },
);

test('the log says why a cache was unpacked', { skip }, async (t) => {
  const node = plainNode(t);
  const { archive, restoring } = await saved(node);
  const partial = { ...cacheOf(PATHS, archive), hit: false };
  const cases = [
    [await restoring(), undefined],
    [withOutput('**/two', await restoring()), 'the output `**/two` may reach into it'],
    [await restoring(SOURCE, { caches: [partial] }), 'it will be saved again'],
    [await restoring({ ...SOURCE, 'deps/patch': '' }), 'it contains source files'],
    [await restoring(SOURCE, { keepFailed: true }), 'the run has `--keep-failed`'],
  ] as const;
  for (const [options, why] of cases) {
    const { tail } = await node.run(command(':', options));
    assert.equal(/unpacked instead of mounted, because (.*)/.exec(tail)?.[1], why);
  }
});

test(
  'Vite can rename the directory of its optimized dependencies',
  { skip: skip || lacks('perl') },
  async (t) => {
    const node = plainNode(t);
    const directory = 'deps/.vite/deps';
    const install = `mkdir -p ${directory}; : > ${directory}/_metadata.json`;
    const { restoring } = await saved(node, install);
    const outcome = await node.run(command(`${HOW}; ${renaming(directory)}`, await restoring()));
    assert.equal(textOf(outcome), 'unpacked');
  },
);

test(
  'a module that cannot rename a mounted directory is told why',
  { skip: skip || lacks('perl') },
  async (t) => {
    const node = plainNode(t);
    const { restoring } = await saved(node);
    const script = renaming('deps/lib');
    for (const execution of [
      command(script, await restoring()),
      steps([{ command: script }], await restoring()),
    ])
      assert.match((await node.run(execution)).error!.message, /mounted cache.*use `mv`/);
    const { error } = await node.run(command('echo EXDEV; false', fixed()));
    assert.equal(error?.message, 'exit code 1');
  },
);

test('a pattern overlaps a path unless their names rule it out', () => {
  const path = 'packages/a/node_modules';
  const reaching =
    '. packages packages/*/* **/x.xml ./packages/a/node_modules/x {packages/a,b}/node_modules p*s/[ab] b/../packages';
  const apart = 'dist *.tgz packages/*/dist packages/b packages/a/*.xml packages/a/dist/** package';
  for (const pattern of reaching.split(' ')) assert.ok(overlaps(pattern, path), pattern);
  for (const pattern of apart.split(' ')) assert.ok(!overlaps(pattern, path), pattern);
});

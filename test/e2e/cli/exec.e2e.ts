/** `skein exec` against real nodes. Most cases call the command line in this process, which is cheaper. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { TestBed, type CliOptions } from '../../cli/harness.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const example = join(import.meta.dirname, '../../../examples/exec/compress.sh');
const AWKWARD = ['a b', `"it's"`, '$(touch x)', '`id`', '${{ params.x }}', '*', '\\n', '-n', 'é'];

scenario(
  '`skein exec` runs a command on the cluster and returns its results',
  { size: 2 },
  async (cluster, step, t) => {
    const bed = new TestBed(t);
    const start = (user: Workspace, args: readonly string[], options: CliOptions = {}) =>
      bed.start(args, { env: cluster.env, now: Date.now, cwd: user.cwd, ...options });
    const exec = (user: Workspace, args: readonly string[], options?: CliOptions) =>
      start(user, ['exec', ...args], options).done;
    const empty = new Workspace(cluster);
    const latest = async (): Promise<RunJson> =>
      JSON.parse(
        (await start(empty, ['runs', 'view', 'latest', '-o', 'json']).done).stdout,
      ) as RunJson;

    await step('arguments and environment variables are passed unchanged', async () => {
      const words = [...AWKWARD, '', 'two\nlines', '{}', '--help', '--'];
      assert.deepEqual(await exec(empty, ['--literal', 'printf', '[%s]', ...words]), {
        code: 0,
        stdout: words.map((word) => `[${word}]`).join(''),
        stderr: '',
      });
      const value = AWKWARD.join('=');
      const env = await exec(empty, ['-e', `A=${value}`, '--shell', '--', 'printenv A', '| cat']);
      assert.equal(env.stdout, `${value}\n`);
      const { runId } = await latest();
      const spec = await cluster.node('n0').get<RunSpec>(`/api/v1/runs/${runId}/spec`);
      assert.equal(spec.modules[0]!.timeoutMs, 0);
    });

    await step('`logs` says where redirected output is', async () => {
      const logs = (...args: string[]) => start(empty, ['logs', 'latest', ...args]).done;
      await exec(empty, ['echo', 'hello']);
      const advice = new RegExp(`skein runs download ${(await latest()).shortId}\n`);
      assert.match((await logs()).stderr, advice);
      const search = await logs('--grep', 'hello');
      assert.match(search.stderr, advice);
      assert.equal(search.code, 1);
      await exec(empty, ['true']);
      assert.doesNotMatch((await logs()).stderr, /standard output/);
    });

    await step('an item is never interpreted as shell code', async () => {
      const stdin = AWKWARD.join('\n');
      const script = `printf '%s|' {} "<{}>" '<{}>' "$(printf %s {})"`;
      const expected = AWKWARD.map((item) => `${item}|<${item}>|<${item}>|${item}|`).join('');
      assert.equal((await exec(empty, ['--shell', '--', script], { stdin })).stdout, expected);
      assert.equal((await exec(empty, ['--', 'sh', '-ec', script], { stdin })).stdout, expected);
      assert.deepEqual(empty.find('*'), []);
    });

    await step("the exit code is the command's", async () => {
      const user = new Workspace(cluster, { plain: 'text', unsent: '', 'build/old': '' });
      const own = await exec(user, [
        '--shell',
        'echo out; echo err >&2; echo 2 >/dev/stdout; exit 3',
      ]);
      assert.deepEqual(own, { code: 3, stdout: 'out\n2\n', stderr: 'err\n' });
      for (const [code, message, ...args] of [
        [137, /SIGKILL/, '--shell', 'kill -9 $$'],
        [127, /not found/, 'no-such-program'],
        [126, /cannot be executed|not executable/, '--in', 'plain', './plain'],
        [125, /needs unsent, which exists here but is not sent/, 'cat', 'unsent'],
        [125, /needs unsent, which exists here but is not sent/, '--shell', 'cat <unsent'],
        [0, /^$/, 'touch', 'build/new'],
        [127, /add --shell/, 'echo a | cat'],
        [124, /failed on n\d/, '--timeout', '300ms', 'sleep', '60'],
        [125, /no file that matches --out result/, '--out', 'result', 'true'],
        [125, /--no-out/, 'ln', '-s', '/bin/sh', 'link'],
      ] as const) {
        const result = await exec(user, args);
        assert.deepEqual([result.code, result.stdout], [code, ''], result.stderr);
        assert.match(result.stderr, message);
      }
    });

    await step('pipes carry exact bytes, and a failed write is an error', async () => {
      const user = new Workspace(cluster, { data: randomBytes(300_000) });
      const copied = await user.run('skein exec -i -- cat < data | cmp - data');
      assert.deepEqual(copied, { code: 0, stdout: '', stderr: '' });
      const full = await user.run('echo unread | skein exec -- echo lost > /dev/full');
      assert.equal(full.code, 125);
      assert.match(full.stderr, /add --stdin\n.*Cannot write standard output/s);
    });

    await step('each item receives only its own file, and its outputs are downloaded', async () => {
      const names = [
        'a b.txt',
        '-x.txt',
        'two\nlines.txt',
        'sub/a b.txt',
        '../up.txt',
        '../o/abs.txt',
      ];
      const user = new Workspace(cluster, Object.fromEntries(names.map((name) => [name, name])));
      const items = [...names.slice(0, -1), join(user.cwd, names.at(-1)!), 'no file'];
      const script = `echo {} $(find "$SKEIN_WORK_DIR" -name '*.txt' -exec echo \\; | wc -l); ! test -f {} || tr a-z A-Z < {} > {.}.up`;
      const result = await exec(user, ['-0', '--shell', script], { stdin: items.join('\0') });
      const shown = names.with(1, './-x.txt').map((name) => `${name} 1\n`);
      assert.deepEqual([result.code, result.stdout], [0, `${shown.join('')}no file 0\n`]);
      assert.match(result.stderr, /^skein: note: .* such as \.\.\/o\/abs\.txt,.*\n$/);
      for (const name of names)
        assert.equal(user.read(name.replace('.txt', '.up')), name.toUpperCase());
      assert.deepEqual(user.find('{.skein*,skein-*,**/*~}'), []);
    });

    await step(
      'changed files overwrite the uploaded originals, and other local files are kept or backed up',
      async () => {
        const user = new Workspace(cluster, {
          'd/same': '1',
          'd/changed': '1',
          'd/gone': '1',
          mine: '1',
        });
        const before = statSync(join(user.cwd, 'd/same')).ino;
        const script = `cp -p d/changed t; printf 2 > d/changed; touch -r t d/changed; rm t d/gone; printf 2 > mine; ln -s same d/link; ln -s d dir`;
        assert.equal((await exec(user, ['--in', 'd', '--shell', script])).code, 0);
        const contents = ['d/changed', 'd/gone', 'mine', 'mine.~1~'].map((name) => user.read(name));
        assert.deepEqual(contents, ['2', '1', '2', '1']);
        assert.equal(statSync(join(user.cwd, 'd/same')).ino, before);
        const links = ['d/link', 'dir'].map((name) => readlinkSync(join(user.cwd, name)));
        assert.deepEqual(links, ['same', 'd']);
        const named = ['--out', 'o/a', '--out', '*.b', '--shell', 'mkdir o; touch o/a x.b x.c'];
        assert.equal((await exec(user, named)).code, 0);
        assert.deepEqual(user.find('{o/*,x.*}'), ['o/a', 'x.b']);
      },
    );

    await step(
      'outputs of failed or conflicting items are saved in a separate directory',
      async () => {
        const user = new Workspace(cluster, { a: 'whole', b: 'whole' });
        const script = 'printf part > {}; test {} != a || exit 7';
        const failed = await exec(user, ['-j', '1', '--shell', script], { stdin: 'a\nvalue\nb\n' });
        assert.equal(failed.code, 7);
        assert.match(failed.stderr, /item "a" failed on n\d: exit code 7\n.*1 of 3 items failed/);
        assert.deepEqual(
          [user.read('a'), user.read('b'), user.read('value')],
          ['whole', 'part', 'part'],
        );
        assert.equal(user.read(user.find('skein-*/1/a')[0]!), 'part');
        const clash = await exec(user, ['--shell', 'echo {} > same'], { stdin: 'x\ny\n' });
        assert.equal(clash.code, 125);
        assert.match(clash.stderr, /item "x" and item "y" both wrote same/);
        assert.deepEqual(
          user.find('**/same').map((name) => user.read(name)),
          ['x\n', 'y\n'],
        );
      },
    );

    await step('a directory that prefixes a placeholder is created empty on the node', async () => {
      const user = new Workspace(cluster, {
        'a.in': 'A',
        'a.sub': '',
        'o/old': '',
        '../far/old': '',
      });
      const script = 'ls o; cp {} o/{.}.x && cp {} "../far/{.}.y"';
      const result = await exec(user, ['--shell', script], { stdin: 'a.in' });
      assert.deepEqual([result.code, result.stdout], [0, '']);
      assert.match(result.stderr, /warning: o exists here but is not sent/);
      assert.deepEqual([user.read('o/a.x'), user.read('../far/a.y')], ['A', 'A']);
      const { stderr } = await exec(user, ['cat', '{}', '{.}.sub'], { stdin: 'a.in' });
      assert.match(stderr, /needs a\.sub, which exists here but is not sent/);
    });

    await step('a file that is written above the current directory is not lost', async () => {
      const user = new Workspace(cluster);
      // Skein would expect results in a directory that the command names.
      const script =
        'up=$(echo ..); mkdir $up/results; printf 1 > $up/results/model; printf 2 > $up/$up/top';
      const { code, stderr } = await exec(user, ['--shell', script]);
      assert.equal(code, 125);
      assert.match(stderr, /wrote \.\.\/results\/model, .*name it with --out/);
      assert.deepEqual(
        ['skein-*/parent/results/model', 'skein-*/parent/parent/top'].map((pattern) =>
          user.read(user.find(pattern)[0]!),
        ),
        ['1', '2'],
      );
      assert.equal((await exec(user, ['--out', '../results', '--shell', script])).code, 0);
      assert.equal(user.read('../results/model'), '1');
    });

    await step('a command with {} and no piped input fails and suggests --literal', async () => {
      const { code, stderr } = await empty.run(`skein exec -- awk 'BEGIN {}' < /dev/null`);
      assert.equal(code, 125);
      assert.match(stderr, /nothing is piped to it\nhint: .*--literal/);
    });

    await step('the example compresses each file', async () => {
      const user = new Workspace(cluster, { 'a.txt': 'first', 'sub/b c.txt': 'second' });
      const { stdout } = await user.run(`'${example}' && gzip -dc a.txt.gz sub/*.gz`);
      assert.match(stdout, /^\d+ 5 \.\/a\.txt\n\d+ 6 \.\/sub\/b c\.txt\nfirstsecond$/);
    });

    await step('a terminal shows sanitised output at once, and Ctrl-C cancels', async () => {
      const script = String.raw`printf 'be\033]0;title\007gun\n'; sleep 600`;
      const running = start(empty, ['exec', '--shell', script], { tty: true });
      await running.saw(/gun/);
      running.signal();
      const { code, stdout } = await running.done;
      assert.deepEqual([code, stdout], [130, 'begun\n']);
      await until('the run is cancelled', async () => (await latest()).phase === 'cancelled');
    });

    await step('a terminal shows the progress of a batch, and then its summary', async () => {
      const gate = join(cluster.newDirectory(), 'gate');
      const script = `until test {} = quick || test -e ${gate}; do sleep 0.1; done`;
      const stdin = 'quick\nslow\n';
      const running = start(empty, ['exec', '--shell', script], { tty: true, stdin });
      await running.saw(/1\/2 done[^;]*; running slow on /);
      writeFileSync(gate, '');
      assert.match((await running.done).stderr, /\[Kskein: 2 items in \S+: \d on [^\n]+\n$/);
      assert.equal((await latest()).watched, true);
    });

    await step('more than 10,000 items form one run, and its wait reason is shown', async () => {
      const stdin = Array.from({ length: 10_001 }, (_, at) => at).join('\n');
      const running = start(empty, ['exec', '--values', '--label', 'absent', 'echo'], { stdin });
      await running.saw(/waiting: .*absent/);
      const { runId, modules } = await latest();
      assert.equal(modules.ready, 10_001);
      await start(empty, ['cancel', runId]).done;
      const { code, stderr } = await running.done;
      assert.equal(code, 125);
      assert.match(stderr, /10001 of 10001 items failed/);
    });

    await step('standard output is not duplicated after a node crash', async () => {
      await cluster.launch('n2');
      await cluster.ready();
      const [began, gate] = [join(cluster.root, 'began'), join(cluster.root, 'gate')];
      const script = `echo one; echo $SKEIN_NODE >> ${began}; until test -e ${gate}; do sleep 0.1; done; echo two`;
      const running = exec(empty, ['--shell', script]);
      const name = await until('it begins', () => readFileSync(began, 'utf8').trim() || false);
      await cluster.kill(cluster.node(name));
      await until('it begins again', () => readFileSync(began, 'utf8').split('\n').length > 2);
      assert.ok(!existsSync(gate));
      writeFileSync(gate, '');
      assert.partialDeepStrictEqual(await running, { code: 0, stdout: 'one\ntwo\n' });
    });
  },
);

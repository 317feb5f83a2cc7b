/** Long batches of `skein exec`: early delivery, Ctrl-C, `--resume` and later downloads. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunJson } from '../../../src/http/views/runs.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

/** A user whose item `b` waits until `open` is called. */
class GatedUser extends Workspace {
  readonly #outside: string;

  constructor(cluster: Cluster, files: Readonly<Record<string, string>>) {
    super(cluster, files);
    this.#outside = mkdtempSync(join(cluster.root, 'gate-'));
  }

  /** Returns the arguments of `skein exec` for a script. */
  script(body: string): string {
    const wait = `until test {} != b -o -e ${this.#outside}/open; do sleep 0.05; done`;
    return `--cpu 0.25 --shell -- '${wait}; echo {} >> ${this.#outside}/ran; ${body}'`;
  }

  open(): void {
    writeFileSync(join(this.#outside, 'open'), '');
  }

  /** The items that have passed the gate, once for each execution. */
  ran(): string {
    return readFileSync(join(this.#outside, 'ran'), 'utf8').split('\n').sort().join('');
  }

  has(...names: readonly string[]): Promise<unknown> {
    return until(`${names.join(' ')} arrive`, () =>
      names.every((name) => existsSync(join(this.cwd, name))),
    );
  }

  /** Every file with its content. The ID in `skein-RUN` is removed. */
  files(directory = '.'): Record<string, string> {
    const names = this.find(`${directory}/**/{*,.skein*}`);
    const files = names.filter((name) => !statSync(join(this.cwd, name)).isDirectory());
    return Object.fromEntries(
      files.map((name) => [
        name.replace(`${directory}/`, '').replace(/skein-\w+/, 'skein'),
        this.read(name),
      ]),
    );
  }
}

const INPUTS = { a: 'A', b: 'B', c: 'C' };
const LIST = { '../list': 'a\nb\nc\n' };
/** Changes its input in place, creates a file, and prints its number. */
const EDIT = 'printf + >> {}; cp {} {}.out; echo {#} {}';
const EDITED = { a: 'A+', b: 'B+', c: 'C+', 'a.out': 'A+', 'b.out': 'B+', 'c.out': 'C+' };
const PRINTED = '1 a\n2 b\n3 c\n';

scenario('`skein exec` delivers and resumes a batch', { size: 1 }, async (cluster, step) => {
  const newUser = (files = {}): GatedUser =>
    new GatedUser(cluster, { ...INPUTS, ...LIST, ...files });
  const latest = async (user: Workspace): Promise<RunJson> =>
    JSON.parse((await user.run('skein runs view latest -o json')).stdout) as RunJson;
  const interrupted = async (user: GatedUser, args: string, signal: NodeJS.Signals = 'SIGINT') => {
    const { child, done } = user.start(`exec skein exec ${args} < ../list > ../stdout`);
    await user.has('a.out', 'c.out');
    await until('the first item is printed', () => user.read('../stdout') !== '');
    child.kill(signal);
    return done;
  };

  await step('Ctrl-C keeps the finished items, and the printed command runs the rest', async () => {
    const user = newUser();
    const { code, stderr } = await interrupted(user, user.script(EDIT));
    assert.equal(code, 130);
    assert.match(stderr, /2 of 3 items finished/);
    assert.deepEqual(user.files(), { a: 'A+', b: 'B', c: 'C+', 'a.out': 'A+', 'c.out': 'C+' });
    assert.equal(user.read('../stdout'), '1 a\n');
    for (const changed of [user.script('cat {}'), `-e A=1 ${user.script(EDIT)}`]) {
      const refused = await user.run(`skein exec --resume ${changed} < ../list`);
      assert.equal(refused.code, 125);
      assert.match(refused.stderr, /ran with another (command|--env)/);
    }
    user.open();
    const command = /to run the rest: (.*)/.exec(stderr)![1]!;
    assert.equal((await user.run(command.replace('FILE', '../stdout'))).code, 0);
    assert.deepEqual([user.files(), user.read('../stdout'), user.ran()], [EDITED, PRINTED, 'abc']);
  });

  await step('after kill -9 and a restart of the node, no finished item runs again', async () => {
    const user = newUser();
    await interrupted(user, user.script(EDIT), 'SIGKILL');
    user.open();
    await until('the run ends', async () => (await latest(user)).phase === 'succeeded');
    await cluster.kill(cluster.node('n0'));
    await cluster.launch('n0');
    await cluster.ready();
    // The list now has the results, and `>` has destroyed the output so far.
    const resumed = await user.run(`ls | skein exec --resume ${user.script(EDIT)} > ../stdout`);
    assert.equal(resumed.code, 0, resumed.stderr);
    assert.deepEqual([user.files(), user.read('../stdout'), user.ran()], [EDITED, PRINTED, 'abc']);
    assert.deepEqual(user.find('.skein*'), []);
  });

  await step('--local resumes with the output that was waiting for its turn', async () => {
    const user = newUser();
    await interrupted(user, `--local ${user.script(`${EDIT}; test {} != c || seq 50000`)}`);
    user.open();
    assert.equal((await user.run('skein exec --resume >> ../stdout')).code, 0);
    const long = Array.from({ length: 50_000 }, (_, at) => `${at + 1}\n`).join('');
    assert.deepEqual([user.files(), user.ran()], [EDITED, 'abc']);
    assert.ok(user.read('../stdout') === PRINTED + long);
  });

  await step('failed and changed items run again, and a changed --in is refused', async () => {
    const user = newUser({ tool: '1', b: 'bad' });
    user.open();
    const args = `--in tool ${user.script('! grep -q bad {} && cp {} {}.out')}`;
    assert.equal((await user.run(`skein exec ${args} < ../list`)).code, 1);
    const refused = await user.run('printf 2 > tool; skein exec --resume');
    assert.equal(refused.code, 125);
    assert.match(refused.stderr, /tool of --in has changed/);
    const edit =
      'printf 1 > tool; printf B > b; touch a; cp -p c ../c; printf X > c; touch -r ../c c';
    assert.equal((await user.run(`${edit}; skein exec --resume`)).code, 0);
    assert.deepEqual([user.ran(), user.read('b.out'), user.read('c.out')], ['abbcc', 'B', 'X']);
  });

  await step(
    'an item that prints again draws a warning, and its advice restores the order',
    async () => {
      const user = newUser({ b: 'bad' });
      user.open();
      await user.run(`skein exec ${user.script('cat {}; ! grep -q bad {}')} < ../list > ../stdout`);
      const { stderr } = await user.run('printf B > b; skein exec --resume >> ../stdout');
      assert.match(stderr, /warning: items that run again, such as b, .* with > instead of >>/);
      assert.equal(user.read('../stdout'), 'AbadCB');
      const rewritten = await user.run('skein exec --resume > ../stdout');
      assert.doesNotMatch(rewritten.stderr, /warning/);
      assert.deepEqual([rewritten.code, user.read('../stdout'), user.ran()], [0, 'ABC', 'abbc']);
    },
  );

  await step('a file of --in that another item has changed draws a warning', async () => {
    const user = newUser({ b: 'bad', log: '' });
    user.open();
    const body = 'printf + >> {}; test {} != c || echo c >> log; ! grep -q bad {}';
    await user.run(`skein exec --in . ${user.script(body)} < ../list`);
    const { stderr } = await user.run('skein exec --resume');
    assert.match(stderr, /warning: item "c" has changed log of --in/);
  });

  await step('a result is taken back when a later one collides with it', async () => {
    const user = newUser({ '../list': 'a\nb\n', log: 'sent', mine: 'mine' });
    const inode = statSync(join(user.cwd, 'log')).ino;
    const body = 'mkdir new; for f in log mine new/file; do printf {} >> $f; done; touch {}.out';
    const running = user.run(`skein exec --in log ${user.script(body)} < ../list`);
    await user.has('a.out', 'new/file', 'mine.~1~');
    user.open();
    const { code, stderr } = await running;
    assert.equal(code, 125);
    assert.match(stderr, /item "a" and item "b" both wrote log/);
    const aside = (number: number, item: string): object => ({
      [`skein/${number}/log`]: `sent${item}`,
      [`skein/${number}/mine`]: item,
      [`skein/${number}/new/file`]: item,
      [`${item}.out`]: '',
    });
    const results = { ...aside(1, 'a'), ...aside(2, 'b') };
    assert.deepEqual(user.files(), { ...INPUTS, log: 'sent', mine: 'mine', ...results });
    assert.deepEqual([statSync(join(user.cwd, 'log')).ino, user.find('new')], [inode, []]);
    await user.run('skein runs download latest --final --out later');
    assert.deepEqual(user.files('later'), results);
  });

  await step('a later download and a rerun have the layout of `skein exec`', async () => {
    const user = newUser({ 'sub/d': 'D', '../up': 'U', '../list': 'a\nsub/d\n../up\n' });
    const gate = join(user.cwd, '../fixed');
    const body = `test {} != a -o -e ${gate} && cp {} {}.out && echo {}`;
    assert.equal((await user.run(`skein exec ${user.script(body)} < ../list`)).code, 1);
    assert.equal((await user.run('skein runs download latest --out ../later')).code, 0);
    const { 'run.json': view, ...files } = user.files('../later');
    assert.ok(view !== undefined);
    // Nothing is written outside the directory of the download.
    const expected = { 'sub/d.out': 'D', 'skein/3/up.out': 'U', 'skein/stdout': 'sub/d\n../up\n' };
    assert.deepEqual(files, expected);
    const rerun = await user.run(`touch ${gate}; skein runs rerun latest --failed --out .`);
    assert.deepEqual([rerun.code, user.read('a.out'), user.find('{_,**/*~}')], [0, 'A', []]);
  });

  await step("identical new files draw a warning, and Python's caches never collide", async () => {
    const user = newUser();
    user.open();
    const body = 'echo x >> count; mkdir __pycache__; echo {} > __pycache__/m.pyc';
    const { code, stderr } = await user.run(`skein exec ${user.script(body)} < ../list`);
    assert.deepEqual([code, user.read('count'), user.find('skein-*')], [0, 'x\n', []]);
    const [before = '', after = ''] = stderr.split(/(?<=after the quoted command\n)/);
    assert.match(before, /^skein: warning: the items do not share [^\n]*\n$/);
    assert.match(after, /^skein: warning: 3 items each created the same count, [^\n]*\n$/);
  });
});

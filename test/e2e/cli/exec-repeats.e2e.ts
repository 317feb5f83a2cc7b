/** What a command of `skein exec` finds when it runs again. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../pipeline/git/checkout.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { Workspace } from '../support/workspace.ts';

const env = { PATH: process.env['PATH'] ?? '' };
const noFfmpeg = spawnSync('ffprobe', ['-version']).status === 0 ? undefined : 'needs ffmpeg';
const FRAMES = 1500;

function userOf(cluster: Cluster, node: TestNode, files: Record<string, string> = {}): Workspace {
  const user = new Workspace(cluster, files);
  user.env['SKEIN_DATA_DIR'] = node.dataDir;
  return user;
}

for (const how of ['is killed', 'stops with --now'] as const)
  scenario(
    `ffmpeg -n converts a whole film after its node ${how}`,
    { skip: noFfmpeg, env, profile: 'wifi' },
    async (cluster) => {
      const [nas, notes] = [cluster.newDirectory(), cluster.newDirectory()];
      const film = `-v error -f lavfi -i testsrc2=size=64x48:rate=5 -frames:v ${FRAMES} -c:v mpeg4`;
      execFileSync('ffmpeg', [...film.split(' '), join(nas, 'a.mkv')]);
      const desk = await cluster.launch('desk');
      for (const name of ['tower', 'mini'])
        await cluster.launch(name, { args: ['--share', `nas=${nas}`] });
      await cluster.ready();
      // With -re, the first execution takes as long as the film: five minutes.
      const script = `test -e ${notes}/node && pace= || { pace=-re; echo $SKEIN_NODE > ${notes}/node; }
      ffmpeg -nostdin -v error -n $pace -i {} -c:v mpeg4 {.}.mp4 && rm {}`;
      const user = userOf(cluster, desk, { script });
      const { done } = user.start(`echo share:nas/a.mkv | skein exec --shell -- "$(cat script)"`);
      await until('ffmpeg has begun its result', () => existsSync(join(nas, 'a.mp4')));
      const worker = cluster.node(readFileSync(join(notes, 'node'), 'utf8').trim());
      if (how === 'is killed') await cluster.kill(worker);
      else assert.equal((await userOf(cluster, worker).run('skein stop --now')).code, 0);

      const { code, stderr } = await done;
      assert.equal(code, 0, stderr);
      assert.match(stderr, /had left share:nas\/a\.mp4, which was renamed to a\.mp4\.incomplete/);
      assert.deepEqual(readdirSync(nas).sort(), ['a.mp4', 'a.mp4.incomplete']);
      const probe = '-v error -count_packets -show_entries stream=nb_read_packets -of csv=p=0';
      assert.equal(
        Number(execFileSync('ffprobe', [...probe.split(' '), join(nas, 'a.mp4')])),
        FRAMES,
      );
    },
  );

scenario(
  '`skein exec` is repeated on a node with a share',
  { env, profile: 'wifi' },
  async (cluster, step) => {
    const nas = cluster.newDirectory();
    write(nas, { keep: '' });
    const desk = await cluster.launch('desk', { args: ['--share', `nas=${nas}`] });
    await cluster.ready();
    const modeOf = (...parts: string[]): number => statSync(join(...parts)).mode & 0o777;
    /** It skips existing results, and ends in the middle of each until the file `repaired` exists. */
    const encode = (directory: string, end: string): string =>
      `test -e {.}.out || { printf half > {.}.out; test -e ${nas}/${directory}/repaired || { ${end}; }; printf whole > {.}.out; }`;

    const repetitions = [
      // The name `exec` stands for a run only while there is no other.
      ['rerun', 'exit 1', 'skein runs rerun exec --failed'],
      ['failed', 'exit 1', 'skein exec --resume'],
      ['interrupted', 'kill -INT $CLIENT; sleep 600', 'skein exec --resume'],
    ] as const;
    for (const [name, end, again] of repetitions)
      await step(`an item does not find its half-written result: ${name}`, async () => {
        const user = userOf(cluster, desk);
        write(nas, { [`${name}/a.in`]: '', [`${name}/b.in`]: '', [`${name}/b.out`]: 'older' });
        await user.run(
          `exec skein exec -e CLIENT=$$ --shell '${encode(name, end)}' ::: 'share:nas/${name}/*.in' < /dev/null`,
        );
        write(nas, { [`${name}/repaired`]: '' });
        const { code, stdout, stderr } = await user.run(again);
        assert.match(stdout + stderr, /renamed to a\.out\.incomplete/);
        const files = ['a.out', 'a.out.incomplete', 'b.out'];
        const contents = files.map((file) => readFileSync(join(nas, name, file), 'utf8'));
        assert.deepEqual([code, ...contents], [0, 'whole', 'half', 'older'], stderr);
        assert.deepEqual(
          readdirSync(nas).filter((file) => file.startsWith('.')),
          [],
        );
      });

    await step('a marker outlasts an attempt, but a half-written result does not', async () => {
      const user = userOf(cluster, desk);
      write(nas, { 'marker/a.in': '' });
      const send = `test -e {.}.sent || { echo sent >> ${nas}/marker/mail && touch {.}.sent; }`;
      await user.run(
        `echo share:nas/marker/a.in | skein exec --shell '${send}; ${encode('marker', 'exit 1')}'`,
      );
      write(nas, { 'marker/repaired': '' });
      const { code, stderr } = await user.run('skein exec --resume');
      const contents = ['mail', 'a.out'].map((file) =>
        readFileSync(join(nas, 'marker', file), 'utf8'),
      );
      assert.deepEqual([code, ...contents], [0, 'sent\n', 'whole'], stderr);
    });

    for (const [directory, title, script, files] of [
      [
        'finished',
        'a result stays if its marker has appeared',
        'test -e {.}.done || { echo whole >> {.}.out && touch {.}.done; }; REPAIRED',
        ['a.done', 'a.out'],
      ],
      [
        'unfinished',
        'a result is renamed if its marker has not appeared',
        'test -e {.}.done || { echo whole >> {.}.out && REPAIRED && touch {.}.done; }',
        ['a.done', 'a.out', 'a.out.incomplete'],
      ],
      [
        'kept',
        'a file of --keep-file is a marker, although it has content',
        'test -e {.}.done || { echo whole >> {.}.out && date > {.}.done; }; REPAIRED',
        ['a.done', 'a.out'],
      ],
      [
        'touched',
        'a touched file with content is a result, not a marker',
        'test -e {}.out || { sh pack {} && REPAIRED && touch {}.out; }; cp {}.out {.}.out; REPAIRED',
        ['a.in.out', 'a.in.out.incomplete', 'a.out', 'a.out.incomplete'],
      ],
    ] as const)
      await step(title, async () => {
        const user = userOf(cluster, desk, { pack: 'echo whole >> $1.out' });
        write(nas, { [`${directory}/a.in`]: '' });
        const flags = directory === 'kept' ? '--keep-file {.}.done' : '';
        const command = script.replaceAll('REPAIRED', `test -e ${nas}/${directory}-repaired`);
        await user.run(
          `echo share:nas/${directory}/a.in | skein exec --in pack ${flags} --shell '${command}'`,
        );
        write(nas, { [`${directory}-repaired`]: '' });
        const { code, stderr } = await user.run('skein exec --resume');
        const found = readdirSync(join(nas, directory)).filter((name) => name !== 'a.in');
        const result = readFileSync(join(nas, directory, 'a.out'), 'utf8');
        assert.deepEqual([code, result, found.toSorted()], [0, 'whole\n', files], stderr);
      });

    await step('a checkpoint outlasts an attempt, with the result that it describes', async () => {
      const train = 'echo step >> $2; wc -l < $2 | tr -d " " >> $3; test $(wc -l < $2) = 2';
      const user = userOf(cluster, desk, { train });
      write(nas, { 'state/a.in': '' });
      await user.run(
        'echo share:nas/state/a.in | skein exec --in train -- sh train --checkpoint {.}.ckpt {.}.out',
      );
      const { code, stderr } = await user.run('skein exec --resume');
      const result = readFileSync(join(nas, 'state/a.out'), 'utf8');
      assert.deepEqual([code, result], [0, '1\n2\n'], stderr);
    });

    const saves = (file: string): string => `echo 1 >> ${file}; `;
    for (const [directory, title, save, between, expected] of [
      ['model', 'is renamed beside a model that was only read', '', '', 'whole'],
      ['mended', 'is renamed although the user has changed the model', '', 'new', 'whole'],
      ['older', 'stays if an older checkpoint was updated', saves('$2'), '', 'half whole'],
      ['wal', 'stays if a further file of the checkpoint was', saves('$2-wal'), '', 'half whole'],
    ] as const)
      await step(`a half-written result ${title}`, async () => {
        const repaired = join(nas, directory, 'repaired');
        const train = `test -e ${repaired} || { printf 'half ' > $3; ${save}exit 1; }; printf whole >> $3`;
        const user = userOf(cluster, desk, { train });
        write(nas, { [`${directory}/a.in`]: '', [`${directory}/model`]: 'weights' });
        await user.run(
          `echo share:nas/${directory}/a.in | skein exec --in train -- sh train --checkpoint {//}/model {.}.out`,
        );
        write(nas, { [`${directory}/repaired`]: '' });
        if (between !== '') write(nas, { [`${directory}/model`]: between });
        const { code, stderr } = await user.run('skein exec --resume');
        const result = readFileSync(join(nas, directory, 'a.out'), 'utf8');
        assert.deepEqual([code, result], [0, expected], stderr);
      });

    await step('--keep-file can be added to --resume, and lasts for the batch', async () => {
      const user = userOf(cluster, desk);
      write(nas, { 'log/a.in': '', 'log/b.in': '' });
      const script = `echo try | tee -a {.}.log >> {.}.err; test {/} = b.in -o -e ${nas}/log/repaired`;
      const exec = (options: string): string =>
        `echo 'share:nas/log/*.in' | skein exec ${options} --shell '${script}'`;
      await user.run(exec('--keep-file {.}.err'));
      const renaming = await user.run('skein exec --resume');
      assert.match(renaming.stderr, /renamed to a\.log\.incomplete; .* --keep-file/);
      const misspelt = await user.run('skein exec --resume --keep-file a.log');
      assert.match(misspelt.stderr, /--keep-file a\.log is not a path/);
      await user.run('skein exec --resume --keep-file {.}.log');
      write(nas, { 'log/repaired': '' });
      const { code, stderr } = await user.run(exec('--resume'));
      const tries = ['a.log', 'a.err', 'b.log'].map(
        (file) => readFileSync(join(nas, 'log', file), 'utf8').length / 'try\n'.length,
      );
      assert.deepEqual([code, ...tries], [0, 3, 4, 1], stderr);

      const { stderr: ofText } = await user.run(
        'echo a | skein exec --keep-file {.}.log cat {.}.log',
      );
      assert.match(ofText, /--keep-file has no effect, because no item is on a share/);
    });

    await step('a new batch warns of a half-written result, and leaves it', async () => {
      const user = userOf(cluster, desk);
      write(nas, { 'new/a.in': '' });
      const command = `echo share:nas/new/a.in | skein exec --shell '${encode('new', 'exit 1')}'`;
      const { stderr } = await user.run(`${command}; ${command}`);
      assert.match(
        stderr,
        /found share:nas\/new\/a\.out, which an unfinished command may have left/,
      );
      assert.deepEqual(readdirSync(join(nas, 'new')).sort(), ['a.in', 'a.out']);
    });

    await step(
      'a private file stays private, and a file on a share has the usual mode',
      async () => {
        const user = userOf(cluster, desk, { plain: 'b\na\n', same: 'a\n', shared: 'b\na\n' });
        const replace = 'sort {} > tmp && mv tmp {}';
        const { code, stderr } = await user.run(`umask 077; chmod 600 *
      echo plain | skein exec --shell '${replace}' &&
      printf '%s\\n' same shared | skein exec --shell 'cat {} > ${nas}/{}; ${replace}' &&
      echo share:nas/keep | skein exec --shell 'cat {} > {}.copy'`);
        assert.equal(code, 0, stderr);
        for (const name of ['plain', 'same', 'shared'])
          assert.equal(modeOf(user.cwd, name), 0o600, name);
        for (const name of ['shared', 'keep.copy'])
          assert.equal(modeOf(nas, name), modeOf(nas, 'keep'), name);
      },
    );

    await step('the umask changes neither a request key nor the batch to resume', async () => {
      const user = userOf(cluster, desk, { a: '' });
      const exec = (options: string): string =>
        `echo a | skein exec ${options} -- printenv SKEIN_RUN_ID {}`;
      const { stdout, stderr } =
        await user.run(`umask 077; ${exec('--request-key umask')}; umask 002; ${exec('--request-key umask')}
      umask 077; echo a | skein exec cat {}; umask 022; echo a | skein exec --resume cat {}`);
      const [first, second] = stdout.split('\n');
      assert.ok(first !== '' && first === second, stdout + stderr);
      assert.match(stderr, /1 of 1 item finished earlier/);
    });

    await step("a command finds the user's directory again, but not its own", async () => {
      const user = userOf(cluster, desk, { 'site/page': 'old', 'out/kept': '' });
      const script = 'cp -r site copy; cp site/page out; ln -s site latest';
      for (const page of ['first', 'second']) {
        const { code, stderr } = await user.run(
          `printf ${page} > site/page; skein exec --in site --shell '${script}' < /dev/null`,
        );
        assert.deepEqual(
          [code, user.read('copy/page'), user.read('out/page')],
          [0, page, page],
          stderr,
        );
        assert.doesNotMatch(stderr, /not sent/);
      }
      assert.deepEqual([user.find('copy/site'), user.find('site/*')], [[], ['site/page']]);
    });

    await step('--resume delivers the results once their directory is repaired', async () => {
      // Permissions do not stop root, but a file in place of the directory stops everyone.
      const user = userOf(cluster, desk, { a: 'A', b: 'B', results: '' });
      const script = `echo {} >> ${nas}/calls; d=res; mkdir \${d}ults; cp {} \${d}ults; echo same > \${d}ults/log`;
      const first = await user.run(`ls a b | skein exec --shell '${script}'`);
      assert.equal(first.code, 125, first.stderr);
      assert.match(first.stderr, /once that is repaired: skein exec --resume/);
      assert.equal((await user.run('skein exec --resume')).code, 125);
      rmSync(join(user.cwd, 'results'));
      const { code, stderr } = await user.run('skein exec --resume');
      const contents = ['a', 'b', 'log'].map((name) => user.read(`results/${name}`));
      assert.deepEqual(
        [code, contents, user.find('skein-*')],
        [0, ['A', 'B', 'same\n'], []],
        stderr,
      );
      assert.equal(readFileSync(join(nas, 'calls'), 'utf8').length, 'a\nb\n'.length);
    });
  },
);

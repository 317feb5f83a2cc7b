/** One node whose disk holds only a few films, and commands that keep quiet when it is full. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { run } from '../../../sim/hosts/shell.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { ENCODE, libraryProblem, MIB, NOISE } from '../support/film-library.ts';
import { homeProblem, makeHome } from '../support/home-cluster.ts';

const options = { skip: homeProblem, timeout: TEST_MS_MAX };
/** Writes until the disk is full, and says nothing. */
const FILL = 'cat /dev/zero > ballast 2> /dev/null';

function mountTmpfs(point: string, mib: number): void {
  run('mount', ['-t', 'tmpfs', '-o', `size=${mib}m`, 'none', point]);
}

/** Mounts a large volume, of which only this much may be used. */
function mountWithQuota(point: string, mib: number): void {
  const image = `${point}.img`;
  run('truncate', ['-s', '1G', image]);
  run('mkfs.btrfs', ['-q', image]);
  run('mount', ['-o', 'loop', image, point]);
  run('btrfs', ['quota', 'enable', point]);
  run('btrfs', ['qgroup', 'limit', `${mib}M`, point]);
}

/** Starts a node with a disk of this size. Its share `nas` has 8 MiB. */
async function smallNode(t: TestContext, diskMib: number, flags = '--slots 2', mount = mountTmpfs) {
  const mounts: string[] = [];
  t.after(() => {
    for (const point of mounts) run('umount', ['--lazy', point]);
  });
  const { desk } = await makeHome(
    (cleanup) => t.after(cleanup),
    {},
    ({ root, user, uid }) => {
      if (user !== 'ada') return;
      const disks = { [`home/${user}/.local/share/skein`]: diskMib, 'opt/nas': 8 };
      for (const [path, mib] of Object.entries(disks)) {
        const point = join(root, path);
        fs.mkdirSync(point, { recursive: true });
        run('chown', ['-R', `${uid}:${uid}`, join(root, 'home', user)]);
        mount(point, mib);
        fs.chownSync(point, uid, uid);
        fs.chmodSync(point, 0o700);
        mounts.push(point);
      }
    },
  );
  t.after(() => {
    if (!('passed' in t && t.passed === true)) process.stderr.write(desk.log);
  });
  await desk.start(`skein ${flags} --share nas=/opt/nas`);
  const calls = (): string[] => fs.readFileSync(desk.path('calls'), 'utf8').trim().split('\n');
  return { desk, calls, record: 'echo $SKEIN_MODULE >> /home/ada/calls' };
}

const lacksQuotas =
  spawnSync('mkfs.btrfs', ['--version']).error !== undefined ||
  !fs.existsSync('/dev/loop-control') ||
  !fs.readFileSync('/proc/filesystems', 'utf8').includes('btrfs');

test(
  'treats an exceeded quota as a full disk, on the node and on a share',
  { ...options, skip: homeProblem || (lacksQuotas && 'no Btrfs volume can be made') },
  async (t) => {
    const { desk, calls, record } = await smallNode(t, 80, '--slots 2', mountWithQuota);
    desk.write('a.mkv', randomBytes(2 * MIB));
    const once = `[ -e /home/ada/calls ] || ${FILL}; ${record}`;
    const copy = 'cat {} > {.}.mp4 2> /dev/null; sleep 2; rm -f ballast';
    await desk.run(`skein exec --shell '${once}; ${copy}' ::: a.mkv && cmp a.mkv a.mp4`);
    assert.equal(calls().length, 2);

    await desk.run('cp a.mkv /opt/nas; touch -d yesterday /opt/nas/a.mkv');
    const grow = 'cat /dev/urandom > {.}.mp4 2> /dev/null; sleep 1';
    const { code, text } = await desk.attempt(`skein exec --shell '${grow}' ::: share:nas/a.mkv`);
    assert.notEqual(code, 0);
    assert.match(text, /share nas was full/);
  },
);

for (const [what, mount, problem] of [
  ['disk', mountTmpfs, false],
  ['quota', mountWithQuota, lacksQuotas && 'no Btrfs volume can be made'],
] as const)
  test(
    `recovers if its supervisor is killed while a command has filled the ${what}`,
    { ...options, skip: homeProblem || problem },
    async (t) => {
      const { desk, record } = await smallNode(t, 80, '--slots 2', mount);
      desk.write('a.mkv', randomBytes(2 * MIB));
      // Small files use up the space that a new directory would need.
      const fill = `${FILL}; for i in $(seq 300); do echo > f$i || break; done 2> /dev/null`;
      // The node needs a second to notice, and then accepts no modules.
      const kill = 'sleep 3; pkill -KILL -U $(id -u) -f "dist/[s]upervisor.js"; sleep 60';
      const once = `[ -e /home/ada/calls ] || { ${record}; ${fill}; ${kill}; }`;
      await desk.run(`timeout 120 skein exec --shell '${once}; cat {} > {.}.mp4' ::: a.mkv`);
      await desk.run('cmp a.mkv a.mp4');
    },
  );

const lacksHandBrake = spawnSync('HandBrakeCLI', ['--version']).error !== undefined;

test(
  'HandBrakeCLI replaces a library in place, with six slots on a disk that holds a few films',
  { ...options, skip: libraryProblem() || (lacksHandBrake && 'HandBrakeCLI is not installed') },
  async (t) => {
    const [films, frames] = [14, 32];
    const { desk, calls } = await smallNode(t, 64, '--slots 6');
    const master = desk.path('master.mkv');
    execFileSync(
      'ffmpeg',
      `-v error -f lavfi -i ${NOISE} -frames:v ${frames} ${ENCODE} ${master}`.split(' '),
    );
    const names = Array.from({ length: films }, (_, at) => `film-${at}.mkv`);
    for (const name of names)
      await desk.run(`ffmpeg -v error -i master.mkv -c copy -metadata title=${name} ${name}`);
    const encode =
      'HandBrakeCLI -i {} -o {.}.tmp -f av_mkv -e x264 --encoder-preset ultrafast -q 6 -w 640 -l 480 --crop 0:0:0:0';
    await desk.run(
      `skein exec --shell 'echo {} >> /home/ada/calls; ${encode} > /dev/null 2>&1 && mv {.}.tmp {}' ::: film-*.mkv`,
    );
    for (const name of names) {
      const entries = 'stream=width,nb_read_frames';
      const args = ['-v', 'error', '-count_frames', '-show_entries', entries, '-of', 'csv=p=0'];
      const { stdout, stderr } = spawnSync('ffprobe', [...args, desk.path(name)], {
        encoding: 'utf8',
      });
      assert.equal(stderr, '', name);
      assert.equal(stdout, `640,${frames}\n`, name);
    }
    // The results are larger than the films, which only the first items can show.
    assert.ok(calls().length <= films + 2 * 6, calls().join(' '));
  },
);

test('runs a silent command again if its file was written on a full disk', options, async (t) => {
  const { desk, calls, record } = await smallNode(t, 48);
  const film = randomBytes(2 * MIB);
  desk.write('a.mkv', film);
  const once = `[ -e /home/ada/calls ] || ${FILL}; ${record}`;
  const copy = 'cat {} > {.}.tmp 2> /dev/null; sleep 0.2; rm -f ballast; mv {.}.tmp {}';
  await desk.run(`skein exec --shell '${once}; ${copy}' ::: a.mkv`);
  assert.ok(fs.readFileSync(desk.path('a.mkv')).equals(film));
  assert.equal(calls().length, 2);
});

test('edits no further item on a share that an earlier one has filled', options, async (t) => {
  const { desk, calls, record } = await smallNode(t, 48);
  await desk.run(
    'cd /opt/nas; for f in a b c; do head -c 2M /dev/urandom > $f.mkv; done; touch -d yesterday *; cp *.mkv ~',
  );
  const command = `${record}; cat {} {} > {.}.tmp 2> /dev/null; sleep 0.1; mv {.}.tmp {}`;
  const items = 'share:nas/a.mkv share:nas/b.mkv share:nas/c.mkv';
  const { code, text } = await desk.attempt(`skein exec -j1 --shell '${command}' ::: ${items}`);
  assert.notEqual(code, 0);
  assert.match(text, /b.mkv.*share nas was full while an earlier item was edited/);
  assert.equal(calls().length, 1);
  await desk.run('cmp a.mkv /opt/nas/a.mkv && cmp b.mkv /opt/nas/b.mkv');
});

test('lets a batch delete its items from a full share', options, async (t) => {
  const { desk } = await smallNode(t, 48);
  await desk.run(
    'cd /opt/nas; for f in a b c d; do head -c 2M /dev/zero > $f.mkv; done; touch -d yesterday .skein-share *',
  );
  const text = await desk.run(
    "echo 'share:nas/*.mkv' | skein exec -j1 --shell 'sleep 1.2; rm {}' 2>&1",
  );
  assert.doesNotMatch(text, /was full/);
  assert.equal(await desk.run('ls /opt/nas'), '');
});

test('saves no checkpoint that was written on a full disk', options, async (t) => {
  const { desk, record } = await smallNode(t, 48);
  const part = '"$SKEIN_CHECKPOINT_DIR/part"';
  const script = [
    `[ -e /home/ada/calls ] || ${FILL} || true; ${record}`,
    `[ -e ${part} ] || head -c 2M /dev/zero > ${part} 2> /dev/null || true`,
    `sleep 0.2; rm -f ballast; sleep 3; cp ${part} out`,
  ];
  const checkpoint = 'state every 1s';
  const modules = { job: { run: script.join('\n'), checkpoint, outputs: { out: 'out' } } };
  desk.write('pipeline.json', JSON.stringify({ modules }));
  await desk.run('skein run pipeline.json --out results');
  assert.equal(await desk.run('cat $(find results -type f -name out) | wc -c'), String(2 * MIB));
});

test('does not take a cut-off result on a share for a finished one', options, async (t) => {
  const { desk, record } = await smallNode(t, 48);
  await desk.run('cd /opt/nas; head -c 1M /dev/urandom > a.mkv; touch -d yesterday a.mkv');
  const first = `head -c 1000 {} > {.}.mp4; echo started > log; ${FILL}; sleep 0.2; rm ballast`;
  const command = `if [ ! -e /home/ada/calls ]; then ${first}; elif [ ! -e {.}.mp4 ]; then cat {} > {.}.mp4; fi; ${record}`;
  await desk.run(`skein exec --shell '${command}' ::: share:nas/a.mkv`);
  await desk.run('cmp /opt/nas/a.mkv /opt/nas/a.mp4');
});

test(
  'a guess from large films on a share delays only the first items, and no upload',
  options,
  async (t) => {
    const { desk, calls, record } = await smallNode(t, 48, '--slots 4');
    await desk.run('cd /opt/nas; truncate -s 30M a.mkv b.mkv c.mkv d.mkv; touch -d yesterday *');
    const wait = 'until [ -e /home/ada/go ]; do sleep 0.1; done';
    const meet =
      '[ $(wc -l < /home/ada/calls) = 1 ] || until [ $(wc -l < /home/ada/calls) = 4 ]; do sleep 0.1; done';
    const script = `${record}; ${wait}; ${meet}; echo > out`;
    const modules = { thumb: { foreach: 'share:nas/*.mkv', run: script, outputs: { out: 'out' } } };
    desk.write('pipeline.json', JSON.stringify({ modules }));
    desk.write('upload', randomBytes(20 * MIB));
    const runId = await desk.run('skein run pipeline.json --detach');
    await desk.run('until [ -e calls ]; do sleep 0.1; done');
    await desk.run('skein blob put upload && skein exec -- true');
    assert.equal(calls().length, 1);
    await desk.run(`touch go; skein runs wait ${runId}`);
  },
);

test('one item that is too large does not cancel the others', options, async (t) => {
  const { desk, calls, record } = await smallNode(t, 48);
  for (const name of 'abcdef') desk.write(`${name}.mkv`, randomBytes(3 * MIB));
  const command = `${record}; case {} in a.mkv) cat /dev/zero > out ;; *) echo > {.}.txt ;; esac`;
  const { code, text } = await desk.attempt(`skein exec --shell '${command}' ::: *.mkv`);
  assert.notEqual(code, 0);
  assert.match(text, /"a.mkv" failed.*(needs more than|working directory had) [\d.]+ MiB/);
  assert.equal(await desk.run('echo *.txt'), 'b.txt c.txt d.txt e.txt f.txt');
  assert.ok(calls().length <= 10, calls().join(' '));
});

test('fails an effectful module without a retry, but not one without files', options, async (t) => {
  const { desk, calls, record } = await smallNode(t, 48);
  const fill = `${record}; ${FILL} || true; sleep 0.2; rm ballast`;
  const run = `${fill}; echo done > report`;
  const modules = {
    check: { run: fill, outputs: { report: { path: '*.xml', optional: true } } },
    deploy: { needs: ['check'], run, outputs: { report: 'report' }, effectful: true, retry: 3 },
  };
  desk.write('pipeline.json', JSON.stringify({ modules }));
  const { code, text } = await desk.attempt('skein run pipeline.json');
  assert.equal(code, 1, text);
  assert.match(text, /the disk of .* is full.*may be incomplete/);
  assert.equal(calls().length, 2);
});

test('fails a module that has filled a share, and does not cache it', options, async (t) => {
  const { desk, calls, record } = await smallNode(t, 48);
  await desk.run('cd /opt/nas; head -c 5M /dev/urandom > a.mkv; touch -d yesterday a.mkv');
  const run = `${record}; cat "$FILM" > /opt/nas/copy 2> /dev/null || true`;
  const modules = { copy: { inputs: { FILM: 'share:nas/a.mkv' }, run, cache: true, retry: 3 } };
  desk.write('pipeline.json', JSON.stringify({ modules }));
  for (const count of [1, 2]) {
    const { code, text } = await desk.attempt('rm -f /opt/nas/copy; skein run pipeline.json');
    assert.deepEqual([code, calls().length], [1, count], text);
    assert.match(text, /share nas was full/);
  }
});

const CARELESS = 'cat {} > {.}.new 2> /dev/null';
const BALLAST = 'cat /dev/zero > /opt/nas/ballast 2> /dev/null; true';

for (const [title, command, prepare = 'true'] of [
  ['replaces', `${CARELESS}; mv {.}.new {}`],
  ['removes', `${CARELESS}; rm {}`],
  ['moves', `${CARELESS}; mv {} {.}.old`],
  ['replaces before it fails', `${CARELESS}; mv {.}.new {}; false`],
  ['removes in a script', 'cat {} > $(echo {} | sed s/mkv$/unnamed/); rm {}', BALLAST],
  ['replaces from a full disk', `${FILL}; cat {} > t 2> /dev/null; sleep 0.2; rm ballast; mv t {}`],
] as const)
  test(`restores an item that a command without space ${title}`, options, async (t) => {
    const { desk, calls, record } = await smallNode(t, 48);
    await desk.run('head -c 5M /dev/urandom > a.mkv; chmod 640 a.mkv; cp -p a.mkv /opt/nas');
    await desk.run(prepare);
    const attributes = (): Promise<string> => desk.run("stat -c '%a %.6Y' /opt/nas/a.mkv");
    const before = await attributes();
    const line = `skein exec --shell '${record}; ${command}' ::: share:nas/a.mkv`;
    const { code, text } = await desk.attempt(line);
    assert.notEqual(code, 0);
    assert.match(text, /full.*share:nas\/a.mkv was restored/);
    await desk.run('cmp a.mkv /opt/nas/a.mkv && test ! -e /opt/nas/a.new');
    assert.deepEqual([calls().length, await attributes()], [1, before]);
  });

test('restores an item on a full share although its node has crashed', options, async (t) => {
  const { desk } = await smallNode(t, 48);
  await desk.run('head -c 5M /dev/urandom > a.mkv; cp a.mkv /opt/nas');
  const command = `${CARELESS}; mv {.}.new {}; touch /home/ada/replaced; sleep 600`;
  await desk.run(`skein exec --shell '${command}' ::: share:nas/a.mkv > /dev/null 2>&1 &`);
  await desk.run('until test -e replaced; do sleep 0.05; done');
  await desk.run("kill -KILL $(ps -o ppid= -p $(pgrep -u $(id -u) -f 'share-reade[r]'))");
  await desk.run('until cmp -s a.mkv /opt/nas/a.mkv; do sleep 0.05; done');
});

test('fails a command that has copied a cut-off file into its item', options, async (t) => {
  const { desk } = await smallNode(t, 48);
  await desk.run('head -c 5M /dev/urandom > /opt/nas/a.mkv');
  const command = `${CARELESS}; cat {.}.new > {}; rm {.}.new`;
  const { code, text } = await desk.attempt(`skein exec --shell '${command}' ::: share:nas/a.mkv`);
  assert.notEqual(code, 0);
  assert.match(text, /a.mkv was not restored: the command has written into the file itself/);
});

test('repeats a step whose marker was touched on a full share', options, async (t) => {
  const { desk } = await smallNode(t, 48);
  await desk.run(`head -c 1M /dev/urandom > /opt/nas/a.mkv; ${BALLAST}`);
  const step = `test -e {.}.done || { test -e {.}.new || ${CARELESS}; touch {.}.done; }`;
  assert.notEqual((await desk.attempt(`skein exec --shell '${step}' ::: share:nas/a.mkv`)).code, 0);
  await desk.run('rm /opt/nas/ballast; skein exec --resume && cmp /opt/nas/a.mkv /opt/nas/a.new');
});

test('reads, renames and deletes on a full share, and then compresses', options, async (t) => {
  const { desk } = await smallNode(t, 48);
  await desk.run('cd /opt/nas; for f in a b c d; do seq 200000 > $f.txt; echo > $f.srt; done');
  const each = (command: string, items: string): Promise<string> =>
    desk.run(`echo 'share:nas/${items}' | skein exec -j1 ${command}`);
  await each("--shell 'true'", 'a.txt');
  await desk.run(BALLAST);
  await each("--shell 'cd {//} && cat {} {.}.srt | wc -l; test ! -e {.}.none'", '*.txt');
  await each('-- mv {} {.}.old', '*.txt');
  await desk.run('cd /opt/nas; for f in a b c d; do : > $f.text; done');
  await each('-- mv {.}.old {}', '*.text');
  await each("--shell 'rm {} {.}.srt'", 'a.text');
  await each('-- gzip {}', '[bc].text');
  await each("--shell 'head -n 3 {} > {.}.tmp && mv {.}.tmp {}'", 'd.text');
  const found = await desk.run('cd /opt/nas; ls -A; cat d.text; zcat b.text.gz | wc -l');
  const names = 'b.srt b.text.gz ballast c.srt c.text.gz d.srt d.text';
  assert.equal(found.replaceAll('\n', ' '), `${names} 1 2 3 200000`);
});

const lacksSox = spawnSync('sox', ['--version']).error !== undefined;

test(
  'sox edits a library in place, with four slots on a share that has space for one result',
  { ...options, skip: homeProblem || (lacksSox && 'sox is not installed') },
  async (t) => {
    const { desk } = await smallNode(t, 48, '--slots 4');
    const takes = 'for f in a b c d e f; do';
    await desk.run(`${takes} sox -n -r 44100 -b 16 $f.wav synth 12 sine 440 gain -6; done`);
    await desk.run(`cp *.wav /opt/nas; ${takes} sox -R $f.wav $f.right.wav gain -3; done`);
    // The pause makes the first four overlap, as longer recordings do.
    const edit = 'sox -R {} {.}.tmp.wav gain -3 && sleep 1 && mv {.}.tmp.wav {}';
    const first = await desk.attempt(`echo 'share:nas/?.wav' | skein exec --shell '${edit}'`);
    assert.notEqual(first.code, 0, first.text);
    await desk.run(
      `${takes} cmp -s $f.wav /opt/nas/$f.wav || cmp $f.right.wav /opt/nas/$f.wav || exit; done`,
    );
    await desk.run('skein exec --resume -j1');
    await desk.run(`${takes} cmp $f.right.wav /opt/nas/$f.wav || exit; done`);
    assert.equal(await desk.run('ls -A /opt/nas | xargs'), 'a.wav b.wav c.wav d.wav e.wav f.wav');
  },
);

test(
  'starts an item that has used up all space only once, and names the sizes',
  options,
  async (t) => {
    const { desk, calls, record } = await smallNode(t, 48);
    const huge = { foreach: [1], run: `${record}; cat /dev/zero > out`, outputs: { out: 'out' } };
    desk.write('pipeline.json', JSON.stringify({ modules: { huge } }));
    const { code, text } = await desk.attempt('skein run pipeline.json');
    assert.equal(code, 1, text);
    assert.match(
      text,
      /needs more than [\d.]+ MiB for its working directory, and the node has [\d.]+ MiB/,
    );
    assert.equal(calls().length, 1);
  },
);

test(
  'fails a run that cannot stream once its results fill the node, and discards none',
  options,
  async (t) => {
    const { desk, calls, record } = await smallNode(t, 96, '--slots 2 --blob-quota 20MiB');
    const modules = {
      encode: {
        foreach: Array.from({ length: 40 }, (_, at) => at),
        'fail-fast': false,
        run: `${record}; head -c 3M /dev/urandom > film`,
        outputs: { film: 'film' },
      },
      check: {
        needs: ['encode'],
        inputs: { FILMS: '${{ needs.encode.outputs.film }}' },
        run: 'ls "$FILMS"',
      },
    };
    desk.write('pipeline.json', JSON.stringify({ modules }));
    const { code, text } = await desk.attempt('skein run pipeline.json');
    assert.equal(code, 1, text);
    assert.match(
      text,
      /must fit on the nodes until check has read them: this run has filled the 20 MiB/,
    );
    assert.match(
      text,
      /succeeded .*warning: the results of all items may take 120 MiB, but the nodes have 20 MiB/,
    );
    assert.equal(text.match(/encode \(\d+\) succeeded/g)?.length, calls().length);
    assert.doesNotMatch(text, /steps of one module/);
  },
);

test('points a chain that runs out of space to the steps of one module', options, async (t) => {
  const { desk } = await smallNode(t, 96, '--slots 2 --blob-quota 20MiB');
  const modules = {
    encode: {
      foreach: Array.from({ length: 40 }, (_, at) => at),
      run: 'head -c 3M /dev/urandom > film',
      outputs: { film: 'film' },
    },
    check: {
      needs: ['encode'],
      foreach: '${{ needs.encode.outputs.film }}',
      run: 'test -s "${{ item }}"',
    },
  };
  desk.write('pipeline.json', JSON.stringify({ modules }));
  const { code, text } = await desk.attempt('skein run pipeline.json');
  assert.equal(code, 1, text);
  assert.match(text, /make encode and check steps of one module: see `skein help steps`/);
});

test('starts as many items as there are slots if space is ample', options, async (t) => {
  const { desk } = await smallNode(t, 200, '--slots 6');
  for (const name of 'abcdef') desk.write(`${name}.mkv`, randomBytes(4 * MIB));
  const meet =
    'echo {} >> /home/ada/calls; until [ $(wc -l < /home/ada/calls) = 6 ]; do sleep 0.1; done';
  await desk.run(`skein exec --timeout 1m --shell '${meet}; cp {} {.}.mp4' ::: *.mkv`);
});

/** Batches that are several times as large as the quotas of their nodes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { DISK_FULL_BACKOFF_MS } from '../../../src/runtime/blobs/limits.ts';
import type { Cluster } from '../support/cluster.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const KIB = 1024;
const QUOTA = ['--blob-quota', '8MiB'];
const FILMS = 30;
const FILM_BYTES = 1000 * KIB;
const NAMES = Array.from({ length: FILMS }, (_, at) => String(at + 10));
const STREAMS = /does not fit on the nodes/g;

/** A directory in which a user types commands. Each command appends its item to `$RAN`. */
class Desk {
  readonly cwd: string;
  readonly #cluster: Cluster;
  readonly #ran: string;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.cwd = cluster.newDirectory();
    this.#ran = join(cluster.newDirectory(), 'ran');
    fs.writeFileSync(this.#ran, '');
  }

  get ran(): string[] {
    return fs.readFileSync(this.#ran, 'utf8').split('\n').filter(Boolean);
  }

  write(name: string, content: string | Buffer = randomBytes(FILM_BYTES)): Buffer {
    fs.mkdirSync(join(this.cwd, name, '..'), { recursive: true });
    fs.writeFileSync(join(this.cwd, name), content);
    return Buffer.from(content);
  }

  films(pattern = '%.in'): Buffer[] {
    return NAMES.map((name) => this.write(pattern.replace('%', name)));
  }

  assertHas(pattern: string, contents: readonly Buffer[], suffix = ''): void {
    for (const [at, name] of NAMES.entries()) {
      const found = fs.readFileSync(join(this.cwd, pattern.replace('%', name)));
      assert.equal(
        hash('md5', found),
        hash('md5', Buffer.concat([contents[at]!, Buffer.from(suffix)])),
        name,
      );
    }
  }

  start(line: string) {
    const env = {
      ...this.#cluster.environmentOf('cli'),
      SKEIN_DATA_DIR: this.#cluster.node('n0').dataDir,
    };
    const command = line
      .replaceAll('$RAN', this.#ran)
      .replace('skein', `exec "${process.execPath}" "${script}"`);
    const child = spawn('/bin/sh', ['-c', command], {
      cwd: this.cwd,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let text = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (more: string) => (text += more));
    return { child, done: once(child, 'close').then(() => ({ code: child.exitCode, text })) };
  }

  async run(line: string, expected = 0): Promise<string> {
    const { code, text } = await this.start(line).done;
    assert.equal(code, expected, text);
    return text;
  }
}

const CONVERT = `skein exec --shell 'echo {} >> $RAN; cat {} > {.}.out; printf x >> {.}.out' ::: *.in`;

async function startTwo(cluster: Cluster, args: readonly string[] = []): Promise<void> {
  for (const name of ['n0', 'n1']) await cluster.launch(name, { args: [...QUOTA, ...args] });
  await cluster.ready();
}

scenario(
  '`skein exec` streams a batch that does not fit',
  { start: startTwo },
  async (cluster, step) => {
    await step('a batch that fits can still be downloaded', async () => {
      const desk = new Desk(cluster);
      for (const name of ['a.in', 'b.in']) desk.write(name, randomBytes(200 * KIB));
      assert.doesNotMatch(await desk.run(CONVERT), STREAMS);
      assert.match(await desk.run('skein runs download latest --out again'), /Downloaded 2 files/);
    });

    await step('files are converted once each, and the run says where they went', async () => {
      const desk = new Desk(cluster);
      const films = desk.films();
      const text = await desk.run(CONVERT);
      assert.equal(text.match(STREAMS)?.length, 1);
      assert.doesNotMatch(text, /cannot be confirmed/);
      desk.assertHas('%.out', films, 'x');
      assert.match(
        await desk.run('skein runs download latest --out again', 1),
        /results of 30 items were saved in the directory/,
      );
      assert.match(await desk.run('skein runs rerun latest', 6), /skein exec --resume/);
    });

    await step('directories are items too', async () => {
      const desk = new Desk(cluster);
      const films = desk.films('%.disc/video/film');
      await desk.run(`skein exec --shell 'cat {}/video/film > {.}.out' ::: *.disc`);
      desk.assertHas('%.out', films);
    });

    await step('results without inputs stream once they fill the nodes', async () => {
      const desk = new Desk(cluster);
      const text = await desk.run(
        `skein exec --shell 'sleep 0.3; yes {} | head -c ${FILM_BYTES} > {}.out' ::: ${NAMES.join(' ')}`,
      );
      assert.equal(text.match(STREAMS)?.length, 1);
      desk.assertHas(
        '%.out',
        NAMES.map((name) => Buffer.alloc(FILM_BYTES, `${name}\n`)),
      );
    });

    await step('standard output keeps its order while the first item is slow', async () => {
      const desk = new Desk(cluster);
      const films = desk.films();
      const slow = `[ {} != 10.in ] || until [ $(wc -l < $RAN) -ge ${FILMS} ]; do sleep 0.1; done`;
      await desk.run(`skein exec --shell 'echo {} >> $RAN; ${slow}; cat {}' ::: *.in > all`);
      assert.ok(fs.readFileSync(join(desk.cwd, 'all')).equals(Buffer.concat(films)));
    });

    await step(
      'a result that replaces the input of the last item waits for that item',
      async () => {
        const desk = new Desk(cluster);
        const films = desk.films();
        await desk.run(
          `skein exec --shell 'cat {} > {.}.out; [ {} != 10.in ] || echo new > 39.in' ::: *.in`,
        );
        desk.assertHas('%.out', films);
        assert.equal(fs.readFileSync(join(desk.cwd, '39.in'), 'utf8'), 'new\n');
      },
    );

    await step('items with equal content are edited in place', async () => {
      const desk = new Desk(cluster);
      const films = desk.films();
      films[FILMS - 1] = desk.write('39.in', films[0]);
      await desk.run(`skein exec --shell 'printf x >> {}' ::: *.in`);
      desk.assertHas('%.in', films, 'x');
    });

    await step('a closed pipe does not hold the batch up', async () => {
      const desk = new Desk(cluster);
      const films = desk.films();
      await desk.run(`skein exec --shell 'tee {.}.out < {}' ::: *.in | head -c 1`);
      desk.assertHas('%.out', films);
    });

    for (const signal of ['SIGINT', 'SIGKILL'] as const)
      await step(
        `--resume completes edits in place after ${signal}, and repeats none`,
        async () => {
          const desk = new Desk(cluster);
          const films = desk.films();
          const { child, done } = desk.start(`skein exec --shell 'printf x >> {}' ::: *.in`);
          await until('some edits', () => fs.statSync(join(desk.cwd, '18.in')).size > FILM_BYTES);
          child.kill(signal);
          await done;
          await desk.run('skein exec --resume');
          desk.assertHas('%.in', films, 'x');
        },
      );

    await step('--resume completes edits in place after the laptop was closed', async () => {
      const desk = new Desk(cluster);
      const films = desk.films();
      const { child, done } = desk.start(`skein exec --shell 'printf x >> {}' ::: *.in`);
      await until('some edits', () => fs.statSync(join(desk.cwd, '18.in')).size > FILM_BYTES);
      child.kill('SIGSTOP');
      try {
        await desk.run('skein runs watch latest', 1);
      } finally {
        child.kill('SIGCONT');
      }
      assert.match((await done).text, /skein exec --resume/);
      await desk.run('skein exec --resume');
      desk.assertHas('%.in', films, 'x');
    });

    await step('an item that exceeds the quota is refused with both sizes', async () => {
      const desk = new Desk(cluster);
      desk.write('a.in', randomBytes(9 * KIB * KIB));
      const { text, code } = await desk.start(CONVERT).done;
      assert.notEqual(code, 0);
      assert.match(text, /item "a.in" needs 9 MiB, but the node's quota for files is 8 MiB/);
      assert.deepEqual(desk.ran, []);
    });

    await step('an item that exceeds the quota goes last, and fails alone', async () => {
      const desk = new Desk(cluster);
      const films = desk.films();
      desk.write('12-large.in', randomBytes(9 * KIB * KIB));
      const command = `cat {} > {.}.out; echo {#} {}`;
      const text = await desk.run(`skein exec --shell '${command}' ::: *.in > order`, 125);
      assert.match(text, /warning: 1 item may not fit .* so it runs last: 12-large\.in \(9 MiB\)/);
      assert.match(text, /12-large\.in has 9 MiB, and does not fit on the node: not enough space/);
      assert.match(text, /1 of 31 items failed/);
      desk.assertHas('%.out', films);
      const listed = NAMES.toSpliced(2, 0, '12-large').map((name, at) => `${at + 1} ${name}.in\n`);
      assert.equal(
        fs.readFileSync(join(desk.cwd, 'order'), 'utf8'),
        listed.toSpliced(2, 1).join(''),
      );

      fs.rmSync(join(desk.cwd, '12-large.in'));
      assert.match(
        await desk.run('skein exec --resume >> order'),
        /skipping 1 item whose input no longer exists, such as 12-large\.in/,
      );
    });

    await step('equal files of one item count once against the quota', async () => {
      const desk = new Desk(cluster);
      const film = randomBytes(FILM_BYTES);
      for (const name of NAMES) desk.write(`copies/${name}`, film);
      await desk.run(`skein exec --shell 'ls {} | wc -l > count' ::: copies`);
      assert.equal(Number(fs.readFileSync(join(desk.cwd, 'count'), 'utf8')), FILMS);
    });

    for (const [what, write] of [
      ['one output that exceeds', 'cat > out'],
      ['small outputs that exceed', 'split -b 32768'],
    ])
      await step(
        `an item with ${what} every quota runs once, and fails with both sizes`,
        async () => {
          const desk = new Desk(cluster);
          const command = `echo {} >> $RAN; head -c ${9 * KIB * KIB} /dev/urandom | ${write}`;
          assert.match(
            await desk.run(`skein exec --shell '${command}' ::: a`, 125),
            /its outputs have 9 MiB, but the largest --blob-quota .* is 8 MiB/,
          );
          assert.deepEqual(desk.ran, ['a']);
        },
      );
  },
);

const PIPELINE = `modules:
  convert:
    foreach: share:nas/films/*.in
    cache: strict
    # Instant items would all be finished, and kept, before a node has found that it is full.
    run: mkdir out; sleep 0.3; echo "\${{ item.name }}" >> $RAN; cat "\${{ item }}" > "out/\${{ item.stem }}.out"
    outputs: { film: "out/*.out" }
    publish: share:nas/converted
`;

scenario('`publish` works in rounds if the results do not fit', {}, async (cluster, step) => {
  const desk = new Desk(cluster);
  const films = desk.films('nas/films/%.in');
  const ran = join(desk.cwd, 'ran');
  const pipeline = PIPELINE.replace('$RAN', ran);
  desk.write('p.yaml', pipeline);
  await startTwo(cluster, ['--share', `nas=${join(desk.cwd, 'nas')}`]);
  const converted = async (): Promise<string[]> => {
    fs.writeFileSync(ran, '');
    await desk.run('skein run p.yaml');
    desk.assertHas('nas/converted/%.out', films);
    return fs.readFileSync(ran, 'utf8').split('\n').filter(Boolean).sort();
  };

  await step('all results are published, and the run says once that it streams', async () => {
    const text = await desk.run('skein run p.yaml --logs');
    assert.doesNotMatch(text, /^publish convert +\| ---/m);
    assert.equal(text.match(STREAMS)?.length, 1, text);
    assert.match(text, /30 files written to share:nas\/converted, 0 up to date/);
    desk.assertHas('nas/converted/%.out', films);
    assert.match(
      await desk.run('skein runs download latest --out again', 1),
      /published to their share/,
    );
  });

  await step('the next run converts nothing', async () => {
    assert.deepEqual(await converted(), []);
  });

  await step('only a new film, a deleted result and an altered one are converted', async () => {
    desk.write('nas/films/99.in');
    fs.rmSync(join(desk.cwd, 'nas/converted/11.out'));
    desk.write('nas/converted/12.out');
    assert.deepEqual(await converted(), ['11.in', '12.in', '99.in']);
  });

  await step(
    'a deleted result is reported if another item has failed, and made the next time',
    async () => {
      const failing = pipeline.replace(
        'run: mkdir',
        'fail-fast: false\n    run: test ${{ item.stem }} != 99 || exit; mkdir',
      );
      desk.write('f.yaml', failing.replace('nas/converted', 'nas/partly'));
      await desk.run('skein run f.yaml', 1);
      fs.rmSync(join(desk.cwd, 'nas/partly/11.out'));
      const text = await desk.run('skein run f.yaml', 1);
      if (!fs.existsSync(join(desk.cwd, 'nas/partly/11.out'))) {
        assert.match(text, /warning: .*no longer on the share; run the pipeline again/);
        await desk.run('skein run f.yaml', 1);
      }
      desk.assertHas('nas/partly/%.out', films);
    },
  );

  await step("a trigger's run streams too, and its next run converts nothing", async () => {
    const nightly = pipeline.replace('nas/converted', 'nas/nightly');
    desk.write('nightly.yaml', `${nightly}on: { schedule: [{ cron: "0 3 29 2 *" }] }\n`);
    await desk.run('skein trigger add nightly.yaml');
    assert.match(await desk.run('skein trigger run nightly --logs'), STREAMS);
    desk.assertHas('nas/nightly/%.out', films);
    fs.writeFileSync(ran, '');
    await desk.run('skein trigger run nightly --logs');
    assert.equal(fs.readFileSync(ran, 'utf8'), '');
  });

  await step('a collision with an earlier round fails the run, and stops its items', async () => {
    const name = `$(case \${{ item.stem }} in 10|38) echo same;; *) echo \${{ item.stem }};; esac)`;
    desk.write(
      'c.yaml',
      pipeline
        .replace('out/${{ item.stem }}', `out/${name}`)
        .replace('nas/converted', 'nas/colliding'),
    );
    assert.match(await desk.run('skein run c.yaml', 1), /same\.out/);
    assert.ok(fs.readFileSync(join(desk.cwd, 'nas/colliding/same.out')).equals(films[0]!));
  });
});

scenario('a cancelled run leaves its space to the next one', {}, async (cluster, step) => {
  const desk = new Desk(cluster);
  const filling = `modules:
  fill: { run: head -c ${8 * KIB * KIB - 100} /dev/urandom > big, outputs: { big: big } }
  then: { needs: [fill], run: touch ${desk.cwd}/full; sleep 600 }
`;
  const films = NAMES.map((name) => desk.write(`nas/films/${name}.in`, name));
  desk.write('p.yaml', PIPELINE.replace('$RAN', '/dev/null'));
  desk.write('fill.yaml', filling);
  await startTwo(cluster, ['--share', `nas=${join(desk.cwd, 'nas')}`]);
  await desk.run('skein run fill.yaml --detach');
  await until('the nodes are full', () => fs.existsSync(join(desk.cwd, 'full')));

  await step('a full node does not blame the share', async () => {
    const { text } = await desk.start('skein run p.yaml').done;
    assert.match(text, /the list of files on share nas cannot be stored: not enough space/);
    assert.doesNotMatch(text, /SHARE_UNAVAILABLE|0\.6\.0/);
  });

  await step('the next run succeeds after the cancellation', async () => {
    await desk.run('skein runs cancel latest');
    // The node repeats its last refusal for this long.
    await sleep(DISK_FULL_BACKOFF_MS);
    await desk.run('skein run p.yaml');
    desk.assertHas('nas/converted/%.out', films);
  });
});

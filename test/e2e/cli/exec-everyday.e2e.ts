/**
 * Everyday lines give the same files and output through `skein exec` as through a local shell, or
 * are refused with a line that does.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import type { Cluster } from '../support/cluster.ts';
import { noParallel } from '../support/features/gnu-parallel.ts';
import { scenario } from '../support/scenario.ts';
import { Workspace } from '../support/workspace.ts';

interface Line {
  readonly script: string;
  /** Shell code that changes `FILES` first. */
  readonly setup?: string;
  readonly items?: string;
  /** A program that not every machine has. */
  readonly needs?: string;
}

const FILES = {
  'a.txt': 'pear\napple\n',
  'b c.txt': 'fig\napple\nfig\n',
  words: 'apple\n',
  'out/old': 'old\n',
  'm.mp4': 'film\n',
  'n.mp4': 'other\n',
  'n.srt': 'subtitles\n',
  'x.c': 'int main(void) { return 0; }\n',
  'x.json': '{"name":"x"}\n',
};
/** Skein keeps the files that results replace, and a local shell does not. */
const LIST_FILES = `find . -type f ! -name '*.~1~' -exec cksum {} + | sort`;

/** Most of these find a file from an earlier run, which they replace without reading it. */
const ACCEPTED: readonly Line[] = [
  { script: 'gzip -kn {}' },
  { script: 'wc -l {}' },
  { script: 'cp {} {.}.bak', setup: 'echo old > a.bak' },
  { script: 'sort {} -o {.}.sorted', setup: 'echo old > a.sorted' },
  { script: 'sort {} | uniq -c > {.}.count', setup: 'echo old > a.count' },
  { script: 'uniq {} {.}.uniq', setup: 'echo old > a.uniq' },
  { script: 'cut -c1 {} | tee {.}.cut', setup: 'echo old > a.cut' },
  { script: 'dd if={} of={.}.img conv=ucase status=none', setup: 'echo old > a.img' },
  { script: 'sort -o {.}.tmp {} && cat {.}.tmp', setup: 'echo old > a.tmp' },
  { script: 'rm -f {.}.log; wc -l {} >> {.}.log', setup: 'echo old > a.log' },
  { script: 'wc -l {} 2>> errors', setup: ': > errors' },
  { script: 'wc -l {} && touch {.}.done', setup: ': > a.done' },
  { script: 'gzip -fkn {} && cat {}.gz | wc -c', setup: 'echo old > a.txt.gz' },
  { script: 'gzip -fkn {} && test -s {}.gz', setup: 'echo old > a.txt.gz' },
  { script: 'sed -i.bak s/apple/plum/ {}; cat {}.bak', setup: 'echo old > a.txt.bak' },
  { script: 'test -d out || mkdir out; cp {} out/' },
  { script: 'grep -c words {} || true' },
  { script: "grep -E 'p{1,2}' {}" },
  { script: 'tar --mtime=@0 --mode=600 -cf {.}.tar {}', setup: 'echo old > a.tar' },
  { script: 'cp {} $PWD/out/' },
  { script: 'while read -r NAME REST; do echo $NAME $REST; done < {}', setup: 'export REST=1' },
  { script: 'cc {} -o {.} && ./{.}; rm {.}; : > {.}', setup: ': > x', items: 'x.c', needs: 'cc' },
  { script: 'cc -c {} && cp {.}.o out/', setup: 'echo old > x.o', items: 'x.c', needs: 'cc' },
  { script: 'jq -r .name {} > {.}.name', setup: 'echo old > x.name', items: 'x.json', needs: 'jq' },
];

const REFUSED: readonly Line[] = [
  { script: 'if [ -f {.}.srt ]; then cat {} {.}.srt; else cat {}; fi > {.}.mkv', items: '*.mp4' },
  { script: 'gzip -kn {}; if [ -f {.}.srt ]; then echo {} has subtitles; fi', items: '*.mp4' },
  { script: '[ -e {.}.up ] || tr a-z A-Z < {} > {.}.up', setup: 'echo done > a.up' },
  { script: 'wc -l {} >> {.}.log', setup: 'echo first > a.log' },
  { script: 'wc -l {} | tee -a {.}.log', setup: 'echo first > a.log' },
  { script: 'wc -l {} >> words' },
  { script: 'touch {.}.srt', items: '*.mp4' },
  { script: 'cp -n {} out/', setup: 'echo done > out/a.txt' },
  { script: 'gzip -c {} | gzip -d | grep -f words | sort' },
  { script: 'sort {} words | uniq -d' },
  { script: 'cat {} *.srt | wc -l' },
  { script: './count {}', setup: `echo 'wc -l "$1"' > count; chmod +x count` },
];

async function compare(cluster: Cluster, line: Line, isRefused: boolean): Promise<void> {
  const { script, setup = ':', items = '*.txt' } = line;
  const type = async (command: string) => {
    const user = new Workspace(cluster, { ...FILES, '../script': script });
    const before = await user.run(`${setup}; ${LIST_FILES}`);
    const exports = setup.startsWith('export') ? setup : ':';
    const { stderr, ...ended } = await user.run(`${exports}; ls ${items} | ${command}`);
    const files = (await user.run(LIST_FILES)).stdout;
    return { stderr, isUnchanged: files === before.stdout, compared: { ...ended, files } };
  };
  const expected = await type('parallel --will-cite --plain -j 1 "$(cat ../script)"');
  assert.equal(expected.compared.code, 0, expected.stderr);
  let actual = await type('skein exec --shell -- "$(cat ../script)"');
  if (isRefused) {
    assert.deepEqual([actual.compared.code, actual.isUnchanged], [125, true], actual.stderr);
    actual = await type(/Run this instead: (.*)/.exec(actual.stderr)![1]!);
  }
  assert.deepEqual(actual.compared, expected.compared, actual.stderr);
}

scenario(
  '`skein exec` gives the results of a local shell, or refuses with a line that does',
  { size: 1, skip: noParallel },
  async (cluster, step) => {
    for (const line of [...ACCEPTED, ...REFUSED]) {
      if (line.needs !== undefined && spawnSync(line.needs, ['--version']).error) continue;
      await step(line.script, () => compare(cluster, line, REFUSED.includes(line)));
    }
  },
);

scenario(
  '`skein exec` stops before it would give a wrong result',
  { size: 1 },
  async (cluster, step) => {
    await step('an item fails without an exported variable, unless its node has one', async () => {
      const user = new Workspace(cluster, FILES);
      for (const command of [
        `--shell 'grep -c "$WORD" {}'`,
        `sh -c 'grep -c "$WORD" {}'`,
        `--shell 'WORD=\${WORD:-p}; grep -c "$WORD" {}'`,
      ]) {
        const failed = await user.run(`echo a.txt | WORD=pear skein exec ${command}`);
        assert.deepEqual([failed.code, failed.stdout], [125, ''], failed.stderr);
        assert.match(failed.stderr, /add --env WORD/);
        const sent = await user.run(`echo a.txt | WORD=pear skein exec --env WORD ${command}`);
        assert.deepEqual(sent, { code: 0, stdout: '1\n', stderr: '' });
      }
      const own = await user.run(`BASH_VERSION=mine skein exec bash -c 'echo $BASH_VERSION'`);
      assert.match(own.stdout, /^\d/, own.stderr);
    });

    await step('an absolute result needs a node that shares its directory', async () => {
      const user = new Workspace(cluster, FILES);
      const shared = await user.run('ls *.txt | skein exec cp {} "$PWD/out/" && ls -A out');
      assert.deepEqual(shared, { code: 0, stdout: 'a.txt\nb c.txt\nold\n', stderr: '' });

      // The node has another home directory.
      const typed = (line: string) => user.run(`ls *.mp4 | HOME="$PWD" ${line}`);
      const refused = await typed(`skein exec --shell 'cp {} ~/out/'`);
      assert.equal(refused.code, 125, refused.stderr);
      await typed(/Run this instead: (.*)/.exec(refused.stderr)![1]!);
      assert.deepEqual(user.find('out/{.*,*.mp4}'), ['out/m.mp4', 'out/n.mp4']);
    });

    await step('a resume repeats an item that has a new file of --in', async () => {
      const user = new Workspace(cluster, FILES);
      await user.run(`ls *.mp4 | skein exec --in '{.}.srt' --shell 'cat {.}.[ms][pr]? > {.}.mkv'`);
      const { stderr } = await user.run('echo late > m.srt; skein exec --resume');
      assert.equal(user.read('m.mkv'), 'film\nlate\n', stderr);
      assert.match(stderr, /repeating 1 item with a new file of --in/);
      assert.match(
        (await user.run('skein exec --resume')).stderr,
        /^(?![^]*warning)[^]*nothing is left/,
      );
    });

    await step('a resume does not take its own results for files that are not sent', async () => {
      const user = new Workspace(cluster, FILES);
      await user.run(`ls *.txt | skein exec --shell 'wc -l < {} >> {.}.log'`);
      const { code, stderr } = await user.run('echo plum >> a.txt; skein exec --resume');
      assert.deepEqual([code, user.read('a.log')], [0, '3\n'], stderr);
    });

    await step('a misspelt share is refused, and an empty pipe leaves the list', async () => {
      const user = new Workspace(cluster);
      const refused = await user.run('echo share:mdia/a.wav | skein exec echo {}');
      assert.deepEqual([refused.code, refused.stdout], [125, '']);
      assert.match(refused.stderr, /No node has the share[^]*--values/);
      const text = await user.run('true | skein exec --values echo {} ::: share:mdia/a.wav');
      assert.deepEqual(text, { code: 0, stdout: 'share:mdia/a.wav\n', stderr: '' });
    });
  },
);

scenario(
  '`skein exec` uses only the nodes that share the directory of an absolute result',
  { size: 1 },
  async (cluster) => {
    const user = new Workspace(cluster, FILES);
    await cluster.launch('n1', { env: { HOME: user.cwd } });
    await cluster.ready();
    const { stderr } = await user.run(
      `ls *.* | HOME="$PWD" skein exec --shell 'echo $SKEIN_NODE > ~/out/{#}'`,
    );
    assert.match(stderr, /so the command runs on n1\n/);
    assert.equal((await user.run('cat out/[0-9]')).stdout, 'n1\n'.repeat(7));
  },
);

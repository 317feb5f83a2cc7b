/** A directory tree goes in, the same tree comes out, and `--resume` repeats only what is needed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { dirname, join, relative } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { socketPathOf } from '../../../src/io/paths.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';

function write(root: string, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
}

function read(root: string): Record<string, string> {
  const files = readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(
    files.map((file) => [relative(root, file), readFileSync(file, 'utf8')]),
  );
}

const pipeline = (log: string): string => `
name: videos
source: [encode.sh, parts.mjs]
params:
  videos: { type: files }
  suffix: { default: mkv }
modules:
  announce: { run: 'echo announce >> ${log}', effectful: true }
  encode:
    foreach: \${{ params.videos }}
    if: item.ext != '.txt'
    fail-fast: false
    continue-on-error: true
    env: { TO: 'out/\${{ item.dir }}/\${{ item.stem }}.\${{ params.suffix }}' }
    run: echo "encode \${{ item.relpath }}" >> ${log}; sh encode.sh "\${{ item.path }}" "$TO"
    outputs: { video: 'out/\${{ item.dir }}/\${{ item.stem }}.\${{ params.suffix }}' }
  publish:
    needs: [encode]
    foreach: \${{ needs.encode.outputs.video }}
    if: item.dir != 'private'
    run: |
      echo "publish \${{ item.relpath }}" >> ${log}
      mkdir -p "site/\${{ item.dir }}"
      cp "\${{ item.path }}" "site/\${{ item.relpath }}"
      touch "site/\${{ item.dir }}/a1-decoy.mp4"
    outputs: { video: 'site/\${{ item.dir }}/\${{ item.stem }}.*' }
`;

const script = (refused: string): string =>
  `grep -q '${refused}' "$1" && exit 1; mkdir -p "$(dirname "$2")"; tr a-z A-Z < "$1" > "$2"`;

scenario('directories', { size: 2, slots: 2 }, async (cluster, step) => {
  const root = join(cluster.root, 'project');
  const [log, file, videos] = ['log', 'pipeline.yaml', 'in'].map((name) => join(root, name)) as [
    string,
    string,
    string,
  ];
  const [first, second] = cluster.alive;
  const skein = async (code: number, args: readonly string[], node = first!): Promise<string> => {
    const cli = await runCli(cluster, [...args, '--data-dir', node.dataDir]);
    assert.equal(cli.code, code, cli.stdout + cli.stderr);
    return cli.stderr;
  };
  const executed = (): string[] => {
    const lines = readFileSync(log, 'utf8').split('\n').filter(Boolean);
    writeFileSync(log, '');
    return lines.sort();
  };
  const latest = async (): Promise<string> =>
    (await runCli(cluster, ['ps', '-o', 'name', '--data-dir', first!.dataDir])).stdout.split(
      '\n',
    )[0]!;
  const good = { 'a/x.mp4': 'AX', 'b/x.mp4': 'BX', 'a[1]*.mp4': 'SIGNS' };
  const whole = { ...good, 'b/{c,d}.mp4': 'FIXED', 'hard.mp4': 'HARD' };

  await step('subdirectories are preserved, and names are never patterns', async () => {
    write(root, { 'pipeline.yaml': pipeline(log), 'encode.sh': script('broken\\|hard'), log: '' });
    write(root, { 'parts.mjs': 'export const parts = ({ itemFile }) => itemFile;' });
    write(videos, {
      'a/x.mov': 'ax',
      'b/x.mov': 'bx',
      'a[1]*.mov': 'signs',
      'b/{c,d}.mov': 'broken',
      'hard.mov': 'hard',
      'private/y.mov': 'secret',
      'notes.txt': '',
      '.DS_Store': '',
      'a/._x.mov': '',
      'b/Thumbs.db': '',
    });
    const params = ['-p', `videos=${videos}`, '-p', 'suffix=mp4'];
    await skein(0, ['run', file, ...params, '--out', join(root, 'first')]);
    assert.deepEqual(read(join(root, 'first')), good);
    assert.equal(executed().length, 1 + 6 + 3);
  });

  await step(
    'a resumed run repeats only unsuccessful items, even if the request is sent twice',
    async () => {
      write(root, { 'encode.sh': script('broken'), 'in/b/{c,d}.mov': 'fixed' });
      const asked = ['run', file, '--resume', 'latest', '--request-key', 'again'];
      const refusal = await skein(2, asked);
      assert.match(refusal, /announce is effectful.*its source files have changed/);
      const args = /, run: skein (.*) --data-dir \S+ (.*)/
        .exec(refusal)!
        .slice(1)
        .join(' ')
        .split(' ');
      assert.match(
        args.join(' '),
        /--resume (?!latest).* --reuse announce --reuse encode --reuse publish$/,
      );
      const said = await skein(0, [...args, '--out', join(root, 'second')], second);
      assert.match(said, /Reusing: announce, encode \(4 of 7 items\)/);
      assert.deepEqual(read(join(root, 'second')), whole);
      await skein(0, args);
      assert.deepEqual(executed(), [
        'encode b/{c,d}.mov',
        'encode hard.mov',
        'publish b/{c,d}.mp4',
        'publish hard.mp4',
      ]);
    },
  );

  await step('all download methods produce the same layout as run --out', async () => {
    const run = await latest();
    await skein(0, ['runs', 'download', run, '--final', '--out', join(root, 'download')]);
    await skein(0, ['runs', 'watch', run, '--out', join(root, 'watch')], second);
    const said = await skein(0, ['runs', 'rerun', run, '--out', join(root, 'rerun')]);
    assert.match(said, /original pipeline and uploaded files.*--resume/);
    assert.equal(executed().length, 1 + 6 + 5, 'a rerun of a resumed run reuses nothing');
    for (const way of ['download', 'watch', 'rerun'])
      assert.deepEqual(read(join(root, way)), whole, way);
    const socketPath = socketPathOf(second!.dataDir, cluster.env);
    const request = get({ socketPath, path: `/api/v1/runs/${run}/files?layout=final` });
    const [zip] = (await once(request, 'response')) as [IncomingMessage];
    writeFileSync(join(root, 'results.zip'), await buffer(zip));
    const unzip = spawnSync('python3', ['-m', 'zipfile', '-e', 'results.zip', 'zip'], {
      cwd: root,
    });
    assert.equal(unzip.status, 0, String(unzip.error ?? unzip.stderr));
    assert.deepEqual(read(join(root, 'zip', `videos-${run.split('-')[0]}`)), whole);
  });

  await step(
    'resuming reruns changed modules, but effectful ones need an explicit choice',
    async () => {
      rmSync(join(videos, 'a/x.mov'));
      write(root, {
        'in/hard.mov': 'new',
        'pipeline.yaml': pipeline(log).replace('echo announce', 'echo  announce'),
      });
      const args = ['run', file, '--resume', await latest()];
      assert.match(await skein(2, args), /announce is effectful.*its definition has changed/);
      await skein(0, [...args, '--reuse', 'announce']);
      assert.deepEqual(executed(), ['encode hard.mov', 'publish hard.mp4']);
    },
  );

  await step(
    'a resume repeats the modules whose source files or defaults have changed',
    async () => {
      const note = (name: string, what: string): string => `echo ${name} ${what} >> ${log}`;
      const chain = (p: string, last: string): string =>
        JSON.stringify({
          name: 'chain',
          source: ['chain.yaml', 't.sh'],
          params: { p: { default: p } },
          modules: {
            script: { run: 'sh t.sh' },
            named: { source: false, run: note('named', '${{ params.p }}') },
            neither: { source: false, run: note('neither', '') },
            last: { needs: ['script', 'named', 'neither'], run: last },
          },
        });
      const resume = ['run', join(root, 'chain.yaml'), '--resume', 'latest'];
      write(root, { 'chain.yaml': chain('x', 'false'), 't.sh': note('script', 'v1') });
      await skein(1, resume.slice(0, 2));
      assert.deepEqual(executed(), ['named x', 'neither', 'script v1']);

      write(root, { 'chain.yaml': chain('x', 'exit 2') });
      assert.doesNotMatch(await skein(1, resume), /warning|--reuse/);
      assert.deepEqual(executed(), []);

      write(root, { 't.sh': note('script', `v2 $(tr -cd xyz < "$SKEIN_PARAMS_FILE")`) });
      assert.match(
        await skein(1, resume),
        /source files have changed: script\n.* --reuse script\n/s,
      );
      assert.deepEqual(executed(), ['script v2 x']);

      write(root, { 'chain.yaml': chain('y', 'true') });
      assert.match(await skein(0, resume), / --reuse script --reuse named\n/);
      assert.deepEqual(executed(), ['named y', 'script v2 y']);
    },
  );

  await step(
    'a function receives the path components, and outputs cannot escape their directory',
    async () => {
      const modules = {
        parts: { foreach: '${{ params.videos }}', uses: './parts.mjs#parts' },
        shown: { needs: ['parts'], run: `echo "\${{ join(needs.parts.outputs.stem) }}" >> ${log}` },
        leaves: {
          needs: ['shown'],
          run: `echo ran >> ${log}`,
          outputs: { o: 'a/${{ params.to }}' },
        },
      };
      const params = { videos: { type: 'files' }, to: { default: '../../x' } };
      write(root, { 'other.json': JSON.stringify({ params, modules }) });
      const args = ['run', join(root, 'other.json'), '-p', `videos=${videos}/b/x.mov`];
      const { code, stdout, stderr } = await runCli(cluster, [
        ...args,
        '--data-dir',
        first!.dataDir,
      ]);
      assert.equal(code, 1);
      assert.match(stdout + stderr, /outside the working directory/);
      assert.deepEqual(executed(), ['x']);
    },
  );
});

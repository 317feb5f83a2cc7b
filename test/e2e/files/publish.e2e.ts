/** A node publishes outputs to its share, and restores them without repeating the work. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { write } from '../../pipeline/git/checkout.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';

const pipeline = (ledger: string): string => `params:
  to: { default: results }
modules:
  make:
    foreach: [a, b, c]
    fail-fast: false
    cache: strict
    run: |
      printf \${{ item }} >> ${ledger}
      mkdir -p out/\${{ item }}/empty && cd out/\${{ item }}
      printf \${{ item }} > name; ln -s name link; truncate -s 8M large; echo end >> large
      mkdir lib; touch lib/f; ln -s lib lib64
      test ! -e ${ledger}.\${{ item }}
    outputs: { all: "out/\${{ item }}" }
    publish: share:lab/\${{ params.to }}
`;

const collisions = `params:
  old: { type: file, default: share:lab/results/a/name }
modules:
  items: { foreach: [a, b], run: "echo \${{ item }} > f", outputs: { o: f }, publish: share:lab/x }
  one: { run: echo 1 > f, outputs: { o: f }, publish: share:lab/y/z }
  two: { run: mkdir -p d/z; echo 2 > d/z/f, outputs: { o: d }, publish: share:lab/y }
  failed: { run: touch f; false, outputs: { o: f }, outputs-on-failure: true, publish: share:lab/x/1 }
  reader:
    inputs: { IN: "\${{ params.old }}" }
    run: mkdir d; echo new > d/name
    outputs: { o: d }
    publish: share:lab/results/a
`;

const unpacking = `modules:
  input: { inputs: { IN: share:lab/a.gz }, run: gunzip "$IN" }
  item: { foreach: share:lab/*.gz, run: 'gunzip "\${{ item }}"' }
`;

const expiring = `modules:
  kept: { run: echo same > f, cache: strict, outputs: { o: f }, publish: share:lab/kept }
  gone: { run: echo same > g, cache: strict, outputs: { o: g }, publish: share:lab/gone }
`;

const overtaken = `params:
  value: { default: old }
  gate: { default: / }
modules:
  make:
    run: echo \${{ params.value }} > f; until test -e "\${{ params.gate }}"; do sleep 0.1; done
    outputs: { o: f }
    publish: share:lab/order
`;

scenario('outputs are published to a share', {}, async (cluster, step) => {
  const cwd = join(cluster.root, 'project');
  const ledger = join(cwd, 'ran');
  const at = (path: string): string => join(cwd, 'nas', path);
  write(cwd, {
    'p.yaml': pipeline(ledger),
    'typo.yaml': pipeline(ledger).replace('share:lab', 'share:lba'),
    'e.yaml': expiring,
    'u.yaml': unpacking,
    'o.yaml': overtaken,
    'c.yaml': collisions,
    'nas/.skein-share': '',
    'ran.c': '',
  });
  const node = await cluster.launch('n0', { args: ['--slots', '2', '--share', `lab=${at('')}`] });
  await cluster.ready();
  const env = { ...cluster.environmentOf('cli'), SKEIN_DATA_DIR: node.dataDir };
  const skein = (code: number, ...args: string[]): string => {
    const options = { cwd, env, encoding: 'utf8', timeout: 60_000 } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args], options);
    assert.equal(status, code, stdout + stderr);
    return stdout + stderr;
  };
  const content = (path: string): string => readFileSync(at(path), 'utf8');

  await step('a misspelt share and an empty directory name are refused', async () => {
    assert.match(skein(3, 'run', 'typo.yaml'), /no node has the share lba.*are: lab/);
    assert.match(skein(2, 'run', 'p.yaml', '-p', 'to='), /a name is empty/);
  });
  await step('the items that succeed are published', async () => {
    const output = skein(1, 'run', 'p.yaml');
    assert.match(output, /10 files written to share:lab\/results, 0 up to date/);
    assert.match(output, /warning: .*some items of make did not succeed/);
    assert.deepEqual(readdirSync(at('results')), ['.skein-published', 'a', 'b']);
    assert.equal(readdirSync(at('results/a')).join(' '), 'empty large lib lib64 link name');
    assert.deepEqual(readdirSync(at('results/a/lib64')), ['f']);
  });
  await step('only deleted, altered and new files are written', async () => {
    const { ino, mtimeMs } = statSync(at('results/a/large'));
    for (const file of [ledger, `${ledger}.c`, at('results/a/name')]) rmSync(file);
    writeFileSync(at('results/b/name'), 'x');
    skein(0, 'run', 'p.yaml', '--out', 'out');
    const after = statSync(at('results/a/large'));
    assert.deepEqual([after.ino, after.mtimeMs], [ino, mtimeMs]);
    assert.equal(content('results/b/name.~1~'), 'x');
    rmSync(at('results/b/name.~1~'));
    assert.equal(
      spawnSync('diff', ['-r', '-x', '.skein-published', at('results'), join(cwd, 'out')]).status,
      0,
    );
  });
  await step('a resume and a new destination repeat no work', async () => {
    rmSync(at('results/a/name'));
    skein(0, 'run', 'p.yaml', '--resume', 'latest');
    skein(0, 'run', 'p.yaml', '-p', 'to=moved');
    assert.equal(content('results/a/name') + content('moved/b/link'), 'ab');
    assert.equal(readFileSync(ledger, 'utf8'), 'c');
  });
  await step('colliding paths and overwritten inputs fail the run', async () => {
    const output = skein(1, 'run', 'c.yaml');
    assert.match(output, /output o of items has different files for share:lab\/x\/f/);
    assert.match(output, /in items\[0\] and items\[1\]/);
    assert.match(output, /of two and output o of one have different files for share:lab\/y\/z\/f/);
    assert.match(output, /also reads share:lab\/results\/a\/name.*needs\.reader\.outputs\.o/);
    assert.deepEqual(readdirSync(at('')), ['.skein-share', 'moved', 'results', 'y']);
  });
  await step('a rerun of the failed modules also restores the files of the others', async () => {
    rmSync(at('y'), { recursive: true });
    skein(1, 'runs', 'rerun', 'latest', '--failed');
    assert.equal(content('y/z/f'), '1\n');
  });
  await step('an earlier run that ends last keeps the file of a later run', async () => {
    const earlier = ['run', 'o.yaml', '-p', `gate=${ledger}.gate`, '--request-key', 'earlier'];
    skein(0, ...earlier, '--detach');
    skein(0, 'run', 'o.yaml', '-p', 'value=new');
    writeFileSync(`${ledger}.gate`, '');
    assert.match(skein(1, ...earlier), /share:lab\/order\/f was not replaced: the later run/);
    assert.equal(content('order/f'), 'new\n');
  });
  await step('a command that would delete an original does not start', async () => {
    writeFileSync(at('a.gz'), gzipSync('reads'));
    assert.match(skein(1, 'run', 'u.yaml'), /`gunzip` would delete .*a\.gz/);
    assert.ok(readdirSync(at('')).includes('a.gz'));
  });
  await step('a deleted file is made again if its artifact is gone too', async () => {
    skein(0, 'run', 'e.yaml');
    skein(0, 'blob', 'rm', cidOf('raw', hash('sha256', 'same\n', 'buffer')));
    rmSync(at('gone/g'));
    // An intact file needs no artifact.
    assert.doesNotMatch(skein(0, 'run', 'e.yaml'), /publish kept .*could not be fetched/);
    assert.equal(content('gone/g'), 'same\n');
  });
});

/** Pipelines and `skein exec` read files on a share, and never reuse the result of an older file. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { spawnSync } from 'node:child_process';
import { Client } from '../../../src/client/client.ts';
import { remoteShares } from '../../../src/client/submission/remote-shares.ts';
import { SUBMISSION_INLINE_BYTES_MAX } from '../../../src/io/submissions/limits.ts';
import { write } from '../../pipeline/git/checkout.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { Workspace } from '../support/workspace.ts';

const pipeline = (ledger: string): string => `params:
  name: { default: ref }
  one: { type: file, checksum: true }
modules:
  each: { foreach: share:lab/in/*.txt, cache: true, run: 'cat "\${{ item }}" >> ${ledger}' }
  literal: { inputs: { F: 'share:lab/\${{ params.name }}' }, run: 'cat "$F" >> ${ledger}' }
  param: { inputs: { F: '\${{ params.one }}' }, cache: true, run: 'cat "$F" >> ${ledger}' }
  other: { cache: true, run: printf x >> ${ledger} }
`;

scenario('modules read files on a share', {}, async (cluster, step) => {
  const cwd = join(cluster.root, 'project');
  const content = (path: string): string => readFileSync(join(cwd, path), 'utf8');
  write(cwd, {
    'p.yaml': pipeline(join(cwd, 'ran')),
    'nas/in/a.txt': 'a',
    'nas/in/b [1].txt': 'b',
    'nas/ref': 'r',
    'nas/one': 'o',
  });
  const node = await cluster.launch('n0', { args: ['--share', `lab=${join(cwd, 'nas')}`] });
  await cluster.ready();
  const env = { ...cluster.environmentOf('cli'), SKEIN_DATA_DIR: node.dataDir };
  const skein = (args: string[], input = '') =>
    spawnSync(process.execPath, [script, ...args], {
      cwd,
      env,
      input,
      encoding: 'utf8',
      timeout: 60_000,
    });
  let run = '';
  /** Returns what the modules that executed have read, in sorted order. */
  const executed = (...args: string[]): string => {
    write(cwd, { ran: '' });
    const { status, stdout, stderr } = skein([...args, '-o', 'json']);
    assert.equal(status, 0, stdout + stderr);
    run = /"runId": ?"(.+?)"/.exec(stdout)![1]!;
    return content('ran').split('').sort().join('');
  };

  await step('a rerun lists the files again', async () => {
    assert.equal(executed('run', 'p.yaml', '-p', 'one=share:lab/one'), 'aborx');
    write(cwd, { 'nas/in/a.txt': 'A', 'nas/in/0.txt': '0', 'nas/one': 'o' });
    assert.match(
      skein(['runs', 'rerun', run, '--module', 'other']).stderr,
      /has changed.*--resume/s,
    );
    assert.equal(executed('runs', 'rerun', run), '0Ar');
  });
  await step('a resumed run repeats only the modules whose files have changed', async () => {
    write(cwd, { 'nas/ref': 'R', 'nas/one': 'O', 'nas/in/0.txt': '1' });
    assert.equal(executed('run', 'p.yaml', '--resume', run), '1OR');
  });
  await step('a resume does not offer to keep the result of an older file', async () => {
    write(cwd, { 'nas/ref': 'Q' });
    const { stdout, stderr } = skein(['run', 'p.yaml', '--resume', run]);
    assert.match(stdout + stderr, /share:lab\/ref has changed: literal\n/);
    assert.doesNotMatch(stdout + stderr, /--reuse/);
    write(cwd, { 'nas/ref': 'R' });
  });
  await step('a module is repeated when the index beside its file changes', async () => {
    const again = (): string => executed('run', 'p.yaml', '-p', 'one=share:lab/one');
    write(cwd, { 'nas/one.fai': '1' });
    assert.equal(again(), 'OR');
    write(cwd, { 'nas/one.txt': 'unrelated' });
    assert.equal(again(), 'R');
  });
  await step('exec expands a pattern, and resumes with the changed items', async () => {
    const command = [
      'exec',
      '--in',
      'share:lab/ref',
      '--shell',
      '--',
      'cat {} share:lab/ref > {/.}.out; printf {#}',
    ];
    const first = skein(command, 'share:lab/one\nshare:lab/in/*.txt\n');
    assert.equal(first.stdout, '1234', first.stderr);
    assert.equal(content('b [1].out'), 'bR');
    write(cwd, { 'nas/in/a.txt': 'new' });
    assert.equal(skein(['exec', '--resume']).stdout, '3');
    assert.equal(content('a.out'), 'newR');
    write(cwd, { 'nas/ref': 'new' });
    assert.match(skein(['exec', '--resume']).stderr, /share:lab\/ref of --in has changed/);
  });
  await step(
    'exec refuses an item on an unknown share, but takes other text as it is',
    async () => {
      const command = ['--', 'echo', '{}', 'share:lab/ref'];
      const refused = skein(['exec', ...command], 'share:price/*\n');
      assert.match(refused.stderr, /No node has the share.*The shares are: lab.*--values/s);
      const values = skein(['exec', '--values', ...command], 'share:price/*\n');
      assert.equal(values.stdout, 'share:price/* share:lab/ref\n', values.stderr);
      const { stdout, stderr } = skein(['exec', ...command], 'share: 5%\n');
      assert.equal(stdout, 'share: 5% share:lab/ref\n', stderr);
      assert.match(stderr, /name it in --in/);
    },
  );
  await step('a compiled run is refused after a change, unless its request is resent', async () => {
    const client = new Client({ endpoints: () => [{ shown: 'n0', socketPath: node.socketPath }] });
    const query = { name: 'lab', path: 'one', type: 'file', checksum: false } as const;
    const [f] = await remoteShares(client).list([query]);
    const { spec } = await client.call('POST /api/v1/triggers:compile', {
      body: { pipeline: 'modules: { m: { run: "true" } }' },
    });
    const body = JSON.stringify({ spec: { ...spec, params: { f } } });
    const submit = (key: string, text = body) =>
      node.ask('POST', '/api/v1/runs', text, { 'idempotency-key': key });
    assert.equal((await submit('first')).status, 202);
    write(cwd, { 'nas/one': 'changed' });
    assert.match(JSON.stringify(await submit('first')), /"duplicate":true/);
    for (const text of [body, body + ' '.repeat(SUBMISSION_INLINE_BYTES_MAX)])
      assert.match(JSON.stringify(await submit('second', text)), /share:lab\/one has changed/);
  });
});

scenario('a matching directory brings its files, unless they become items', {}, async (cluster) => {
  const nas = join(cluster.root, 'nas');
  write(nas, { 'in/a': '', 'in/sub/b': '' });
  await cluster.launch('n0', { args: ['--share', `lab=${nas}`] });
  await cluster.ready();
  const ledger = join(cluster.root, 'seen');
  const make = { cache: true, run: 'mkdir -p o/sub; touch o/a o/sub/b', outputs: { o: 'o/*' } };
  const whole = (name: string, from: string): object => ({
    inputs: { F: from },
    run: `echo ${name} $(find -L "$F/" -type f | wc -l) >> ${ledger}`,
  });
  const each = (name: string, from: string): object => ({
    foreach: from,
    run: `echo ${name} "\${{ item.name }}" >> ${ledger}`,
  });
  const modules = {
    site: make,
    parts: make,
    output: { needs: ['site'], ...whole('output', '${{ needs.site.outputs.o }}') },
    local: whole('local', '${{ params.tree }}'),
    share: whole('share', 'share:lab/in/*'),
    outputs: { needs: ['parts'], ...each('outputs', '${{ needs.parts.outputs.o }}') },
    locals: each('locals', '${{ params.list }}'),
    shares: each('shares', 'share:lab/in/*'),
  };
  const files = { type: 'files', default: 'in/*' };
  const text = JSON.stringify({ params: { tree: files, list: files }, modules });
  const user = new Workspace(cluster, { 'p.json': text, 'in/a': '', 'in/sub/b': '' });
  for (const day of ['first', 'second']) {
    const { code, stdout, stderr } = await user.run(`rm -f ${ledger}; skein run p.json`);
    assert.equal(code, 0, stdout + stderr);
    assert.deepEqual(
      readFileSync(ledger, 'utf8').trim().split('\n').sort(),
      ['local 2', 'locals a', 'output 2', 'outputs a', 'share 2', 'shares a'],
      day,
    );
  }
});

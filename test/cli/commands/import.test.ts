/** Tests that a workflow from another engine can be imported, planned and submitted. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { TestBed } from '../harness.ts';

const workflow = JSON.stringify({
  name: 'diamond',
  schemaVersion: '1.5',
  workflow: {
    specification: {
      tasks: [
        { name: 'a', id: 'a', parents: [], children: ['b', 'c'] },
        { name: 'b', id: 'b', parents: ['a'] },
        { name: 'c', id: 'c', parents: ['a'] },
        { name: 'd', id: 'd', parents: ['b', 'c'] },
      ],
    },
    execution: {
      tasks: ['a', 'b', 'c', 'd'].map((id, i) => ({
        id,
        runtimeInSeconds: i,
        coreCount: 1,
        memoryInBytes: 1024,
      })),
    },
  },
});

const half = `# Imported from wf.json: WfFormat 1.5; run times × 0.5
name: "diamond"
modules:
  a:
    run: "true"
    duration: 1ms
    requires: { memory: 1024B }
  b:
    run: "sleep 0.5"
    duration: 500ms
    needs: [a]
    requires: { memory: 1024B }
  c:
    run: "sleep 1"
    duration: 1000ms
    needs: [a]
    requires: { memory: 1024B }
  d:
    run: "sleep 1.5"
    duration: 1500ms
    needs: [b, c]
    requires: { memory: 1024B }
`;

test('`pipeline import` writes to standard output or a file, and does not overwrite by default', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'wf.json'), workflow);
  const note = 'note: 1 task shorter than half a millisecond: planned as 1 ms\n';
  assert.deepEqual(await bed.run(['pipeline', 'import', 'wf.json', '--scale', '0.5']), {
    code: 0,
    stdout: half,
    stderr: `Imported 4 tasks with 4 dependencies\n${note}`,
  });
  const toFile = ['pipeline', 'import', 'wf.json', '--scale', '0.5', '--out', 'pipeline.yaml'];
  assert.deepEqual(await bed.run(toFile), {
    code: 0,
    stdout: '',
    stderr: `Imported 4 tasks with 4 dependencies into pipeline.yaml\n${note}`,
  });
  assert.equal((await bed.run([...toFile.slice(0, -1), '-'])).stdout, half);
  const out = join(bed.home, 'pipeline.yaml');
  assert.equal(readFileSync(out, 'utf8'), half);
  writeFileSync(out, 'mine');
  const again = await bed.run(toFile);
  assert.equal(again.code, 2);
  assert.match(
    again.stderr,
    /OPTION_INVALID: --out pipeline\.yaml: the file exists\nhint: .*--force/,
  );
  assert.equal(readFileSync(out, 'utf8'), 'mine');
  assert.equal((await bed.run([...toFile, '--force'])).code, 0);
  assert.equal(readFileSync(out, 'utf8'), half);
});

test('an imported pipeline can be validated, planned and submitted', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const imported = await bed.run(['pipeline', 'import', '-', '--burn', '--out', 'pipeline.yaml'], {
    stdin: workflow,
  });
  assert.equal(imported.code, 0, imported.stderr);
  assert.equal(
    (await bed.run(['pipeline', 'validate', 'pipeline.yaml'])).stdout,
    'pipeline.yaml is valid: diamond, 4 modules\n',
  );
  assert.match(
    (await bed.run(['pipeline', 'plan', 'pipeline.yaml'])).stdout,
    /Wave 2: b and c run in parallel after a\n[^]*Critical path: a → c → d/,
  );
  assert.match(
    (await bed.run(['pipeline', 'plan', 'pipeline.yaml', '--workers', '2'])).stdout,
    /^On 2 workers with 1 CPU slot each: 5 s planned, 1\.00 × the lower bound of 5 s$/m,
  );
  const plan = JSON.parse(
    (
      await bed.run([
        'pipeline',
        'plan',
        'pipeline.yaml',
        '--slots',
        '4',
        '--memory',
        '1KiB',
        '--json',
      ])
    ).stdout,
  ) as { schedule: Record<string, unknown> };
  assert.deepEqual(
    [
      plan.schedule['workers'],
      plan.schedule['slots'],
      plan.schedule['lowerBoundMs'],
      plan.schedule['makespanMs'],
    ],
    [1, 4, 5001, 6001],
  );
  for (const flags of [
    ['--workers', '0'],
    ['--workers', '1.5'],
    ['--slots', '5000'],
    ['--memory', '12'],
  ]) {
    const { code, stderr } = await bed.run(['pipeline', 'plan', 'pipeline.yaml', ...flags]);
    assert.equal(code, 2);
    assert.match(stderr, /OPTION_INVALID: .*it must be a/);
  }
  assert.equal((await bed.run(['run', '-d', 'pipeline.yaml'])).code, 0);
  assert.deepEqual(
    api.submitted.map(({ name, modules }) => [name, modules.map(({ durationMs }) => durationMs)]),
    [['diamond', [1, 1000, 2000, 3000]]],
  );
});

test('`pipeline import` rejects a missing or non-text file, an invalid scale and a missing directory', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'wf.json'), workflow);
  writeFileSync(join(bed.home, 'bytes'), Buffer.from([0x7b, 0xff, 0xfe]));
  writeFileSync(join(bed.home, 'bad.json'), workflow.replace('"parents":["a"]', '"parents":["x"]'));
  for (const [argv, pattern] of [
    [['none.json'], /PIPELINE_INVALID: none\.json: no such file/],
    [['bytes'], /PIPELINE_INVALID: bytes: the file is not UTF-8 text/],
    [
      ['bad.json'],
      /bad\.json:1:\d+ task `b`: the parent `x` does not exist[^]*allowed: the id of a task[^]*hint: Skein reads WfFormat/,
    ],
    [
      ['wf.json', '--scale', 'half'],
      /OPTION_INVALID: .*--scale <factor>.*it must be a number above 0/,
    ],
    [
      ['wf.json', '--scale', '1e12'],
      /OPTION_INVALID: The scale must be a number from 0\.000001 to 1000000/,
    ],
    [
      ['wf.json', '--out', 'no/such/folder.yaml'],
      /OPTION_INVALID: --out no\/such\/folder\.yaml cannot be written: ENOENT/,
    ],
  ] as const) {
    const { code, stdout, stderr } = await bed.run(['pipeline', 'import', ...argv]);
    assert.deepEqual([code, stdout], [2, ''], stderr);
    assert.match(stderr, pattern);
  }
});

test('a workflow import writes all pipeline files and lists unsupported features', async (t) => {
  const bed = new TestBed(t);
  const folder = join(bed.home, '.github/workflows');
  mkdirSync(folder, { recursive: true });
  const steps =
    'runs-on: ubuntu-latest, steps: [{ run: echo hello }, { uses: a/b@v1 }, { uses: a/b@v1 }]';
  writeFileSync(
    join(folder, 'ci.yml'),
    `jobs:\n  a: { ${steps} }\n  b: { uses: ./.github/workflows/part.yml, needs: a }\n`,
  );
  writeFileSync(join(folder, 'part.yml'), `on: workflow_call\njobs:\n  c: { ${steps} }\n`);
  const argv = ['pipeline', 'import', '.github/workflows/ci.yml'];
  const { code, stdout, stderr } = await bed.run([...argv, '--out', 'ci.yaml']);
  const note = 'the action `a/b` is not supported: replace it with equivalent commands';
  assert.deepEqual([code, stdout], [0, '']);
  const [summary, attention, information] = stderr.split('\n\n');
  assert.equal(
    summary,
    `Imported 2 modules from .github/workflows/ci.yml (GitHub Actions) into ci.yaml
Imported 1 module from .github/workflows/part.yml (GitHub Actions) into part.yaml`,
  );
  assert.match(attention!, /^Needs your attention\./);
  assert.deepEqual(attention!.split('\n').slice(1), [
    `.github/workflows/ci.yml:2 ${note}`,
    `.github/workflows/part.yml:3 ${note}`,
  ]);
  assert.match(information!, /^For information:\n\S+ci.yml:2 the job runs on a node/);
  assert.equal((await bed.run([...argv, '--out', 'ci.yaml', '--force', '--strict'])).code, 1);
  writeFileSync(join(bed.home, 'plain.yml'), 'check: { script: make }\n');
  assert.equal((await bed.run(['pipeline', 'import', 'plain.yml', '--strict'])).code, 0);
  assert.equal(
    (await bed.run(['pipeline', 'validate', 'ci.yaml'])).stdout,
    'ci.yaml is valid: ci, 2 modules\n',
  );
  const printed = await bed.run(argv);
  assert.equal(printed.stdout, readFileSync(join(bed.home, 'ci.yaml'), 'utf8'));
  assert.match(
    printed.stderr,
    /The pipeline uses part\.yaml; pass --out FILE to write those files next to it\n$/,
  );
  const again = await bed.run([...argv, '--out', 'ci.yaml']);
  assert.match(again.stderr, /OPTION_INVALID: --out \S+: the file exists/);
  assert.match(
    (await bed.run([...argv, '--scale', '2'])).stderr,
    /--scale and --burn apply only to recorded/,
  );
});

test('importing with --out never overwrites a workflow file, and warns if the target is a subdirectory [full]', async (t) => {
  const bed = new TestBed(t);
  const folder = join(bed.home, '.github/workflows');
  mkdirSync(folder, { recursive: true });
  const files = {
    'ci.yml': 'jobs: { a: { uses: ./.github/workflows/part.yaml } }',
    'part.yaml':
      'on: workflow_call\njobs: { b: { runs-on: x, steps: [{ uses: actions/checkout@v4 }, { run: ls }] } }',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const into = async (out: string): Promise<string> =>
    (await bed.run(['pipeline', 'import', '.github/workflows/ci.yml', '--force', '--out', out]))
      .stderr;
  assert.match(await into('.github/workflows/ci.yml'), /overwrite the workflow \S+ci\.yml/);
  assert.match(await into('.github/workflows/new.yaml'), /overwrite the workflow \S+part\.yaml/);
  for (const [name, text] of Object.entries(files))
    assert.equal(readFileSync(join(folder, name), 'utf8'), text);
  assert.match(await into('.github/ci.yaml'), /only the files in \.github, .* to \.\.\n/);
  assert.doesNotMatch(await into('ci.yaml'), /warning/);
});

test('an import warns about possible differences in behaviour, and --strict makes them an error', async (t) => {
  const bed = new TestBed(t);
  for (const job of [
    { script: '[ -z "$http_proxy" ] || echo proxied' },
    { script: '[ -z "$my_TOKEN" ] || echo known' },
    ...['out/?a.txt', '[!a]*.txt', 'out/**.txt'].map((path) => ({
      script: 'make',
      artifacts: { paths: [path] },
    })),
  ]) {
    const stdin = JSON.stringify({ a: job });
    const { code, stdout, stderr } = await bed.run(['pipeline', 'import', '-'], { stdin });
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stdout, /todo|params|secrets/);
    assert.match(stderr, /^Check these/m);
    assert.equal(
      (await bed.run(['pipeline', 'import', '-', '--strict'], { stdin })).code,
      1,
      stdin,
    );
  }
});

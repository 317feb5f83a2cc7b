/** Tests what an imported GitLab pipeline sees of the events of a followed repository. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { parse, stringify } from 'yaml';
import { SUCCESS } from '../../src/core/cell/state/conditions.ts';
import { conditionWarnings } from '../../src/features/triggers/cli/review-registration.ts';
import { DryRunUploads } from '../../src/io/blobs/uploads.ts';
import { compileRegistration } from '../../src/pipeline/compile/registration.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import type { GitFacts } from '../../src/records/run.ts';
import { importWritten } from './written.ts';

const JOBS = {
  plain: {},
  main: { only: ['main'] },
  default: { rules: [{ if: '$CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH' }] },
  named: { rules: [{ if: '$CI_COMMIT_REF_NAME == "main"' }] },
  pushed: { only: ['pushes'] },
  tag: { only: ['tags'] },
  nightly: { only: ['schedules'] },
  web: { only: ['web'] },
  request: { only: ['merge_requests'] },
  target: {
    rules: [
      { if: '$CI_MERGE_REQUEST_IID == "7" && $CI_MERGE_REQUEST_TARGET_BRANCH_NAME == "stable"' },
    ],
  },
};

test('each event of a repository selects the jobs that GitLab would run [full]', async (t) => {
  const jobs = Object.entries(JOBS).map(
    ([name, keys]) => `${name}-job: ${JSON.stringify({ script: 'ls', ...keys })}`,
  );
  const { yaml, folder } = await importWritten(t, jobs.join('\n'));
  const pipeline = await loadPipeline({
    text: yaml.replace('source: .', ''),
    file: join(folder, 'pipeline.yaml'),
  });
  const pullRequest = { number: 7, head: 'main', base: 'stable', isFork: false };
  const commit = {
    branch: '',
    tag: '',
    commit: 'a'.repeat(40),
    dirty: false,
    defaultBranch: 'main',
  };
  const cases: [Partial<GitFacts>, string][] = [
    [{ branch: 'main' }, 'plain main default named pushed'],
    [{ event: 'push', branch: 'fix' }, 'plain pushed'],
    [{ event: 'tag', tag: 'v1' }, 'plain pushed tag'],
    [{ event: 'schedule', branch: 'main' }, 'plain main default named nightly'],
    [{ event: 'manual', branch: 'fix' }, 'plain web'],
    [{ event: 'pull-request', pullRequest }, 'named request target'],
    [{ event: 'pull-request', pullRequest: { ...pullRequest, isFork: true } }, 'request target'],
  ];
  for (const [facts, expected] of cases) {
    const { modules } = await compileRun(pipeline, {}, { git: { ...commit, ...facts } });
    const due = modules.filter(({ condition }) => ((condition?.under ?? SUCCESS) & SUCCESS) !== 0);
    assert.equal(
      due.map(({ name }) => name.replace('-job', '')).join(' '),
      expected,
      JSON.stringify(facts),
    );
  }
});

test('pull requests start a run only if a GitLab job can run for them', async (t) => {
  for (const [keys, isPushOnly] of [
    ['only: [main]', true],
    ['only: [schedules]', true],
    ['except: [merge_requests]', true],
    ['only: [merge_requests]', false],
    [`rules: [{ if: '"push" != $CI_PIPELINE_SOURCE' }]`, false],
  ] as const) {
    const { yaml } = await importWritten(t, `first: { script: ls }\na: { script: ls, ${keys} }`);
    assert.equal(yaml.includes('\n"on": push\n'), isPushOnly, keys);
  }
});

test('a stored schedule runs its jobs, or the warning says how to select them', async (t) => {
  const warningsOf = async (jobs: string, params = {}): Promise<string> => {
    const { yaml, folder } = await importWritten(t, jobs);
    const on = { schedule: [{ cron: '0 3 * * *' }] };
    const text = stringify({ ...(parse(yaml) as object), source: undefined, on });
    const pipeline = await loadPipeline({ text, file: join(folder, 'pipeline.yaml') });
    const git = { branch: 'move', tag: '', defaultBranch: 'main', commit: 'a', dirty: false };
    const stored = await compileRegistration(pipeline, params, { git, place: new DryRunUploads() });
    return conditionWarnings(stored, 'nightly').join('\n');
  };
  const plain = 'a: { script: ls }\n';
  const nightly = 'b: { script: ls, only: [schedules] }\n';
  const workflow = `workflow: { rules: [{ if: '$CI_PIPELINE_SOURCE == "schedule"' }] }\n`;
  assert.equal(await warningsOf(plain), '');
  for (const jobs of [nightly, workflow + plain]) {
    assert.match(await warningsOf(jobs), /^every module.*-p CI_PIPELINE_SOURCE=schedule/s);
    assert.equal(await warningsOf(jobs, { CI_PIPELINE_SOURCE: 'schedule' }), '');
  }
  assert.match(await warningsOf(plain + nightly), /^scheduled runs.*CI_PIPELINE_SOURCE=schedule/);
  assert.match(await warningsOf('a: { script: ls, only: [main] }'), /on move.*from the branch/);
});

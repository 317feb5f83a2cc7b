/** Tests what an imported GitLab pipeline sees of the events of a followed repository. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { SUCCESS } from '../../src/core/cell/state/conditions.ts';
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

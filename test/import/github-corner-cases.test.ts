/** Cases in which the differential tests found that an imported GitHub workflow differed from act. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { importPipeline } from '../../src/import/import-definition.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { folderWith } from '../pipeline/helpers.ts';

const JOB = { 'runs-on': 'self-hosted', steps: [{ run: 'make' }] };
const CALLED = '.github/workflows/called.yml';

/** Imports a workflow, whose expressions are written as `@{{ … }}`, and checks that the result loads. */
async function imported(
  t: TestContext,
  workflow: object,
  beside: Readonly<Record<string, object>> = {},
): Promise<{ readonly yaml: string; readonly attention: readonly string[] }> {
  const textOf = (value: object): string => JSON.stringify(value).replaceAll('@{{', '${{');
  const files = importPipeline(
    textOf({ on: 'push', ...workflow }),
    'ci.yml',
    (file) => beside[file] && textOf(beside[file]),
  );
  const folder = await folderWith(
    t,
    Object.fromEntries(files.map(({ name, yaml }) => [name || 'ci.yaml', yaml])),
  );
  await loadPipeline(path.join(folder, 'ci.yaml'));
  return {
    yaml: files.map(({ yaml }) => yaml).join(''),
    attention: files.flatMap(({ notes }) =>
      notes.flatMap(({ level, what }) => (level === 'attention' ? what : [])),
    ),
  };
}

/** Imports a job that uses a composite action with one step. */
function withAction(t: TestContext, caller: object, step: object): ReturnType<typeof imported> {
  const runs = { using: 'composite', steps: [{ shell: 'sh', run: 'make', ...step }] };
  const job = { ...JOB, env: { V: 'old' }, steps: [{ uses: './act', ...caller }] };
  return imported(t, { jobs: { a: job } }, { 'act/action.yml': { inputs: { word: {} }, runs } });
}

test('an imported job never runs if it requires a failure but has no dependencies', async (t) => {
  for (const condition of ['failure()', 'cancelled()', '!success()'])
    assert.match(
      (await imported(t, { jobs: { a: { ...JOB, if: condition } } })).yaml,
      /if: "?false/,
    );
});

test('a GitHub workflow that only calls reusable workflows can declare `defaults`', async (t) => {
  const { attention } = await imported(
    t,
    { defaults: { run: { shell: 'sh' } }, jobs: { outer: { uses: `./${CALLED}` } } },
    { [CALLED]: { on: 'workflow_call', jobs: { inner: JOB } } },
  );
  assert.deepEqual(attention, []);
});

test('composite action conditions can use status functions', async (t) => {
  const { attention } = await withAction(
    t,
    { if: '@{{ always() }}' },
    { if: '@{{ !cancelled() }}' },
  );
  assert.deepEqual(attention, []);
});

test('flags a composite action that overwrites an environment variable used by its input', async (t) => {
  const run = `printf 'V<<END\\nnew\\nEND\\n' >> "$GITHUB_ENV"`;
  const { attention } = await withAction(t, { with: { word: '@{{ env.V }}' } }, { run });
  assert.match(attention.join('\n'), /changes V/);
});

test('flags composite action inputs and outputs that read a shadowed variable', async (t) => {
  const caller = { with: { word: '@{{ env.V }}' } };
  assert.match(
    (await withAction(t, caller, { env: { V: 'new' } })).attention.join('\n'),
    /changes V/,
  );
  const action = {
    outputs: { word: { value: '@{{ env.V }}' } },
    runs: { using: 'composite', steps: [{ shell: 'sh', run: 'make' }] },
  };
  const steps = [{ uses: './act' }, { run: 'echo V=new >> "$GITHUB_ENV"' }];
  const { attention } = await imported(
    t,
    { jobs: { a: { ...JOB, steps } } },
    { 'act/action.yml': action },
  );
  assert.match(attention.join('\n'), /an output that reads V/);
});

test("downstream jobs check a reusable workflow's result when one of its jobs is skipped", async (t) => {
  const jobs = {
    call: { uses: `./${CALLED}` },
    gate: { ...JOB, needs: 'call', if: "always() && !contains(needs.*.result, 'failure')" },
    deploy: { ...JOB, needs: 'gate' },
  };
  const called = {
    on: 'workflow_call',
    jobs: { first: JOB, second: { ...JOB, needs: 'first', if: false } },
  };
  const { yaml } = await imported(t, { jobs }, { [CALLED]: called });
  assert.match(
    yaml,
    /!cancelled\(\) && needs\.gate\.result == 'success' && needs\.call\.result == 'success'/,
  );
  assert.match(yaml, /contains\(fromJSON\(.*needs\.call\.result/);
  assert.match(yaml, /github_event_name: \$\{\{ params\.github_event_name/);
});

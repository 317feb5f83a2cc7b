/**
 * Tests that imported workflows keep their dependency caches, and that caches in the home directory
 * move into the working directory.
 */
import assert from 'node:assert/strict';
import path from 'node:path';
import test, { type TestContext } from 'node:test';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import type { PipelineModule } from '../../../src/pipeline/model.ts';
import { importWritten } from './written.ts';

async function imported(t: TestContext, text: string): Promise<readonly PipelineModule[]> {
  const { folder } = await importWritten(t, text);
  return (await loadPipeline(path.join(folder, 'pipeline.yaml'))).modules;
}

const usual = { policy: 'pull-push', when: 'on_success' };

test('actions/cache, and the cache of an action that installs a program', async (t) => {
  const [module] = await imported(
    t,
    `on: push
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { cache: npm }
      - id: deps
        uses: actions/cache@v4
        env: { kind: deps }
        with:
          path: |
            node_modules
            ~/.cargo/registry
          key: \${{ runner.os }}-\${{ env.kind }}-\${{ hashFiles('**/Cargo.lock', 'x') }}
          restore-keys: |
            \${{ runner.os }}-\${{ env.kind }}-
      - if: steps.deps.outputs.cache-hit != 'true'
        run: npm ci
`,
  );
  assert.deepEqual(module?.caches, [
    {
      key: "node-npm-${{ hashFiles('**/package-lock.json') }}",
      restoreKeys: [],
      paths: ['.npm'],
      ...usual,
    },
    {
      key: "deps-${{ hashFiles('**/Cargo.lock', 'x') }}",
      restoreKeys: ['deps-'],
      paths: ['node_modules', '.cargo/registry'],
      ...usual,
    },
  ]);
  assert.ok(module.action.type === 'run');
  const { command } = module.action;
  for (const name of [
    'npm_config_cache="$SKEIN_WORK_DIR/.npm"',
    'CARGO_HOME="$SKEIN_WORK_DIR/.cargo"',
  ])
    assert.ok(command.includes(`export ${name}`), command);
  assert.match(command, /cache-hit=\$SKEIN_CACHE_HIT/);
});

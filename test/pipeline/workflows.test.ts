/**
 * Goal: loading a GitHub Actions workflow reports each unsupported key with its Skein equivalent.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { problemsOf } from './helpers.ts';
import { fixturePath, skipWithout } from '../fixtures/find.ts';

const folder = fixturePath('ci-workflows');
const skip = skipWithout('ci-workflows');

const expected: Readonly<Record<string, readonly RegExp[]>> = {
  'fastify__fastify__ci.yml': [
    /^unknown key `pull_request` in `on`$/,
    /^`concurrency`: unknown name `github`$/,
    /^unknown key `permissions`$/,
    /^unknown key `permissions` in module `quality-check`$/,
    /^module `quality-check`: `uses` must be a relative path$/,
    /^`uses`: file `.\/.github\/workflows\/coverage-nix.yml` does not exist$/,
    /^unknown key `runs-on` in module `test-unit`$/,
    /^unknown key `uses` in module `test-unit`: step 1$/,
    /^module `test-pino-compat`: `name` differs from the module's key$/,
  ],
  'libp2p__js-libp2p__main.yml': [
    /^unknown key `pull_request` in `on`$/,
    /^unknown key `uses` in module `build`: step 1$/,
  ],
  'taskforcesh__bullmq__test.yml': [
    /^unknown key `pull_request` in `on`$/,
    /^unknown key `uses` in module /,
  ],
};

test(
  'loading real GitHub workflows as pipelines gives errors with locations and hints',
  { skip },
  async (t) => {
    const files = readdirSync(folder).filter((name) => /\.ya?ml$/.test(name));
    assert.deepEqual(files.toSorted(), Object.keys(expected));
    for (const file of files) {
      await t.test(file, async () => {
        const problems = await problemsOf(readFileSync(path.join(folder, file), 'utf8'), file);
        for (const problem of problems)
          assert.ok(problem.line > 0 && problem.column > 0, problem.message);
        const messages = problems.map(({ message }) => message);
        for (const pattern of expected[file] ?? [])
          assert.ok(
            messages.some((message) => pattern.test(message)),
            `${pattern} among\n${messages.join('\n')}`,
          );
        // Every error about a GitHub Actions key must have a hint.
        for (const { message, hint } of problems)
          if (/^unknown key `(runs-on|uses|permissions|image|container)`/.test(message))
            assert.notEqual(hint, '', message);
      });
    }
  },
);

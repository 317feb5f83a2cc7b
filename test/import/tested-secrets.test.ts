import assert from 'node:assert/strict';
import test from 'node:test';
import { importPipeline } from '../../src/import/import-definition.ts';

test('a GitLab script that tests a token requires the secret', () => {
  const text = 'deploy:\n  script:\n    - if [ -n "${DEPLOY_TOKEN:-}" ]; then ./deploy; fi\n';
  const [imported] = importPipeline(text, '.gitlab-ci.yml', () => undefined);
  assert.match(imported!.yaml, /secrets:[\s[-]*DEPLOY_TOKEN/);
});

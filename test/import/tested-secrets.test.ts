import assert from 'node:assert/strict';
import test from 'node:test';
import { importPipeline } from '../../src/import/import-definition.ts';

test('a token is imported as a required secret even if the GitLab script checks whether it is set', () => {
  const text = 'deploy:\n  script:\n    - if [ -n "${DEPLOY_TOKEN:-}" ]; then ./deploy; fi\n';
  const [imported] = importPipeline(text, '.gitlab-ci.yml', () => undefined);
  assert.match(imported!.yaml, /secrets:[\s[-]*DEPLOY_TOKEN/);
});

import assert from 'node:assert/strict';
import test from 'node:test';
import { loadPipeline } from '../../../src/pipeline/load.ts';

async function warningsOf(provider: string, events: string): Promise<string> {
  const on = `on: { webhook: { provider: ${provider}, secret: HOOK, events: [${events}] } }`;
  const { origin } = await loadPipeline({ text: `modules: { a: { run: a } }\n${on}` });
  return origin.doubts.join('\n');
}

test('warns of an event that the provider is not known to send', async () => {
  assert.match(await warningsOf('github', 'pushh'), /`pushh` is not a known.*did you mean `push`/);
  assert.match(await warningsOf('gitlab', 'pull_request'), /not a known event of gitlab/);
  assert.equal(await warningsOf('gitea', 'push, release'), '');
  assert.equal(await warningsOf('standard', 'order.paid'), '');
});

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { ProcessSampler } from '../../../src/executor/process/process-sampler.ts';
import { readNewerProcesses } from '../../../src/executor/process/process-table.ts';

const skip = process.platform !== 'linux' && 'needs /proc';

/** Starts a session, and returns the IDs of its leader and of a member that has lost its parent. */
async function startSession(t: TestContext): Promise<number[]> {
  const script = 'echo $(sleep 600 >/dev/null & echo $!); exec sleep 600';
  const child = spawn('sh', ['-c', script], { detached: true });
  t.after(() => process.kill(-child.pid!, 'SIGKILL'));
  const [orphan] = (await once(child.stdout, 'data')) as [Buffer];
  return [child.pid!, Number(String(orphan))];
}

function sampledAt(sampler: ProcessSampler, now: number): number[] {
  return sampler.sample([], now).rows.map(({ pid }) => pid);
}

test('a partial sample has children, their orphans and new processes', { skip }, async (t) => {
  const sampler = new ProcessSampler();
  const earlier = await startSession(t);
  assert.ok(sampledAt(sampler, 0).includes(process.ppid));
  const later = await startSession(t);
  const sampled = sampledAt(sampler, 100);
  assert.ok(!sampled.includes(process.ppid));
  for (const pid of [...earlier, ...later]) assert.ok(sampled.includes(pid));
});

test('a skipped process is read again after a while, or on request', { skip }, () => {
  const sampler = new ProcessSampler();
  sampledAt(sampler, 0);
  assert.ok(sampledAt(sampler, 60_000).includes(process.ppid));
  sampler.include(process.ppid);
  assert.ok(sampledAt(sampler, 60_001).includes(process.ppid));
});

test('the list of newer processes has orphans, but not init', { skip }, async (t) => {
  const started = await startSession(t);
  const listed = new Set(readNewerProcesses().map(({ pid }) => pid));
  for (const pid of started) assert.ok(listed.has(pid));
  assert.ok(!listed.has(1));
});

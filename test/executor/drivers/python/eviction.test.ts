/** Which idle processes end when memory is scarce. No real process is started. */
import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import test, { type TestContext } from 'node:test';
import { isMemoryScarce } from '../../../../src/io/resources.ts';
import type { CallJob } from '../../../../src/executor/drivers/function/call-job.ts';
import { HostPool } from '../../../../src/executor/drivers/function/host-pool.ts';
import type { Language } from '../../../../src/executor/drivers/function/language.ts';
import { PooledHost } from '../../../../src/executor/drivers/function/pooled-host.ts';
import type { JobTools } from '../../../../src/executor/drivers/job.ts';
import { cgroupMemory } from '../../../../src/options/cgroup.ts';

const skip = process.platform === 'darwin' && 'macOS does not report its available memory';

function useFreeMemory(t: TestContext, bytes: number): void {
  const { mock } = t.mock.method(os, 'freemem', () => bytes);
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
}

test('a full page cache does not count as memory pressure', { skip }, (t) => {
  useFreeMemory(t, os.totalmem());
  const isScarce = (statistics: string): boolean => {
    const files: Record<string, string> = {
      '/proc/self/cgroup': '0::/',
      '/sys/fs/cgroup/memory.max': '1000',
      '/sys/fs/cgroup/memory.current': '1000',
      '/sys/fs/cgroup/memory.stat': statistics,
    };
    return isMemoryScarce(cgroupMemory((file) => files[file] ?? ''));
  };
  assert.equal(isScarce('inactive_file 50\nactive_file 800'), false);
  assert.equal(isScarce('inactive_file 800\nactive_file 50'), false);
  assert.equal(isScarce('inactive_file 50\nactive_file 50'), true);
});

test('memory pressure evicts the oldest process that has no pending call', { skip }, (t) => {
  useFreeMemory(t, 0);
  let now = 0;
  const hosts: PooledHost[] = [];
  t.mock.method(performance, 'now', () => now);
  t.mock.method(PooledHost.prototype, 'start', () => {});
  t.mock.method(PooledHost.prototype, 'run', function (this: PooledHost) {
    this.idleSince = now++;
    hosts.push(this);
  });
  const killer = { kill: () => new Promise(() => {}) };
  const tools = { folder: '', init: { pooledMax: 1, workDir: '' }, root: {}, killer };
  const pool = new HostPool(tools as unknown as JobTools, { warmCount: 8 } as Language);
  t.mock.method(pool.bundles, 'has', () => true);
  const job = (poolKey: string) => ({ poolKey, head: { bundle: '' } }) as CallJob;
  const survivors = (): string[] => {
    pool.freeMemory();
    return hosts.filter((host) => host.usable).map((host) => host.poolKey);
  };

  for (const key of ['a', 'b', 'c']) pool.call(job(key));
  assert.deepEqual(survivors(), ['a', 'b', 'c']);
  now += 60_000;
  const placingFiles = job('a');
  pool.expect(placingFiles);
  assert.deepEqual(survivors(), ['a', 'c']);
  pool.forget(placingFiles);
  assert.deepEqual(survivors(), ['c']);
});

/** An action that is not a write to the log is recorded before it takes effect. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { leaderOf, steadyCluster } from '../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { SkeinError } from '../../../src/errors.ts';
import { auditFile } from '../../../src/io/data-dir/audit-file.ts';
import { AUDIT_PENDING_MAX, AuditOutbox } from '../../../src/runtime/audit/outbox.ts';
import { listAudit } from '../../../src/runtime/client/access-queries.ts';
import { ClusterAccess } from '../../../src/runtime/client/cluster-access.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { OWNER, serve } from './access-cluster.ts';

const STOP = 'POST /api/v1/node:stop';

function listed(node: SimNode): string[] {
  return listAudit(node.replica!.state, {}).map(({ action }) => action);
}

function dataDir(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'skein-audit-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

function withoutQuorum(afterMs: number) {
  const cluster = steadyCluster({ seed: 'audit-no-quorum', nodes: 3 });
  const node = leaderOf(cluster);
  for (const other of cluster.nodes) if (other !== node) cluster.crashNode(other, 'power');
  cluster.run(afterMs);
  return { cluster, node };
}

function errorsOf(node: SimNode): string[] {
  const errors: string[] = [];
  node.runtime!.context.note = (level, _event, message) => {
    if (level === 'error') errors.push(message);
  };
  return errors;
}

test('an action has an entry if its node crashes while acting', async () => {
  const cluster = steadyCluster({ seed: 'audit-first', nodes: 3 });
  const leader = leaderOf(cluster);
  const node = cluster.nodes.find((one) => one !== leader)!;
  const { context } = node.runtime!;
  const stop = (): void => {
    cluster.crashNode(node, 'power');
    // The server outlives the simulated process, and must not wait for its timers.
    context.stop();
  };
  await serve(cluster, node, { stop })(OWNER, STOP, { payload: {} });
  cluster.run(1000);
  assert.deepEqual(listed(leader), ['node.stop.started']);
});

test('a failure is listed as such until a resend succeeds, and an invalid request is not listed', async () => {
  const cluster = steadyCluster({ seed: 'audit-failed', nodes: 1 });
  const node = leaderOf(cluster);
  const seen: string[][] = [];
  const recoverCluster = async (): Promise<void> => {
    if (seen.push(listed(node)) === 1) throw new SkeinError('NO_LEADER', 'not now');
  };
  const call = serve(cluster, node, { api: { ...createNodeApi(node.runtime!), recoverCluster } });
  assert.equal((await call(OWNER, STOP, { payload: { now: 1 } })).statusCode, 400);
  assert.equal((await call('wrong', STOP, { payload: {} })).statusCode, 401);
  for (let attempt = 0; attempt < 3; attempt++)
    await call(OWNER, 'POST /api/v1/cluster:recover', { headers: { 'idempotency-key': 'k' } });
  assert.deepEqual(seen, [
    ['cluster.recover.started'],
    ['cluster.recover.started', 'cluster.recover.failed'],
    ['cluster.recover'],
  ]);
  assert.deepEqual(listed(node), ['cluster.recover']);
});

for (const [when, afterMs, delayMsMax] of [
  ['has noticed', 5000, 200],
  ['has not noticed', 0, 1200],
] as const)
  test(`a node that ${when} the loss of its quorum saves the entry, acts, and commits it after a restart`, async (t) => {
    const { cluster, node } = withoutQuorum(afterMs);
    const path = dataDir(t);
    const outbox = (): AuditOutbox => new AuditOutbox(node.runtime!, auditFile(path));
    let [saved, actedAt] = [[] as string[], Infinity];
    const stop = (): void => {
      saved = auditFile(path)
        .load()
        .map(({ action }) => action);
      actedAt = cluster.kernel.now;
    };
    const clusterAccess = new ClusterAccess(node.runtime!, outbox());
    const sentAt = cluster.kernel.now;
    await serve(cluster, node, { clusterAccess, stop })(OWNER, STOP, { payload: {} });
    assert.deepEqual(saved, ['node.stop.started']);
    assert.ok(actedAt - sentAt < delayMsMax, `it acted after ${actedAt - sentAt} ms`);

    cluster.crashNode(node, 'power');
    for (const one of cluster.nodes) cluster.bootNode(one);
    outbox().start();
    cluster.run(10_000);
    assert.deepEqual(listed(leaderOf(cluster)), ['node.stop']);
    assert.deepEqual(readdirSync(path), []);
  });

test('an entry that can be neither committed nor saved is logged as an error', async () => {
  const { node } = withoutQuorum(5000);
  const errors = errorsOf(node);
  const outbox = new AuditOutbox(node.runtime!, {
    load: () => [],
    save: () => assert.fail('full'),
  });
  const by = { name: 'ada', address: 'local', node: 'n' };
  for (let at = 0; at <= AUDIT_PENDING_MAX; at++)
    await outbox.record(
      { id: `${at}`, by, action: 'blobs.pin', target: 'x', isAdmin: true },
      false,
    );
  assert.deepEqual(errors.slice(-3), [
    'cannot save audit entries: full',
    'the audit entry "blobs.pin x" by ada (local) is kept only in memory until the cluster can commit it',
    'the audit entry "blobs.pin x" by ada (local) will not reach the audit log: too many entries are waiting',
  ]);
});

test('a damaged file of saved entries is reported and set aside', (t) => {
  const node = leaderOf(steadyCluster({ seed: 'audit-damaged', nodes: 1 }));
  const [path, errors] = [dataDir(t), errorsOf(node)];
  for (const text of ['[{', '{}', '[null]', '[{"id":1}]']) {
    writeFileSync(join(path, 'pending-audit.json'), text);
    new AuditOutbox(node.runtime!, auditFile(path)).start();
    assert.match(errors.pop()!, /is damaged/);
    assert.deepEqual(readdirSync(path), ['pending-audit.json.damaged']);
  }
});

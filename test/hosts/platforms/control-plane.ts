/** A Kubernetes control plane in namespaces of its own. It has no kubelet, so its pods never start. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { PATIENCE_MS } from '../../e2e/support/until.ts';

const SCRIPT = join(import.meta.dirname, 'control-plane.sh');
const PROGRAMS = 'etcd kube-apiserver kube-controller-manager kubectl helm openssl ip';
const NAMESPACES = ['--net', '--pid', '--fork', '--mount-proc', '--kill-child'];

/** Runs a program against the control plane, and returns its output. It throws if that fails. */
type Client = (...args: string[]) => string;

/** Returns why a control plane cannot run here, or false if it can. */
export function skipUnlessControlPlane(): string | false {
  const probe = spawnSync('unshare', [...NAMESPACES, 'bash', '-c', `type ${PROGRAMS}`]);
  return probe.status !== 0 && `needs root, namespaces, and the programs ${PROGRAMS}`;
}

export async function startControlPlane(
  t: TestContext,
): Promise<{ helm: Client; kubectl: Client }> {
  const cwd = mkdtempSync(join(tmpdir(), 'skein-kubernetes-'));
  const env = { PATH: process.env['PATH'], HOME: cwd, KUBECONFIG: join(cwd, 'kubeconfig') };
  const server = spawn('unshare', [...NAMESPACES, 'bash', SCRIPT], { cwd, env });
  const errors = text(server.stderr);
  const exited = once(server, 'exit');
  t.after(async () => {
    server.stdin.destroy();
    await exited;
    rmSync(cwd, { recursive: true });
  });
  const isReady = await Promise.race([
    once(server.stdout, 'data').then(() => true),
    exited.then(() => false),
  ]);
  if (!isReady) assert.fail(`the control plane did not start:\n${await errors}`);

  const run: Client = (...command) =>
    execFileSync('nsenter', ['--net', `--target=${server.pid}`, ...command], {
      cwd,
      env,
      encoding: 'utf8',
      stdio: 'pipe',
      timeout: PATIENCE_MS,
    });
  return { helm: (...args) => run('helm', ...args), kubectl: (...args) => run('kubectl', ...args) };
}

/** Checks the files in deploy/compose without a container engine. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { resolveOptions, suspectVariables } from '../../src/options.ts';

const deploy = join(import.meta.dirname, '../../deploy');
const skip =
  spawnSync('sh', ['-c', 'command -v docker-compose']).status !== 0 && 'needs docker-compose';

interface Service {
  readonly environment: Readonly<Record<string, string>>;
  readonly ports?: readonly { host_ip?: string; target: number; published: string }[];
}

/** Lets Compose resolve a file, with `.env.example` and these further lines as its `.env`. */
function compose(t: TestContext, file: string, lines: string): { stdout: string; stderr: string } {
  const cwd = mkdtempSync(join(tmpdir(), 'skein-deploy-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  cpSync(join(deploy, 'compose'), cwd, { recursive: true });
  writeFileSync(join(cwd, '.env'), readFileSync(join(cwd, '.env.example'), 'utf8') + lines);
  const env = { PATH: process.env['PATH'], HOME: cwd };
  const args = ['-f', file, 'config', '--format', 'json'];
  return spawnSync('docker-compose', args, { cwd, env, encoding: 'utf8' });
}

for (const file of ['host.yml', 'bridge.yml'])
  test(
    `${file} requires a cluster key and name, and produces valid options [full]`,
    { skip },
    (t) => {
      assert.match(compose(t, file, '').stderr, /set it in \.env/);
      const filled =
        'SKEIN_KEY=k\nSKEIN_NAME=anser\nMACHINE_ADDRESS=192.168.1.6\nSKEIN_P2P_PORT=9100\n';
      const { services } = JSON.parse(compose(t, file, filled).stdout) as {
        services: { node: Service };
      };
      const { environment, ports = [] } = services.node;
      assert.deepEqual(suspectVariables(environment), []);
      const { name, announce, httpHost, p2pPort } = resolveOptions({}, environment);
      assert.deepEqual([name, p2pPort.port], ['anser', 9100]);
      const published = ports.map(
        (port) => `${port.host_ip ?? ''}:${port.published}:${port.target}`,
      );
      assert.deepEqual(
        [httpHost, announce, published],
        file === 'host.yml'
          ? ['127.0.0.1', [], []]
          : ['0.0.0.0', ['/ip4/192.168.1.6/tcp/9100'], [':9100:9100', '127.0.0.1:8080:8080']],
      );
    },
  );

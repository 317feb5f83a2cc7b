/** Runs a file of unit tests that need a delegated cgroup, which test hosts rarely have, in the guest. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { build } from 'esbuild';
import type { VirtualMachine } from './virtual-machine.ts';

const UNIT = `[Service]
Type=oneshot
User=nobody
Delegate=yes
OOMPolicy=continue
Environment=PATH=/opt/bin:/usr/bin
ExecStart=/bin/sh -c 'exec node --test-reporter=tap /opt/tests.mjs > /tmp/tests.tap 2>&1'`;

/** Fails unless every test in the file ran and passed. */
export async function runDelegatedTests(machine: VirtualMachine, file: string): Promise<void> {
  // Loading TypeScript is slow under emulation. The bundle finds the executor's programs in dist/.
  await build({
    entryPoints: [file],
    outfile: join(machine.share, 'tests.mjs'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    define: { 'import.meta.url': '"file:///skein/dist/tests.js"' },
    banner: { js: "const require = process.getBuiltinModule('module').createRequire('/skein/');" },
  });
  const { code, stdout } = await machine.attempt(`
    install -m 644 /share/tests.mjs /opt
    cat > /etc/systemd/system/tests.service <<'END'\n${UNIT}\nEND
    trap 'cat /tmp/tests.tap' EXIT
    systemctl start tests`);
  assert.equal(code, 0, stdout);
  assert.match(stdout, /^# pass [1-9].*^# skipped 0$/ms);
}

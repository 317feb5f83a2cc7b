/** `node test/mac/main.ts [--busybox] COMMAND…` runs a command on the stand-in for a Mac. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createStandIn, standInProblem } from './stand-in.ts';

const system = process.argv[2] === '--busybox' ? 'busybox' : 'mac';
const command = process.argv.slice(system === 'mac' ? 2 : 3);
const problem =
  command.length === 0 ? 'Usage: node test/mac/main.ts [--busybox] COMMAND…' : standInProblem();
if (problem !== false) {
  process.stderr.write(`${problem}\n`);
  process.exit(2);
}
// Ctrl-C ends the command, and this process then cleans up.
process.on('SIGINT', () => undefined);
const root = mkdtempSync(join(tmpdir(), 'skein-mac-'));
try {
  const [program = '', ...args] = [...createStandIn(root, system), ...command];
  process.exitCode = spawnSync(program, args, { stdio: 'inherit' }).status ?? 1;
} finally {
  rmSync(root, { recursive: true, force: true });
}

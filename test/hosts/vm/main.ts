/** `node test/hosts/vm/main.ts SCRIPT…` runs Bash scripts as root in one boot of the virtual machine. */
import { readFileSync } from 'node:fs';
import { VirtualMachine } from './virtual-machine.ts';

const scripts = process.argv.slice(2).map((file) => readFileSync(file, 'utf8'));
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
const machine = await VirtualMachine.boot();
try {
  for (const script of scripts) {
    const { code, stdout, stderr } = await machine.attempt(script);
    process.stdout.write(stdout);
    process.stderr.write(stderr);
    if (code !== 0) process.exitCode = code;
  }
} finally {
  await machine.stop();
}

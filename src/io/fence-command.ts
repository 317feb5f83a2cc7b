/**
 * Runs `--fence COMMAND`, which powers a node off or checks that it is off, for example through a
 * smart plug, a BMC or a hypervisor. Exit code 0 has the same effect as `skein node vouch`.
 */
import { exec } from 'node:child_process';
import type { EnsureOff } from '../ports/fencing.ts';

const TIMEOUT_MS = 60_000;

export function fenceCommand(command: string): EnsureOff {
  return ({ nodeId, name, addresses }, done) => {
    const env = {
      ...process.env,
      SKEIN_FENCED_NODE: name,
      SKEIN_FENCED_ID: nodeId,
      SKEIN_FENCED_ADDRESSES: addresses.join(' '),
    };
    exec(command, { env, timeout: TIMEOUT_MS, windowsHide: true }, (error, stdout, stderr) => {
      const said = `${stdout}${stderr}`.trim().split('\n').at(-1) ?? '';
      done({ isOff: error === null, said });
    });
  };
}

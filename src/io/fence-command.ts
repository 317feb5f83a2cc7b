/**
 * Runs `--fence COMMAND`, which powers a node off or checks that it is off, for example through a
 * smart plug, a BMC or a hypervisor. Exit code 0 has the same effect as `skein node vouch`.
 */
import type { EnsureOff } from '../ports/fencing.ts';
import { lastLine, runProgram } from '../process/run-program.ts';

const TIMEOUT_MS = 60_000;

/** At its timeout the command is killed with its process group, so that it cannot act later. */
export function fenceCommand(command: string, timeoutMs = TIMEOUT_MS): EnsureOff {
  return ({ nodeId, name, addresses }, done) => {
    const env = {
      ...process.env,
      SKEIN_FENCED_NODE: name,
      SKEIN_FENCED_ID: nodeId,
      SKEIN_FENCED_ADDRESSES: addresses.join(' '),
    };
    void runProgram({ argv: [command], shell: true, env, timeoutMs }).then(
      ({ ok, stdout, stderr }) => done({ isOff: ok, said: lastLine(stdout + stderr) }),
    );
  };
}

/** Runs `--discover COMMAND` in the system's shell. */
import type { Discover } from '../../options.ts';
import { failureText, lastLine, runProgram } from '../../process/run-program.ts';

const OUTPUT_LENGTH_MAX = 2 * 2 ** 20;

/** @param env The command's environment, from which the caller has removed the node's secrets. */
export function discoverCommand(command: string, env: NodeJS.ProcessEnv): Discover {
  return async ({ nodeId, clusterName, addresses, signal }) => {
    const result = await runProgram({
      argv: [command],
      shell: true,
      env: {
        ...env,
        SKEIN_DISCOVER_ID: nodeId,
        SKEIN_DISCOVER_CLUSTER: clusterName,
        SKEIN_DISCOVER_ADDRESSES: addresses.join(' '),
      },
      // The signal carries the timeout, which is the same for commands and functions.
      timeoutMs: Infinity,
      signal,
      stdoutLengthMax: OUTPUT_LENGTH_MAX,
    });
    if (result.end === 'overflow')
      throw new Error(`it printed more than ${OUTPUT_LENGTH_MAX} characters`);
    if (!result.ok) throw new Error(lastLine(failureText(result)));
    return result.stdout.match(/\S+/g) ?? [];
  };
}

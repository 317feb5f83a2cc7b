/** Runs real transports in a private network namespace with chosen interfaces and addresses. */
import { spawnSync } from 'node:child_process';

const ONE_CARD = [
  'ip link set lo up',
  'ip link add wan type veth peer name line',
  'ip link set wan up',
  'ip link set line up',
];
const RUN_MS = 60_000;

/** The reason why network namespaces are unavailable here, or false. */
export const noOwnNetwork =
  spawnSync('unshare', ['-n', 'sh', '-c', ONE_CARD.join(' && ')]).status === 0
    ? false
    : 'a network of its own needs root and iproute2';

/**
 * @param addresses The addresses of the interface `wan`.
 * @param program The source of a module that may use the exports of support.ts and prints JSON.
 */
export function inOwnNetwork(addresses: readonly string[], program: string): unknown {
  const setup = [
    ...ONE_CARD,
    ...addresses.map((address) => `ip address add ${address} dev wan nodad`),
  ];
  const { stdout, stderr } = spawnSync(
    'unshare',
    [
      '-n',
      'sh',
      '-c',
      `${setup.join(' && ')} && exec "$0" "$@"`,
      process.execPath,
      '--input-type=module-typescript',
      '-e',
      `import { makeTransport, silence, stopAll, until } from '${new URL('support.ts', import.meta.url).href}';
       ${program}`,
    ],
    { encoding: 'utf8', timeout: RUN_MS },
  );
  try {
    return JSON.parse(stdout);
  } catch {
    throw new Error(`${stdout}\n${stderr}`);
  }
}

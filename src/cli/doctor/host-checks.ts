/** The checks of `skein doctor` that concern this host. */
import { accessSync, constants, existsSync, statfsSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname } from 'node:path';
import { LEVEL } from '../../core/cell/spec/level.ts';
import { buildText, type Build } from '../../core/lib/build-text.ts';
import { commaList } from '../../core/text/list.ts';
import { shortSize } from '../../core/text/size.ts';
import { checkFirewall, firewallHost } from '../../io/diagnosis/firewall.ts';
import type { MdnsScan } from '../../io/diagnosis/mdns-scan.ts';
import { diskSpaceFromStatfs } from '../../io/disk/disk-space.ts';
import { isLoopback, hostPort } from '../../io/libp2p/addresses.ts';
import { joinAddresses } from '../../io/libp2p/paths/ranking.ts';
import type { NodeOptions, PortOption } from '../../options.ts';
import { isDiskLow, shortageText } from '../../ports/disk.ts';
import { COMMIT, VERSION } from '../../version.ts';
import { fail, pass, skip, warn, type Check } from './check.ts';

/** A disk with less than this multiple of the space that a node needs causes a warning. */
const DISK_MARGIN = 16;
const NODES_SHOWN_MAX = 5;

/** @param running The build of the running node. */
export function versionsCheck(running: Build | undefined): Check {
  const detail = `Skein ${buildText({ version: VERSION, commit: COMMIT, level: LEVEL })}, Node.js ${process.versions.node}, ${process.platform} ${process.arch}`;
  if (running === undefined || (running.version === VERSION && (running.commit ?? '') === COMMIT))
    return pass('versions', detail);
  return warn(
    'versions',
    `${detail}; the running node is Skein ${buildText(running)}`,
    'Restart the node to use the installed version.',
  );
}

/** @param addresses The multiaddrs of the running node. */
export function listeningCheck(addresses: readonly string[]): Check {
  const detail = `the node is at ${joinAddresses(addresses).join(', ')}`;
  if (addresses.some((address) => !isLoopback(hostPort(address)?.host ?? '')))
    return pass('ports', detail);
  return warn(
    'ports',
    `${detail}, which other hosts cannot reach`,
    'Connect this host to a network, and check --p2p-host and --announce.',
  );
}

/** Checks that a node that is not running yet could bind its ports. */
export async function freePortsCheck(options: NodeOptions): Promise<Check> {
  const p2pHosts = options.p2pHost.length === 0 ? ['0.0.0.0'] : options.p2pHost;
  const wanted: (readonly [kind: string, host: string, option: PortOption])[] = [
    ...p2pHosts.map((host) => ['p2p', host, options.p2pPort] as const),
    ['http', options.httpHost, options.httpPort],
  ];
  let result = pass('ports', `TCP ${options.p2pPort.port} and ${options.httpPort.port} are free`);
  for (const [kind, host, { port, fixed }] of wanted) {
    const code = await bindError(host, port);
    if (code === '') continue;
    const advice = `Choose another port with \`skein config set ${kind}-port PORT\`.`;
    if (code !== 'EADDRINUSE')
      return fail(
        'ports',
        `a node cannot listen on ${host} port ${port} (${code})`,
        `Check ${kind}-host and ${kind}-port in \`skein config view --origin\`.`,
      );
    if (fixed) return fail('ports', `TCP ${port} is in use`, advice);
    result = warn(
      'ports',
      `TCP ${port} is in use, so a node would take the next free port`,
      advice,
    );
  }
  return result;
}

function bindError(host: string, port: number): Promise<string> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', ({ code, message }: NodeJS.ErrnoException) => resolve(code ?? message));
    server.listen({ host, port }, () => server.close(() => resolve('')));
  });
}

export async function firewallCheck(port: number, path: string): Promise<Check> {
  if (port === 0) return skip('firewall', 'the port is chosen when the node starts');
  if (process.platform !== 'linux')
    return skip(
      'firewall',
      `not checked on this system; allow incoming connections to TCP ${port}`,
    );
  const verdict = await checkFirewall({ port, protocol: 'tcp' }, firewallHost(path));
  if (verdict === undefined) return pass('firewall', 'neither ufw nor firewalld is in use');
  const { firewall, state, command } = verdict;
  if (state === 'open') return pass('firewall', `${firewall} admits TCP ${port}`);
  if (state === 'blocked')
    return fail('firewall', `${firewall} blocks TCP ${port}`, `Run: ${command}`);
  const why = process.geteuid?.() === 0 ? 'could not be interpreted' : 'are readable only by root';
  return warn(
    'firewall',
    `the rules of ${firewall} ${why}`,
    `Test the port with \`skein doctor --peer THIS_HOST:${port}\` on another host. If it is blocked, run: ${command}`,
  );
}

/** @param self The ID of the running node, or ''. */
export function mdnsCheck({ problem, nodes }: MdnsScan, self: string, hasPeers: boolean): Check {
  const advice =
    'mDNS needs UDP port 5353, and does not cross routers, VPNs or container bridges. Nodes added with `skein invite` or --discover do not need it.';
  if (problem !== '') return warn('mdns', problem, advice);
  const others = [...nodes]
    .filter(([id]) => id !== self)
    .map(([, addresses]) => joinAddresses(addresses)[0] ?? '');
  if (others.length === 0)
    return hasPeers
      ? warn('mdns', 'no other node responded', advice)
      : pass('mdns', 'multicast works; no other node responded');
  return pass('mdns', `found ${commaList(others, NODES_SHOWN_MAX)}`);
}

export function diskCheck(dataDir: string): Check {
  let existing = dataDir;
  while (!existsSync(existing) && dirname(existing) !== existing) existing = dirname(existing);
  try {
    accessSync(existing, constants.W_OK | constants.X_OK);
    const space = diskSpaceFromStatfs(statfsSync(existing));
    const advice = 'Free some space, for example with `skein blob gc`.';
    if (isDiskLow(space))
      return fail('disk', `the disk of ${dataDir} is full (${shortageText(space)})`, advice);
    const detail = `${shortSize(space.free)} free for ${dataDir}`;
    return isDiskLow(space, DISK_MARGIN) && space.free < space.total / 10
      ? warn('disk', `only ${detail}`, advice)
      : pass('disk', detail);
  } catch (error) {
    return fail(
      'disk',
      `${dataDir} is not writable: ${(error as Error).message}`,
      'Correct its permissions, or choose another directory with `skein config set data-dir DIR`.',
    );
  }
}

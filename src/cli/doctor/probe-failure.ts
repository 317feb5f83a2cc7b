/** Explains why a node could not be reached, for `skein doctor` and `skein join`. */
import { openCommands } from '../../io/diagnosis/firewall.ts';
import type { ProbeFailure } from '../../io/diagnosis/peer-probe.ts';
import { hostPort } from '../../io/libp2p/addresses.ts';
import { joinAddresses } from '../../io/libp2p/paths/ranking.ts';
import { P2P_PORT_DEFAULT } from '../../options/values.ts';
import { VERSION } from '../../version.ts';

/** A connection that macOS denies fails with EHOSTUNREACH, as if the host were missing. */
const LOCAL_NETWORK_ADVICE =
  'From macOS 15, Local Network Privacy causes the same error. Allow your terminal, and node or skein, in System Settings > Privacy & Security > Local Network.';

export interface Explanation {
  readonly detail: string;
  readonly advice: string;
}

/** Returns a multiaddr as `host:port` or as a WebSocket URL. */
export function shownAddress(address: string): string {
  return joinAddresses([address])[0] ?? address;
}

/**
 * @param address A multiaddr.
 * @param reason The error of the proxy.
 */
export function explainFailure(
  failure: ProbeFailure,
  address: string,
  reason = '',
  platform = process.platform,
): Explanation {
  const { host, port } = hostPort(address) ?? { host: address, port: P2P_PORT_DEFAULT };
  const commands = Object.entries(openCommands)
    .map(
      ([firewall, command]) =>
        `\n  ${`${firewall}:`.padEnd(10)} ${command({ port, protocol: 'tcp' })}`,
    )
    .join('');
  const open = `open the port on ${host}. The command is usually:${commands}`;
  const compare = "`skein doctor` on the node's host shows its addresses";
  const explanations: Record<ProbeFailure, readonly [detail: string, advice: string]> = {
    unresolved: [
      `wrong address: the name ${host} cannot be resolved`,
      `Correct the name, or use an IP address; ${compare}.`,
    ],
    'no-host': [
      `no host is reachable at ${host}`,
      `Check that the host is on, and that both it and this host are connected to the network. Then check the address; ${compare}.`,
    ],
    blocked: [
      `blocked port: ${host} is on the network, but TCP port ${port} does not respond`,
      `Unless the host has just been turned off, ${open}`,
    ],
    silent: [
      'no response: the address is wrong, the host is off, or a firewall drops the connection',
      `Check the address with \`ping ${host}\`. If the host responds, ${open}`,
    ],
    forbidden: [
      "this host's firewall forbids the connection",
      `Allow outgoing connections to TCP port ${port}.`,
    ],
    refused: [
      `${host} refused the connection: no node listens on port ${port}, or a firewall rejects it`,
      `Start the node, and check its port; ${compare}. If it is running on this port, ${open}`,
    ],
    mute: [
      `port ${port} accepts connections but sends nothing`,
      `Check whether the node is suspended, or whether another program has the port; ${compare}.`,
    ],
    'other-program': [
      `wrong address: the program on port ${port} does not speak the protocol between nodes`,
      `Use the node's p2p port (${P2P_PORT_DEFAULT} by default), not its HTTP port; ${compare}.`,
    ],
    certificate: [
      `the certificate of ${host} is not trusted, has expired, or is for another name`,
      'Check the name in the address. For a private certificate authority, set NODE_EXTRA_CA_CERTS to the file with its certificate.',
    ],
    'bad-gateway': [
      `the proxy at ${host} cannot reach the node`,
      'Start the node with `--transport websocket`, and point the proxy at its p2p port.',
    ],
    'no-websocket': [
      `the server on port ${port} did not open a WebSocket`,
      'Check the scheme and path of the address, that the proxy forwards the Upgrade and Connection headers, and that the node runs with `--transport websocket`.',
    ],
    proxy: [
      reason,
      `Check the address, the proxy's credentials, and that the proxy allows CONNECT to port ${port}.`,
    ],
    key: [
      'wrong key: a node responded, but the handshake failed because it has a different cluster key',
      `Run \`skein invite\` on ${host}, and run the line that it prints on this host.`,
    ],
    'other-node': [
      'wrong address: a different node responded',
      `Check that the expected node is running, and whether its address has changed; ${compare}.`,
    ],
    self: [
      "the address leads back to this host's own node",
      `To reach another host, use an address that only that host has; ${compare}.`,
    ],
    version: [
      'the key is correct, but the node uses another protocol version',
      `Install the same version on both hosts. This is Skein ${VERSION}.`,
    ],
  };
  const [detail, advice] = explanations[failure];
  const mayBeDenied = failure === 'no-host' && platform === 'darwin';
  return { detail, advice: mayBeDenied ? `${advice}\n${LOCAL_NETWORK_ADVICE}` : advice };
}

/** Lists the networks to which this host is attached, and recognises tunnels and container bridges. */
import { BlockList, isIP } from 'node:net';
import { networkInterfaces, type NetworkInterfaceInfo } from 'node:os';

export interface LocalNetwork {
  readonly kind: 'lan' | 'tunnel' | 'bridge';
  /** This host's IP address in the network. */
  readonly address: string;
  /** The IPv6 zones that name the interface: its name, and its index on Windows. */
  readonly zones: readonly string[];
  readonly prefixLength: number;
  readonly contains: (host: string) => boolean;
}

/** `br0`, `br-lan` and `vmbr0` are not listed, because such a bridge usually is the host's LAN. */
const BRIDGE_NAME =
  /^(docker|br-[\da-f]{12}$|podman|cni|virbr|lx[cd]br|incusbr|vboxnet|vmnet|bridge1\d\d|vEthernet \((WSL|Default Switch|nat))/i;
/** Such a name may be given to a Docker network, or to a LAN, as in `br-vlan10`. */
const CUSTOM_BRIDGE_NAME = /^br-(?!lan|wan|ex$)/i;
const TUNNEL_NAME =
  /^(wg|u?tun|tap|zt|feth|nebula|ipsec|flannel)|tailscale|zerotier|wireguard|vpn/i;
/** An IP tunnel has no hardware address, whatever its name is. */
const NO_MAC = '00:00:00:00:00:00';

/** Returns the current networks other than loopback, the most specific first. */
export function localNetworks(interfaces = networkInterfaces()): LocalNetwork[] {
  return Object.entries(interfaces)
    .flatMap(([name, addresses = []]) =>
      addresses
        .filter(({ internal }) => !internal)
        .map((info) => localNetwork(name, interfaceKind(name, addresses), info)),
    )
    .toSorted((a, b) => b.prefixLength - a.prefixLength);
}

/** Returns a function that tests whether a host is in the subnet. */
export function subnet(address: string, prefixLength: number): (host: string) => boolean {
  const version = isIP(address);
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(address, prefixLength, family);
  return (host) => isIP(host) === version && list.check(host, family);
}

function localNetwork(
  name: string,
  kind: LocalNetwork['kind'],
  info: NetworkInterfaceInfo,
): LocalNetwork {
  const address = info.address.replace(/%.*$/, '');
  const prefixLength = Number(info.cidr?.split('/')[1] ?? (info.family === 'IPv4' ? 32 : 128));
  return {
    kind,
    address,
    zones: [name, String(info.scopeid ?? name)],
    prefixLength,
    contains: subnet(address, prefixLength),
  };
}

function interfaceKind(
  name: string,
  addresses: readonly NetworkInterfaceInfo[],
): LocalNetwork['kind'] {
  const isGateway = addresses.some(({ address }) => address.endsWith('.1'));
  if (BRIDGE_NAME.test(name) || (CUSTOM_BRIDGE_NAME.test(name) && isGateway)) return 'bridge';
  return TUNNEL_NAME.test(name) || addresses[0]?.mac === NO_MAC ? 'tunnel' : 'lan';
}

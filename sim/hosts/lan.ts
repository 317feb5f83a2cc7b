/**
 * A LAN built from Linux network namespaces. Each host has its own address and loopback interface,
 * so its processes behave as on a separate machine. The switch is a bridge in its own namespace, so
 * the real machine neither sees nor filters the traffic.
 *
 * ```ts
 * const lan = makeLan(3);
 * const [a, b, c] = lan.hosts;
 * spawn(a.prefix[0], [...a.prefix.slice(1), 'node', 'dist/node.js']);
 * lan.cut([a], [b]);        // blocks both directions; both still reach c
 * lan.mute([c], [a, b]);    // c receives from a and b but cannot send to them
 * lan.heal();
 * lan.end();
 * ```
 */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ownPrefix, removeAbandoned, removeOwn } from './owner.ts';
import { attempt, run } from './shell.ts';

export interface LanHost {
  /** The host's name: h0, h1, … */
  readonly name: string;
  readonly namespace: string;
  /** IPv4 address of `eth0`, the host's only interface besides `lo`. */
  readonly address: string;
  /** Command prefix that runs a program on this host, without changing its process ID. */
  readonly prefix: readonly string[];
}

const HOSTS_MAX = 200;
const NETWORK = '10.77.0';
/** The nftables rules of the switch. The bridge port of host n is `p<n>`. */
const RULES = `table bridge skein {
  set cut { type ifname . ifname; }
  chain forward { type filter hook forward priority 0; iifname . oifname @cut drop; }
  chain mdns { type filter hook forward priority 1; }
}`;

let made = 0;
const living = new Set<Lan>();
process.on('exit', () => {
  for (const lan of living) lan.end();
});

/** @throws Error if this machine cannot create namespaces. Call `lanProblem` to check first. */
export function makeLan(size: number): Lan {
  if (size < 1 || size > HOSTS_MAX)
    throw new RangeError(`a LAN must have 1 to ${HOSTS_MAX} hosts, not ${size}`);
  removeAbandoned();
  made += 1;
  const lan = new Lan(`${ownPrefix()}-${made}`, size);
  living.add(lan);
  try {
    lan.start();
  } catch (error) {
    lan.end();
    throw error;
  }
  return lan;
}

/** Tries to create a small LAN. Returns the reason if that fails, or false if it works. */
export function lanProblem(): string | false {
  if (process.platform !== 'linux') return 'network namespaces need Linux';
  for (const [command, option] of [
    ['ip', '-V'],
    ['nft', '-v'],
    ['nsenter', '--version'],
  ] as const) {
    if (attempt(command, [option]).code !== 0) return `the program ${command} is not installed`;
  }
  try {
    const lan = makeLan(1);
    run('nsenter', [...lan.host(0).prefix.slice(1), 'true']);
    lan.end();
    return false;
  } catch (error) {
    return `network namespaces are not permitted: ${(error as Error).message.split('\n')[0]}`;
  }
}

export class Lan {
  readonly name: string;
  readonly hosts: readonly LanHost[];
  /** Blocked directions. `p0 . p1` drops all frames from host 0 to host 1. */
  readonly #cuts = new Set<string>();

  constructor(name: string, size: number) {
    this.name = name;
    this.hosts = Array.from({ length: size }, (_, index) => {
      const namespace = `${name}-h${index}`;
      return {
        name: `h${index}`,
        namespace,
        address: `${NETWORK}.${index + 1}`,
        prefix: ['nsenter', `--net=/run/netns/${namespace}`],
      };
    });
  }

  get #switch(): string {
    return `${this.name}-switch`;
  }

  start(): void {
    run('ip', ['netns', 'add', this.#switch]);
    // Without snooping, multicast reaches every port, as on a home switch.
    this.#ip(this.#switch, [
      'link set lo up',
      'link add name sw type bridge mcast_snooping 0 stp_state 0',
      'link set sw up',
    ]);
    run('ip', ['netns', 'exec', this.#switch, 'nft', '-f', '-'], RULES);
    for (const [index, host] of this.hosts.entries()) {
      run('ip', ['netns', 'add', host.namespace]);
      this.#ip(this.#switch, [
        `link add p${index} type veth peer name eth0 netns ${host.namespace}`,
        `link set p${index} master sw`,
        `link set p${index} up`,
      ]);
      // Disable duplicate address detection, so that addresses are usable immediately.
      run('ip', [
        'netns',
        'exec',
        host.namespace,
        'sysctl',
        '-q',
        '-w',
        'net.ipv6.conf.all.accept_dad=0',
        'net.ipv6.conf.eth0.accept_dad=0',
      ]);
      this.#ip(host.namespace, [
        'link set lo up',
        `addr add ${host.address}/24 dev eth0`,
        'link set eth0 up',
        'route add 224.0.0.0/4 dev eth0',
      ]);
    }
  }

  host(index: number): LanHost {
    const host = this.hosts[index];
    if (host === undefined) throw new RangeError(`no host ${index}`);
    return host;
  }

  others(...hosts: readonly LanHost[]): LanHost[] {
    return this.hosts.filter((host) => !hosts.includes(host));
  }

  // ── Faults ─────────────────────────────────────────────────────────────────────────────────────

  /**
   * Silently drops all traffic between the two groups in both directions, as a failed switch would.
   */
  cut(these: readonly LanHost[], those: readonly LanHost[]): void {
    this.#drop(these, those);
    this.#drop(those, these);
    this.#apply();
  }

  /** Drops traffic from `these` to `those`. The other direction still works. */
  mute(these: readonly LanHost[], those: readonly LanHost[] = this.others(...these)): void {
    this.#drop(these, those);
    this.#apply();
  }

  /** Drops traffic from `those` to `these`. The other direction still works. */
  deafen(these: readonly LanHost[], those: readonly LanHost[] = this.others(...these)): void {
    this.mute(those, these);
  }

  isolate(host: LanHost): void {
    this.cut([host], this.others(host));
  }

  /**
   * Makes the host's firewall answer every TCP packet on `eth0` with a reset, in both directions.
   * Connections break at once on both sides and new ones are refused, while all processes keep
   * running.
   */
  reset(host: LanHost): void {
    this.#filter(
      host,
      'iifname "eth0" meta l4proto tcp reject with tcp reset',
      'oifname "eth0" tcp flags & rst == 0 reject with tcp reset',
    );
  }

  /**
   * Breaks the host's TCP connections on its own side only. Its peers are not notified and keep
   * waiting.
   */
  forget(host: LanHost): void {
    this.#filter(
      host,
      'iifname "eth0" meta l4proto tcp drop',
      'oifname "eth0" meta l4proto tcp reject with tcp reset',
    );
  }

  /** Unplugs the host's cable, so that its interface reports no carrier. */
  unplug(host: LanHost): void {
    this.#ip(this.#switch, [`link set ${this.#port(host)} down`]);
  }

  plug(host: LanHost): void {
    this.#ip(this.#switch, [`link set ${this.#port(host)} up`]);
  }

  /** Sets whether the switch passes mDNS. Clouds, VPNs and many wireless networks do not. */
  setMulticast(isPassed: boolean): void {
    const command = isPassed
      ? 'flush chain bridge skein mdns'
      : 'add rule bridge skein mdns udp dport 5353 drop';
    run('ip', ['netns', 'exec', this.#switch, 'nft', command]);
  }

  /** Limits the speed of the host's cable in each direction. */
  setSpeed(host: LanHost, mbitPerSecond: number): void {
    const shaping = `root tbf rate ${mbitPerSecond}mbit burst 128k latency 100ms`.split(' ');
    run('tc', ['-n', host.namespace, 'qdisc', 'replace', 'dev', 'eth0', ...shaping]);
    run('tc', ['-n', this.#switch, 'qdisc', 'replace', 'dev', this.#port(host), ...shaping]);
  }

  /**
   * Gives the host a new address, as after a new DHCP lease. The old address becomes unused.
   * @returns The updated host.
   */
  move(host: LanHost): LanHost {
    const address = host.address.replace(/\d+$/, (last) =>
      String((Number(last) + HOSTS_MAX / 2) % HOSTS_MAX),
    );
    this.#ip(host.namespace, [
      `addr del ${host.address}/24 dev eth0`,
      `addr add ${address}/24 dev eth0`,
      'route replace 224.0.0.0/4 dev eth0',
    ]);
    return { ...host, address };
  }

  /**
   * Adds a second interface with the given address, such as a container bridge that has the same
   * address on every machine.
   */
  addInterface(host: LanHost, name: string, address: string): void {
    this.#ip(host.namespace, [
      `link add ${name} type veth peer name ${name}-end`,
      `addr add ${address} dev ${name}`,
      `link set ${name} up`,
      `link set ${name}-end up`,
    ]);
  }

  /**
   * Removes all addresses except the link-local IPv6 one, as on laptops connected by a direct
   * cable.
   */
  takeAddresses(host: LanHost): void {
    this.#ip(host.namespace, ['addr flush dev eth0 scope global']);
  }

  /**
   * Replaces the host's IPv4 address with an IPv6 address.
   * @returns The updated host.
   */
  takeIp4(host: LanHost): LanHost {
    this.takeAddresses(host);
    const address = host.address.replace(/^.*\./, 'fd77::');
    this.#ip(host.namespace, [`addr add ${address}/64 dev eth0 nodad`]);
    return { ...host, address };
  }

  /**
   * Connects two hosts with a direct cable, whose interfaces are both called `name`.
   * @param network The first three octets of their IPv4 addresses. By default they have only
   * link-local IPv6 addresses.
   */
  connect(one: LanHost, other: LanHost, name: string, network?: string): void {
    this.#ip(one.namespace, [
      `link add ${name} type veth peer name ${name} netns ${other.namespace}`,
    ]);
    for (const [index, { namespace }] of [one, other].entries()) {
      const withoutIp6 = network === undefined ? 0 : 1;
      run('ip', [
        'netns',
        'exec',
        namespace,
        'sysctl',
        '-q',
        '-w',
        `net.ipv6.conf.${name}.disable_ipv6=${withoutIp6}`,
      ]);
      this.#ip(namespace, [
        ...(network === undefined ? [] : [`addr add ${network}.${index + 1}/24 dev ${name}`]),
        `link set ${name} up`,
      ]);
    }
  }

  /** Removes all partitions and firewall rules and plugs in all cables. */
  heal(): void {
    this.#cuts.clear();
    this.#apply();
    for (const host of this.hosts) {
      this.plug(host);
      run('ip', ['netns', 'exec', host.namespace, 'nft', 'flush', 'ruleset']);
    }
  }

  /**
   * Mounts an empty disk of this size, which is removed with the LAN.
   * @returns Its directory.
   */
  smallDisk(sizeBytes: number): string {
    const folder = mkdtempSync(join(tmpdir(), `${this.name}-disk-`));
    run('mount', ['-t', 'tmpfs', '-o', `size=${sizeBytes},mode=0700`, this.name, folder]);
    return folder;
  }

  /** Kills all processes on the hosts and removes the LAN's namespaces and mounts. */
  end(): void {
    living.delete(this);
    removeOwn(this.name);
  }

  #filter(host: LanHost, coming: string, going: string): void {
    const rules = `table inet skein {
      chain in { type filter hook input priority 0; ${coming}; }
      chain out { type filter hook output priority 0; ${going}; }
    }`;
    run('ip', ['netns', 'exec', host.namespace, 'nft', '-f', '-'], rules);
  }

  #port(host: LanHost): string {
    return host.name.replace(/^h/, 'p');
  }

  #drop(from: readonly LanHost[], to: readonly LanHost[]): void {
    for (const one of from)
      for (const other of to)
        if (one.name !== other.name)
          this.#cuts.add(`"${this.#port(one)}" . "${this.#port(other)}"`);
  }

  /**
   * Updates the rules in one transaction, so that a partition starts at the same time for all
   * hosts.
   */
  #apply(): void {
    const add =
      this.#cuts.size === 0 ? '' : `add element bridge skein cut { ${[...this.#cuts].join(', ')} }`;
    run(
      'ip',
      ['netns', 'exec', this.#switch, 'nft', '-f', '-'],
      `flush set bridge skein cut\n${add}\n`,
    );
  }

  #ip(namespace: string, commands: readonly string[]): void {
    run('ip', ['-n', namespace, '-batch', '-'], `${commands.join('\n')}\n`);
  }
}

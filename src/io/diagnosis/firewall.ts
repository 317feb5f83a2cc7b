/** Checks whether the host's firewall (ufw or firewalld) admits a port. It changes nothing. */
import { readFile } from 'node:fs/promises';
import { runProgram } from '../../process/run-program.ts';

export interface Port {
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
}

export interface FirewallVerdict {
  readonly firewall: 'ufw' | 'firewalld';
  /** `unknown` means that the rules are readable only by root, or cannot be interpreted. */
  readonly state: 'open' | 'blocked' | 'unknown';
  /** The command that opens the port. */
  readonly command: string;
}

/** The access to the host, which tests replace. */
export interface FirewallHost {
  /** Runs a program. The result is undefined if it is not installed. */
  run(
    program: string,
    args: readonly string[],
  ): Promise<{ readonly ok: boolean; readonly stdout: string } | undefined>;
  /** Returns the text of a file, or '' if it is unreadable. */
  read(path: string): Promise<string>;
}

const COMMAND_MS_MAX = 5000;
const OUTPUT_BYTES_MAX = 1024 * 1024;

export const openCommands = {
  ufw: ({ port, protocol }: Port): string => `sudo ufw allow ${port}/${protocol}`,
  firewalld: ({ port, protocol }: Port): string =>
    `sudo firewall-cmd --permanent --add-port=${port}/${protocol} && sudo firewall-cmd --reload`,
  nftables: ({ port, protocol }: Port): string =>
    `sudo nft insert rule inet filter input ${protocol} dport ${port} accept`,
};

export function firewallHost(path: string): FirewallHost {
  // These programs are in directories that the PATH of an ordinary user may lack.
  const env = { PATH: `${path}:/usr/sbin:/sbin`, LC_ALL: 'C' };
  const options = { env, timeoutMs: COMMAND_MS_MAX, stdoutLengthMax: OUTPUT_BYTES_MAX };
  return {
    run: async (program, args) => {
      const { ok, end, stdout } = await runProgram({ ...options, argv: [program, ...args] });
      return end === 'missing' ? undefined : { ok, stdout };
    },
    read: (file) => readFile(file, 'utf8').catch(() => ''),
  };
}

/** Returns the verdict of the first active firewall, or undefined if there is none. */
export async function checkFirewall(
  port: Port,
  host: FirewallHost,
): Promise<FirewallVerdict | undefined> {
  return (await ufw(port, host)) ?? (await firewalld(port, host));
}

async function ufw(port: Port, host: FirewallHost): Promise<FirewallVerdict | undefined> {
  const status = await host.run('ufw', ['status', 'verbose']);
  if (status === undefined) return undefined;
  const verdict = { firewall: 'ufw', command: openCommands.ufw(port) } as const;
  if (!status.ok)
    return /^ENABLED=yes/m.test(await host.read('/etc/ufw/ufw.conf'))
      ? { ...verdict, state: 'unknown' }
      : undefined;
  if (!/^Status: active/m.test(status.stdout)) return undefined;
  for (const row of status.stdout.split('\n')) {
    const [, to = '', action, from] = /^(.+?) +(ALLOW|LIMIT|DENY|REJECT) IN +(\S+)/.exec(row) ?? [];
    if (!coversPort(to, port)) continue;
    if (action === 'ALLOW' || action === 'LIMIT') return { ...verdict, state: 'open' };
    // The first matching rule wins, so a new rule has to precede this one.
    if (from === 'Anywhere')
      return {
        ...verdict,
        state: 'blocked',
        command: verdict.command.replace('ufw', 'ufw prepend'),
      };
  }
  return { ...verdict, state: /allow \(incoming\)/.test(status.stdout) ? 'open' : 'blocked' };
}

/** @param to The first column of a rule, such as `22/tcp`, `10.0.0.1 80,9000:9010/tcp` or `Anywhere`. */
function coversPort(to: string, { port, protocol }: Port): boolean {
  if (/^Anywhere(?: on (?!lo$)\S+)?$/.test(to)) return true;
  const [, ports = '', only = protocol] = /(?:^| )([\d,:]+)(?:\/(tcp|udp))?(?: |$)/.exec(to) ?? [];
  return (
    only === protocol &&
    ports.split(',').some((range) => {
      const [first, last = first] = range.split(':');
      return Number(first) <= port && port <= Number(last);
    })
  );
}

async function firewalld(port: Port, host: FirewallHost): Promise<FirewallVerdict | undefined> {
  const isActive =
    (await host.run('firewall-cmd', ['--state']))?.ok === true ||
    (await host.run('systemctl', ['is-active', '--quiet', 'firewalld']))?.ok === true;
  if (!isActive) return undefined;
  const verdict = { firewall: 'firewalld', command: openCommands.firewalld(port) } as const;
  const zone = await host.run('firewall-cmd', ['--list-all']);
  if (zone?.ok !== true) return { ...verdict, state: 'unknown' };
  const ports = /^\s*ports:(.*)$/m.exec(zone.stdout)?.[1] ?? '';
  const isOpen =
    /^\s*target: ACCEPT/m.test(zone.stdout) ||
    ports.split(' ').some((range) => coversPort(range.replace('-', ':'), port));
  // A rich rule or a named service may admit the port too.
  const mayBeOpen = zone.stdout.includes(`port="${port.port}"`) || /\bskein\b/.test(zone.stdout);
  return { ...verdict, state: isOpen ? 'open' : mayBeOpen ? 'unknown' : 'blocked' };
}

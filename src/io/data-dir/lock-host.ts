/**
 * Records which host holds a lock. On a shared file system such as NFS, the socket of a live
 * process on another host looks like a stale local socket. Each lock therefore has a companion file
 * that identifies its host.
 *
 *     same boot              the socket is reliable (also across containers on one host)
 *     same host, rebooted    the holder is gone
 *     another host           unknown: the lock counts as live until an operator deletes it
 *
 * A host is identified by both its machine ID and its name, because clones share the ID. A host
 * that was renamed while it was down counts as another host. Local disks need none of this, because
 * a cloned disk is a separate disk.
 */
import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';

export interface LockHost {
  readonly name: string;
  /** The machine ID, or '' if the system has none. */
  readonly machine: string;
  /** The kernel's boot ID. */
  readonly boot: string;
}

/** The types (`f_type` of `statfs`) of file systems that several hosts can mount at once. */
const sharedKinds: ReadonlySet<number> = new Set([
  0x6969, // NFS
  0xff534d42, // CIFS
  0xfe534d42, // SMB2
  0x517b, // SMB
  0x00c36400, // Ceph
  0x0bd00bd0, // Lustre
  0x47504653, // GPFS
  0x01161970, // GFS2
  0x7461636f, // OCFS2
  0x19830326, // BeeGFS
  0x5346414f, // AFS
  0x65735546, // FUSE: GlusterFS, sshfs and others
  0x01021997, // 9p
]);

export function isOnSharedFileSystem(folder: string): boolean {
  if (process.platform !== 'linux') return false;
  return sharedKinds.has(Number(statfsSync(folder, { bigint: true }).type & 0xffffffffn));
}

export function thisHost(): LockHost {
  return {
    name: hostname(),
    machine: firstLine('/etc/machine-id'),
    // If the kernel has no boot ID, use a random one. In doubt, other processes then treat the lock
    // as held, which is the safe choice.
    boot: firstLine('/proc/sys/kernel/random/boot_id') || randomUUID(),
  };
}

/**
 * Writes the file that names the host holding a lock.
 * @param lock The path of the lock socket. Create the socket afterwards, so that it never exists
 * without this file.
 */
export function writeHostFile(lock: string, host: LockHost): void {
  writeFileSync(fileOf(lock), JSON.stringify(host), { mode: 0o600 });
}

export function removeHostFile(lock: string): void {
  rmSync(fileOf(lock), { force: true });
}

/**
 * Returns the name of the other host that holds the lock. Returns '' if the lock belongs to this
 * host, where connecting to the socket shows whether the holder is alive.
 */
export function remoteLockHolder(lock: string, own: LockHost): string {
  const holder = readHost(lock);
  if (holder === undefined || holder.boot === own.boot) return '';
  return holder.name === own.name && holder.machine === own.machine ? '' : holder.name;
}

/**
 * Reads the file that names the host holding a lock. Returns undefined if there is none, as with
 * locks from older Skein versions.
 */
function readHost(lock: string): LockHost | undefined {
  try {
    const {
      name = '?',
      machine = '',
      boot = '',
    } = JSON.parse(readFileSync(fileOf(lock), 'utf8')) as Partial<LockHost>;
    return { name, machine, boot };
  } catch {
    return undefined;
  }
}

function fileOf(lock: string): string {
  return `${lock}.host`;
}

function firstLine(file: string): string {
  try {
    return readFileSync(file, 'utf8').split('\n')[0] ?? '';
  } catch {
    return '';
  }
}

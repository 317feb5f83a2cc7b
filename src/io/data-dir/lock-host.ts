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
import { readFileSync, realpathSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { readText } from '../../options/read-text.ts';

export interface LockHost {
  readonly name: string;
  /** The machine ID, or '' if the system has none. */
  readonly machine: string;
  /** The kernel's boot ID. */
  readonly boot: string;
  /** Whether the directory in question is on one of the host's own disks. */
  readonly hasLocalDisk?: boolean;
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
  0x01021997, // 9p
]);

/** FUSE serves GlusterFS, sshfs and others, but also local disks and encrypted home directories. */
const FUSE = 0x65735546;
const LOCAL_FUSE = /^(?:fuseblk|fuse\.(?:gocryptfs|encfs|cryfs|securefs|mergerfs|fuse-overlayfs))$/;

/** @param path If it does not exist yet, its nearest parent decides. */
export function isOnSharedFileSystem(path: string): boolean {
  if (process.platform !== 'linux') return false;
  try {
    const kind = Number(statfsSync(path, { bigint: true }).type & 0xffffffffn);
    return kind === FUSE
      ? !LOCAL_FUSE.test(mountTypeOf(realpathSync(path)))
      : sharedKinds.has(kind);
  } catch {
    return dirname(path) !== path && isOnSharedFileSystem(dirname(path));
  }
}

function mountTypeOf(path: string): string {
  const escaped = `${path.replaceAll(' ', String.raw`\040`)}/`;
  const mounts = readText('/proc/self/mounts')
    .split('\n')
    .map((row) => row.split(' '));
  return mounts.findLast(([, at]) => at === '/' || escaped.startsWith(`${at}/`))?.[2] ?? '';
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
  writeFileSync(hostFileOf(lock), JSON.stringify(host), { mode: 0o600 });
}

export function removeHostFile(lock: string): void {
  rmSync(hostFileOf(lock), { force: true });
}

/**
 * Returns the name of the other host that holds the lock. Returns '' if the lock belongs to this
 * host, where connecting to the socket shows whether the holder is alive.
 */
export function remoteLockHolder(lock: string, own: LockHost): string {
  const holder = readHost(hostFileOf(lock));
  return holder === undefined || isSameHost(holder, own) ? '' : holder.name;
}

export function isSameHost(a: LockHost, b: LockHost): boolean {
  return a.boot === b.boot || (a.name === b.name && a.machine === b.machine);
}

/** Reads a file that names a host. Returns undefined if there is none. */
export function readHost(file: string): LockHost | undefined {
  try {
    const {
      name = '?',
      machine = '',
      boot = '',
      hasLocalDisk = false,
    } = JSON.parse(readFileSync(file, 'utf8')) as Partial<LockHost>;
    return { name, machine, boot, hasLocalDisk };
  } catch {
    return undefined;
  }
}

export function hostFileOf(lock: string): string {
  return `${lock}.host`;
}

function firstLine(file: string): string {
  return readText(file).split('\n')[0] ?? '';
}

/** Builds the virtual machine's initial RAM disk and its root file system, which has little more than `/etc`. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

export const BUSYBOX = '/bin/busybox';
export const CHECKOUT = join(import.meta.dirname, '../../..');
export const MKFS = '/sbin/mkfs.ext4';

/** The image is sparse. */
const DISK_SIZE = '4G';
const MODULES = [
  'virtio_pci',
  'virtio_blk',
  '9pnet_virtio',
  '9p',
  'crc32c_generic',
  'ext4',
  'overlay',
];

/** A directory of the host that the guest mounts. */
export interface Mount {
  readonly host: string;
  readonly guest: string;
  readonly isWritable?: boolean;
}

/** Reads the names of scripts from the second serial port, and answers each with its exit code. */
const AGENT = `exec <> /dev/ttyS1 >&0
stty raw -echo
echo ready
while read -r name; do
  bash -euo pipefail "/share/$name.sh" < /dev/null > "/share/$name.out" 2> "/share/$name.err"
  echo $?
done
`;

const UNITS = 'etc/systemd/system';
const BARE_UNIT = '[Unit]\nDefaultDependencies=no\n';

/** The distribution's units are left out, because they take long to start and expect a whole system. */
const ROOT_FILES: Readonly<Record<string, string>> = {
  'etc/passwd': 'root:x:0:0::/root:/bin/bash\nnobody:x:65534:65534::/nonexistent:/bin/false\n',
  'etc/group': 'root:x:0:\nnogroup:x:65534:\n',
  'etc/shadow': '',
  'etc/subuid': '',
  'etc/subgid': '',
  'etc/login.defs': 'USERGROUPS_ENAB yes\n',
  'etc/hostname': 'guest\n',
  'etc/hosts': '127.0.0.1 localhost guest\n',
  'etc/machine-id': `${'5'.repeat(32)}\n`,
  'etc/systemd/system.conf': '[Manager]\nDefaultTimeoutStartSec=infinity\n',
  'opt/agent': AGENT,
  'opt/bin/skein': '#!/bin/sh\nexec /opt/bin/node /skein/dist/node.js "$@"\n',
  ...Object.fromEntries(
    ['basic', 'sysinit', 'shutdown', 'network-online', 'multi-user'].map((name) => [
      `${UNITS}/${name}.target`,
      BARE_UNIT,
    ]),
  ),
  [`${UNITS}/default.target`]: `${BARE_UNIT}Wants=agent.service\n`,
  [`${UNITS}/agent.service`]: `[Service]
Environment=HOME=/root PATH=/opt/bin:/usr/bin:/usr/sbin
WorkingDirectory=/root
ExecStart=/bin/bash /opt/agent
OOMPolicy=continue
`,
  // The guest has no journal.
  [`${UNITS}/service.d/log.conf`]: '[Service]\nStandardOutput=append:/var/log/services.log\n',
};

/** @param programs Files to copy into `/opt/bin`. A large program starts sooner from the disk than from a mount. */
export function buildRootDisk(directory: string, programs: readonly string[]): string {
  const root = join(directory, 'root');
  for (const name of 'dev home proc root run sys tmp var/lib var/log var/tmp'.split(' '))
    mkdirSync(join(root, name), { recursive: true });
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(root, name));
  symlinkSync('../run', join(root, 'var/run'));
  for (const [name, text] of Object.entries(ROOT_FILES)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }
  for (const name of ['/etc/alternatives', '/etc/ld.so.cache', '/etc/os-release'])
    cpSync(name, join(root, name), { recursive: true, verbatimSymlinks: true });
  cpSync(join(CHECKOUT, 'package.json'), join(root, 'skein/package.json'));
  for (const program of programs)
    cpSync(program, join(root, 'opt/bin', basename(program)), { dereference: true });
  const image = join(directory, 'root.img');
  execFileSync(MKFS, ['-q', '-O', '^has_journal', '-d', root, image, DISK_SIZE]);
  rmSync(root, { recursive: true });
  return image;
}

/** The tag of each mount is `mount` and its index. */
export function buildInitialRamDisk(
  directory: string,
  kernel: string,
  mounts: readonly Mount[],
): string {
  const root = join(directory, 'initial');
  const modules = [...new Set(MODULES.flatMap((name) => withDependencies(kernel, name)))];
  for (const file of modules) cpSync(join(kernel, 'modules', file), join(root, file));
  cpSync(BUSYBOX, join(root, 'busybox'), { dereference: true });
  const commands = [
    ...modules.map((file) => `insmod /${file}`),
    'mkdir -p /dev /new',
    'mount -t devtmpfs dev /dev',
    'mount -t ext4 -o noinit_itable /dev/vda /new',
    'chown -hR 0:0 /new',
    'chmod 1777 /new/tmp /new/var/tmp',
    ...mounts.flatMap(({ guest, isWritable = false }, index) => [
      `mkdir -p /new${guest}`,
      `mount -t 9p -o trans=virtio,msize=512000${isWritable ? '' : ',ro,cache=loose'} mount${index} /new${guest}`,
    ]),
    'mount --move /dev /new/dev',
  ];
  const init = [
    '#!/busybox sh',
    'set -e',
    ...commands.map((command) => `/busybox ${command}`),
    `export SYSTEMD_UNIT_PATH=/${UNITS} SYSTEMD_GENERATOR_PATH=/none SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/none`,
    'exec /busybox switch_root /new /lib/systemd/systemd',
  ];
  writeFileSync(join(root, 'init'), `${init.join('\n')}\n`, { mode: 0o755 });
  const image = join(directory, 'initial.cpio');
  execFileSync(BUSYBOX, ['cpio', '-o', '-H', 'newc', '-F', image], {
    cwd: root,
    input: ['init', 'busybox', ...modules, ''].join('\n'),
    stdio: 'pipe',
  });
  return image;
}

/** Returns the files of a kernel module and its dependencies, in the order in which they must be loaded. */
export function withDependencies(kernel: string, name: string): string[] {
  const file = `${name}.ko`;
  const content = readFileSync(join(kernel, 'modules', file), 'latin1');
  const names = /\bdepends=([\w,-]+)/.exec(content)?.[1]?.split(',') ?? [];
  return [...names.flatMap((each) => withDependencies(kernel, each)), file];
}

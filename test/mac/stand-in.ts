/**
 * A stand-in for a Mac, made of Linux namespaces. Node.js reports `darwin`, the tools are not GNU's,
 * /proc is hidden, the user is not root, TMPDIR is long and behind a symlink, and 127.0.0.1 is the
 * only IPv4 address. The kernel and the file system are still those of Linux.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { busyBoxPrograms, findProgram, HOST, macPrograms, type Program } from './programs.ts';

/** `busybox` stays a Linux with /proc, but has only the tools of BusyBox. */
export type System = 'mac' | 'busybox';

const repository = join(import.meta.dirname, '../..');
const NODE = '/usr/local/bin/node';
const NODE_ALIAS = '/private/node';
const USER_ID = '501';
const HOME = '/Users/ada';
/** It is as long as on a Mac, which leaves little of the 104 bytes that a socket's path may have. */
const TMPDIR = '/var/folders/zz/zyxvpxvq6csfxvn_n0000000000000/T/';
const SYSTEM_DIRECTORIES = '/etc /lib /lib64 /usr/include /usr/lib /usr/libexec /usr/share';
/** The Linux build of Node.js reads these files of /proc where that of a Mac makes system calls. */
const NEEDED_BY_NODE = ['cpuinfo', 'meminfo', 'stat', 'self/exe', 'self/maps', 'self/stat'];
const UNSHARE = ['--map-root-user', '--net'];

/** Returns the reason why this machine cannot run the stand-in, or false if it can. */
export function standInProblem(): string | false {
  const needed = ['bash', 'busybox', 'bwrap', 'ip', 'npm', 'ps', 'toybox', 'unshare'];
  const missing = needed.filter((name) => findProgram(name) === undefined);
  if (missing.length > 0) return `the Mac stand-in needs ${missing.join(', ')}`;
  const bwrap = 'bwrap --unshare-user --unshare-pid --bind / / --proc /proc true'.split(' ');
  const { status } = spawnSync('unshare', [...UNSHARE, ...bwrap]);
  return status === 0 ? false : 'the Mac stand-in needs user namespaces';
}

/**
 * Creates a stand-in in the empty directory `root`, and returns the words to put before a command.
 * The command starts in the checkout, and the processes that it leaves behind are killed.
 */
export function createStandIn(root: string, system: System = 'mac'): string[] {
  writeFiles(root, system);
  const network = [
    'ip link set lo up',
    ...(system === 'mac' ? ['ip route del local 127.0.0.0/8 table local'] : []),
  ];
  const env = {
    HOME,
    TMPDIR: system === 'mac' ? TMPDIR : '/tmp',
    USER: 'ada',
    PATH: '/usr/local/bin:/usr/bin:/bin',
  };
  return [
    ['unshare', ...UNSHARE, 'sh', '-ec', `${network.join('; ')}; exec "$@"`, 'sh'],
    ['bwrap', '--die-with-parent', '--unshare-pid', '--unshare-user', '--cap-drop', 'ALL'],
    ['--uid', USER_ID, '--gid', USER_ID, '--chdir', repository],
    ...mounts(root, system),
    ...Object.entries(env).map((variable) => ['--setenv', ...variable]),
    ['--unsetenv', 'XDG_RUNTIME_DIR', '--'],
  ].flat();
}

function writeFiles(root: string, system: System): void {
  const place = (path: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    return join(root, path);
  };
  const programs = system === 'mac' ? macPrograms() : busyBoxPrograms();
  programs.set(NODE, system === 'mac' ? macNode() : { file: process.execPath });
  programs.set(NODE_ALIAS, { script: `#!/bin/sh\nexec ${NODE} "$@"\n` });
  programs.set('/usr/local/bin/npm', { file: findProgram('npm')! });
  for (const [path, program] of programs)
    if ('file' in program) symlinkSync(HOST + program.file, place(path));
    else writeFileSync(place(path), program.script, { mode: 0o755 });
  for (const path of [HOME, '/private/tmp', `/private${TMPDIR}`])
    mkdirSync(place(path), { mode: 0o700 });
  for (const name of ['tmp', 'var']) symlinkSync(`private/${name}`, place(name));
  for (const name of NEEDED_BY_NODE) symlinkSync(`${HOST}/proc/${name}`, place(`/proc/${name}`));
  symlinkSync(`${HOST}/proc/self/fd`, place('/dev/fd'));
  for (const [descriptor, name] of ['stdin', 'stdout', 'stderr'].entries())
    symlinkSync(`fd/${descriptor}`, place(`/dev/${name}`));
  writeFileSync(place('/private/passwd'), `ada:x:${USER_ID}:${USER_ID}::${HOME}:/bin/sh\n`);
}

/** The kernel appends the script's path to its first line, so Node.js preloads the script itself. */
function macNode(): Program {
  const esbuild = join(repository, `node_modules/@esbuild/linux-${process.arch}/bin/esbuild`);
  return {
    script: `#!${HOST}${process.execPath} --require
Object.defineProperty(process, 'platform', { value: 'darwin' });
process.execPath = process.argv[0] = '${NODE}';
if (process.execArgv[0] === '--require') process.execArgv.splice(0, 2);
process.env.ESBUILD_BINARY_PATH = ${JSON.stringify(esbuild)};
`,
  };
}

function mounts(root: string, system: System): string[][] {
  const common = [
    ['--bind', root, '/'],
    ['--ro-bind', '/', HOST, '--proc', `${HOST}/proc`],
    ...SYSTEM_DIRECTORIES.split(' ').map((path) => ['--ro-bind-try', path, path]),
    ['--ro-bind', join(root, 'private/passwd'), '/etc/passwd'],
    ['--bind', repository, repository],
  ];
  if (system === 'busybox') return [...common, ['--proc', '/proc', '--dev', '/dev']];
  // npm scripts prefer the Node.js of the `node` package.
  const packaged = join(repository, 'node_modules/.bin/node');
  return [
    ...common,
    ...['/dev/null', '/dev/urandom', '/dev/zero'].map((path) => ['--dev-bind', path, path]),
    existsSync(packaged) ? ['--ro-bind', join(root, NODE_ALIAS), realpathSync(packaged)] : [],
    // Only `ps` uses this capability.
    ['--cap-add', 'CAP_SYS_CHROOT'],
  ];
}

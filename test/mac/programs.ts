/** Chooses the programs of the stand-in. Anything that is not listed here does not exist there. */
import { execFileSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { findTool } from '../../src/executor/capabilities/tools.ts';

/** Where the stand-in sees the file system of the real machine. */
export const HOST = '/.host';

/** A program of the real machine, or the text of a script. */
export type Program = { readonly file: string } | { readonly script: string };

const words = (text: string): string[] => text.trim().split(/\s+/);

/** The standard tools of macOS. It lacks `nproc`, `setsid`, `tac` and `timeout`, among others. */
const STANDARD = {
  '/bin': words(`[ cat chmod cp date dd df echo expr hostname kill ln ls mkdir mv pwd rm rmdir sleep
    stty sync test unlink`),
  '/usr/bin':
    words(`awk base64 basename cksum cmp comm cut diff dirname du env false find grep gunzip
    gzip head id mkfifo mktemp nice nohup od paste printenv printf readlink sed seq sort split stat
    tail tar tee touch tr true tty uname uniq wc which whoami xargs yes`),
};

/** Debian's names for tools that come from the same source as those of macOS. */
const DEBIAN_NAMES: Readonly<Record<string, string>> = { awk: 'original-awk', tar: 'bsdtar' };

/** Programs that come with macOS or Xcode, or that examples require. They are optional. */
const OTHERS = words('as cc curl ffmpeg ffprobe gcc git ld make openssl perl python3 shasum zsh');

/** These scripts give other implementations the output format of the BSD tools. */
const BSD_FORMATS: Readonly<Record<string, string>> = {
  wc: String.raw`awk '{ for (i = 1; i <= NF; i++) printf($i ~ /^[0-9]+$/ ? " %7s" : " %s", $i); print "" }'`,
  seq: String.raw`awk '/^[1-9][0-9]*$/ { printf("%g\n", $0); next } { print }'`,
};

export function findProgram(name: string, path = process.env['PATH'] ?? ''): string | undefined {
  const file = findTool(name, path);
  return file === undefined ? undefined : realpathSync(file);
}

/** Maps the name of each tool in BusyBox or Toybox to that program. */
function toolsOf(box: 'busybox' | 'toybox'): Map<string, string> {
  const file = findProgram(box)!;
  const list = execFileSync(file, box === 'busybox' ? ['--list'] : [], { encoding: 'utf8' });
  return new Map(words(list).map((name) => [name, file]));
}

/** Debian's BusyBox lacks a few tools, such as `split`, so Toybox supplies them. */
function boxTools(): Map<string, string> {
  return new Map([...toolsOf('toybox'), ...toolsOf('busybox')]);
}

/** Returns the programs of a Mac by their paths. Those in `TEST_MAC_TOOLS` take precedence. */
export function macPrograms(): Map<string, Program> {
  const preferred = (name: string): string | undefined =>
    findProgram(name, process.env['TEST_MAC_TOOLS'] ?? '');
  const boxes = boxTools();
  const standard = (name: string): Program => {
    const alias = DEBIAN_NAMES[name];
    const bsd = preferred(name) ?? (alias === undefined ? undefined : findProgram(alias));
    if (bsd !== undefined) return { file: bsd };
    const file = boxes.get(name);
    if (file === undefined) throw new Error(`Neither BusyBox nor Toybox has ${name}`);
    const format = BSD_FORMATS[name];
    if (format === undefined) return { file };
    return {
      script: `#!/bin/bash\nset -o pipefail\n'${HOST}${file}' ${name} "$@" | /usr/bin/${format}\n`,
    };
  };
  const bash = { file: preferred('bash') ?? findProgram('bash')! };
  // Linux's ps reads /proc, so it runs where that is still visible.
  const ps = `'${HOST}${findProgram('busybox')}' chroot ${HOST} '${findProgram('ps')}'`;
  const programs = new Map<string, Program>([
    ['/bin/bash', bash],
    ['/bin/sh', bash],
    ['/bin/ps', { script: `#!/bin/sh\nexec ${ps} "$@"\n` }],
  ]);
  for (const [directory, names] of Object.entries(STANDARD))
    for (const name of names) programs.set(`${directory}/${name}`, standard(name));
  for (const name of OTHERS) {
    const file = findProgram(name);
    if (file !== undefined) programs.set(`/usr/bin/${name}`, { file });
  }
  // A node asks xcode-select whether the developer tools in /usr/bin are installed.
  return programs.set('/usr/bin/xcode-select', { script: '#!/bin/sh\n' });
}

/** Returns the programs of a minimal Linux, which has neither GNU tools nor bash. */
export function busyBoxPrograms(): Map<string, Program> {
  const programs = new Map<string, Program>();
  for (const [name, file] of boxTools())
    for (const directory of ['/bin', '/usr/bin']) programs.set(`${directory}/${name}`, { file });
  return programs;
}

/**
 * A Linux guest under QEMU's software emulation, with systemd, every cgroup controller and no network device. It sees
 * the host's `/usr` and the built checkout (`/skein`) read-only, and shares `/share` with the host.
 */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import {
  buildInitialRamDisk,
  buildRootDisk,
  BUSYBOX,
  CHECKOUT,
  MKFS,
  withDependencies,
  type Mount,
} from './images.ts';

const QEMU = 'qemu-system-x86_64';
const KERNEL = process.env['TEST_VM_KERNEL'];

const MACHINE = [
  '-accel tcg -cpu Nehalem,+rdrand -smp 1 -m 2G -nodefaults -nic none -display none -no-reboot',
  // The guest's clock counts instructions, so a busy host slows the guest down without making its timeouts expire.
  '-icount shift=0',
].flatMap((options) => options.split(' '));

const KERNEL_OPTIONS = [
  'console=ttyS0 quiet panic=-1 no_timer_check',
  // With fixed addresses, QEMU translates a program once instead of at each start.
  'norandmaps nokaslr',
  // These features are slow under emulation.
  'mitigations=off cryptomgr.notests init_on_alloc=0',
  // Docker refuses to start containers if the kernel has AppArmor and the system lacks its tools.
  'apparmor=0',
].join(' ');

/** The reason to skip a test that needs the guest. Once a kernel is named, a missing program is a failure. */
export const skipWithoutVirtualMachine =
  KERNEL === undefined &&
  'needs Debian on x64 with QEMU, systemd and busybox-static, and TEST_VM_KERNEL from .ci/unpack-kernel';

export interface ScriptResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class VirtualMachine {
  /** The host's path of the guest's `/share`. */
  readonly share: string;
  readonly #directory: string;
  readonly #qemu: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  readonly #answers: AsyncIterator<string, undefined>;
  #errors = '';
  #scriptCount = 0;

  /**
   * Returns a guest that is ready for scripts. It is killed when this process ends.
   * @param programs Programs on the host's `PATH` that the guest needs, and that may be outside `/usr`.
   */
  static async boot(programs: readonly string[] = []): Promise<VirtualMachine> {
    if (KERNEL === undefined) throw new Error(`The virtual machine ${skipWithoutVirtualMachine}`);
    for (const program of [QEMU, BUSYBOX, MKFS, '/lib/systemd/systemd']) locate(program);
    const machine = new VirtualMachine(KERNEL, [process.execPath, ...programs.map(locate)]);
    await machine.#answer();
    return machine;
  }

  private constructor(kernel: string, programs: readonly string[]) {
    const directory = mkdtempSync(join(tmpdir(), 'skein-vm-'));
    this.#directory = directory;
    process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
    this.share = join(directory, 'share');
    mkdirSync(this.share);
    const mounts: readonly Mount[] = [
      { host: '/usr', guest: '/usr' },
      // The checkout's own directory may be closed to other users.
      ...['dist', 'node_modules', 'test'].map((name) => ({
        host: join(CHECKOUT, name),
        guest: `/skein/${name}`,
      })),
      { host: kernel, guest: '/opt/kernel' },
      { host: this.share, guest: '/share', isWritable: true },
    ];
    const options = [
      ['-kernel', join(kernel, 'vmlinux')],
      ['-append', KERNEL_OPTIONS],
      ['-initrd', buildInitialRamDisk(directory, kernel, mounts)],
      ['-drive', `file=${buildRootDisk(directory, programs)},format=raw,if=virtio,cache=unsafe`],
      ['-serial', `file:${join(directory, 'console')}`],
      ['-serial', 'stdio'],
      ...mounts.map(({ host, isWritable = false }, index) => [
        '-virtfs',
        `local,path=${host},mount_tag=mount${index},security_model=none,multidevs=remap,readonly=${isWritable ? 'off' : 'on'}`,
      ]),
    ];
    this.#qemu = spawn('setpriv', ['--pdeathsig', 'KILL', QEMU, ...MACHINE, ...options.flat()]);
    this.#closed = once(this.#qemu, 'close');
    this.#qemu.stderr.setEncoding('utf8').on('data', (text: string) => (this.#errors += text));
    // If QEMU has ended, the missing answer reports it.
    this.#qemu.stdin.on('error', () => {});
    this.#answers = createInterface(this.#qemu.stdout)[Symbol.asyncIterator]();
  }

  /** Runs a script as root with `bash -euo pipefail`, after any earlier script. */
  async attempt(script: string): Promise<ScriptResult> {
    const name = `script-${++this.#scriptCount}`;
    const path = join(this.share, name);
    writeFileSync(`${path}.sh`, script);
    this.#qemu.stdin.write(`${name}\n`);
    const code = Number(await this.#answer());
    return {
      code,
      stdout: readFileSync(`${path}.out`, 'utf8'),
      stderr: readFileSync(`${path}.err`, 'utf8'),
    };
  }

  async loadKernelModules(names: readonly string[]): Promise<void> {
    const files = new Set(names.flatMap((name) => withDependencies(KERNEL!, name)));
    await this.run(`
      for file in ${[...files].join(' ')}; do
        [ -e "/sys/module/\${file%.ko}" ] || ${BUSYBOX} insmod "/opt/kernel/modules/$file"
      done`);
  }

  async stop(): Promise<void> {
    this.#qemu.kill('SIGKILL');
    await this.#closed;
  }

  /** Returns the output of a script, and rejects if it fails. */
  async run(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(script);
    if (code !== 0) throw new Error(`${script}\nexited with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  async #answer(): Promise<string> {
    const { value } = await this.#answers.next();
    if (value !== undefined) return value;
    await this.#closed;
    const log = join(this.#directory, 'console');
    const printed = existsSync(log) ? readFileSync(log, 'utf8') : '';
    throw new Error(`The virtual machine has stopped.\n${this.#errors}${printed}`);
  }
}

function locate(program: string): string {
  const { status, stdout } = spawnSync('sh', ['-c', 'command -v "$0"', program]);
  if (status !== 0) throw new Error(`The virtual machine needs ${program}, which is not installed`);
  return stdout.toString().trim();
}

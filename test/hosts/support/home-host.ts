/** One host of a home cluster. Its user is not root, and sees no files of the other hosts. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { LanHost } from '../../../sim/hosts/lan.ts';
import { attempt, run } from '../../../sim/hosts/shell.ts';
import { Client } from '../../../src/client/client.ts';
import { until } from '../../e2e/support/until.ts';

/** The data directory of a user's first node, relative to the home directory. */
const DATA_DIR = '.local/share/skein/0';

interface HomeHostInit {
  readonly name: string;
  readonly user: string;
  readonly uid: number;
  readonly link: LanHost;
  /** The directory to create for the host's files. */
  readonly disk: string;
  /** The `dist/node.js` to install as `skein`. */
  readonly program: string;
  /** Called with the host's empty disk. What it mounts there is visible on the host. */
  readonly prepare?: ((disk: HostDisk) => void) | undefined;
}

export interface HostDisk {
  readonly root: string;
  readonly user: string;
  readonly uid: number;
}

interface Output {
  stdout: string;
  /** Standard output and standard error together. */
  text: string;
}

interface Result extends Readonly<Output> {
  readonly code: number | null;
}

interface Process {
  readonly child: ChildProcessWithoutNullStreams;
  readonly output: Readonly<Output>;
  readonly ended: Promise<Result>;
}

export class HomeHost {
  readonly name: string;
  /** The host as the methods of `Lan` expect it. */
  readonly link: LanHost;
  /** A client of the host's node. It works without the network, and costs less than a command. */
  readonly api: Client;
  readonly #init: HomeHostInit;
  /** The process that holds the host's namespaces. */
  readonly #holder: Process;
  #node: Process | undefined;

  static async create(init: HomeHostInit): Promise<HomeHost> {
    const { name, user, uid, link, disk, program } = init;
    mkdirSync(disk);
    init.prepare?.({ root: disk, user, uid });
    const script = join(import.meta.dirname, 'home-host.sh');
    const args = [name, user, String(uid), process.execPath, resolve(program, '../..')];
    const holder = launch(
      [...link.prefix, 'unshare', '--mount', '--uts', 'sh', script, ...args],
      disk,
    );
    await Promise.race([once(holder.child.stdout, 'data'), holder.ended]);
    assert.equal(holder.output.stdout, 'ready\n', holder.output.text);
    return new HomeHost(init, holder);
  }

  private constructor(init: HomeHostInit, holder: Process) {
    this.name = init.name;
    this.link = init.link;
    this.#init = init;
    this.#holder = holder;
    // The link's target is an absolute path on the host, and changes with each start.
    const socket = (): string => join(init.disk, readlinkSync(this.path(DATA_DIR, 'node.sock')));
    this.api = new Client({
      endpoints: () => [{ shown: init.name, socketPath: socket() }],
      retryForMs: 0,
    });
  }

  /** What the node has printed since its latest start. */
  get log(): string {
    return this.#node?.output.text ?? '';
  }

  get isRunning(): boolean {
    return this.#node?.child.exitCode === null && this.#node.child.signalCode === null;
  }

  /** Returns the path at which the test finds a file of the user's home directory. */
  path(...names: readonly string[]): string {
    return join(this.#init.disk, 'home', this.#init.user, ...names);
  }

  /** Writes a file of the user. Its directory must exist. */
  write(name: string, content: string | Uint8Array): void {
    writeFileSync(this.path(name), content);
    chownSync(this.path(name), this.#init.uid, this.#init.uid);
  }

  /** Runs a shell command as the user, in the home directory. */
  attempt(command: string): Promise<Result> {
    return this.#shell(command).ended;
  }

  /** Runs a shell command that must succeed, and returns its standard output. */
  async run(command: string): Promise<string> {
    const { code, stdout, text } = await this.attempt(command);
    assert.equal(code, 0, `${this.name}$ ${command}\n${text}`);
    return stdout.trim();
  }

  /** Starts the node without waiting for it. */
  launch(command = 'skein'): void {
    assert.ok(!this.isRunning, `${this.name} is already running`);
    this.#node = this.#shell(`exec ${command}`);
  }

  async start(command?: string): Promise<void> {
    this.launch(command);
    await until(`${this.name} starts`, () => this.log.includes('node-started') || !this.isRunning);
    assert.ok(this.isRunning, this.log);
  }

  /** Kills all processes of the host at once. Unlike a power cut, this loses no unsynced writes. */
  async kill(): Promise<void> {
    const pids = run('ip', ['netns', 'pids', this.link.namespace])
      .split('\n')
      .filter((pid) => pid !== '' && Number(pid) !== this.#holder.child.pid);
    attempt('kill', ['-KILL', ...pids]);
    await until(`${this.name} stops`, () => !this.isRunning);
  }

  #shell(command: string): Process {
    const { user, uid } = this.#init;
    const home = `/home/${user}`;
    const enter = ['nsenter', `--target=${this.#holder.child.pid}`, '--net', '--mount', '--uts'];
    const asUser = [`--setuid=${uid}`, `--setgid=${uid}`, '/usr/bin/env', '-i', `--chdir=${home}`];
    const variables = [
      `HOME=${home}`,
      `USER=${user}`,
      'PATH=/opt/bin:/usr/bin:/bin',
      `DOCKER_HOST=unix://${home}/no-engine.sock`,
    ];
    return launch([...enter, ...asUser, ...variables, 'sh', '-c', `exec < /dev/null; ${command}`]);
  }
}

function launch([program = '', ...args]: readonly string[], cwd = '/'): Process {
  const child = spawn(program, args, { cwd });
  const output: Output = { stdout: '', text: '' };
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output.stdout += text;
    output.text += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => (output.text += text));
  const ended = once(child, 'close').then(() => ({ ...output, code: child.exitCode }));
  return { child, output, ended };
}

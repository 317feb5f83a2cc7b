/** A host of a test LAN with its own container engine, driven through one shell. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { LanHost } from '../../../sim/hosts/lan.ts';
import { script } from '../../e2e/support/test-node.ts';
import { ENGINE_BOX, type BoxEngine } from './engine-box.ts';

const END = 'end of command: ';

export class EngineHost {
  readonly engine: BoxEngine;
  readonly address: string;
  readonly #shell: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string, undefined>;
  readonly #exited: Promise<unknown>;

  constructor(engine: EngineHost['engine'], host: LanHost, env: Record<string, string>) {
    this.engine = engine;
    this.address = host.address;
    this.#shell = spawn('setpriv', ['--pdeathsig', 'TERM', 'bash', ENGINE_BOX, engine, 'bash'], {
      env: {
        ...env,
        PATH: process.env['PATH'],
        TEST_DOCKER_BIN: process.env['TEST_DOCKER_BIN'],
        BOX_NETNS: host.namespace,
        NODE: process.execPath,
        PROGRAM: script,
      },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#exited = once(this.#shell, 'exit');
    this.#lines = createInterface({ input: this.#shell.stdout })[Symbol.asyncIterator]();
    this.#shell.stdin.write(`export HOME=$BOX_DIR/home; mkdir -p "$HOME"; cd "$HOME"
      skein() { "$NODE" "$PROGRAM" "$@"; }\n`);
  }

  /** Runs shell commands, among which `skein` is the built program, and returns their output. */
  async run(commands: string): Promise<string> {
    this.#shell.stdin.write(
      `(set -e\n${commands}\n) < /dev/null 2>&1; printf '\\n${END}%s\\n' $?\n`,
    );
    const lines: string[] = [];
    for (;;) {
      const { value } = await this.#lines.next();
      if (value === `${END}0`) return lines.join('\n').trim();
      assert.ok(value?.startsWith(END) === false, `${commands}\nfailed:\n${lines.join('\n')}`);
      lines.push(value);
    }
  }

  /** Ends every process on the host. */
  async end(): Promise<void> {
    this.#shell.kill();
    await this.#exited;
  }
}

/** A long-running call of the engine's client, whose standard input leads into a container. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Readable } from 'node:stream';
import { engineEnvironment, type Engine } from '../../capabilities/container-engine.ts';
import { TIMER_MS_MAX } from '../../shared/limits.ts';
import { Tail } from '../../shared/tail.ts';

export class Client {
  /** Resolves when the client has exited and its output has been read, or when it was killed. */
  readonly closed: Promise<void>;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #errors = new Tail();
  #spawnError: Error | undefined;

  /** Throws the errors of `spawn`. */
  constructor(engine: Engine, args: readonly string[], onData: (bytes: Buffer) => void) {
    // The client has its own session and no mark, so that nothing kills the monitor that podman
    // forks. It needs neither: it exits when its standard input closes.
    const child = spawn(engine.path, args, { cwd: '/', env: engineEnvironment(), detached: true });
    this.#child = child;
    this.closed = new Promise((resolve) => {
      child.once('close', () => resolve());
      child.on('error', (error) => {
        this.#spawnError = error;
        resolve();
      });
    });
    // Without free descriptors there are no streams, and the error follows.
    child.stdin?.on('error', () => {});
    child.stdout?.on('data', onData);
    child.stderr?.on('data', (bytes: Buffer) => this.#errors.append(bytes));
  }

  get output(): Readable {
    return this.#child.stdout;
  }

  get spawnError(): Error | undefined {
    return this.#spawnError;
  }

  /** What the client has printed as errors, on one line. */
  get errors(): string {
    const lines = this.#errors.text().split('\n');
    return lines
      .filter((line) => !line.includes(" --help'") && !line.startsWith('Usage:'))
      .join(' ')
      .trim();
  }

  /** The warnings that the client has printed. */
  get warnings(): string[] {
    return this.#errors.text().match(/^WARNING: .*/gm) ?? [];
  }

  write(text: string): void {
    if (this.#child.stdin?.writable) this.#child.stdin.write(text);
  }

  /** Closes the standard input. Resolves to whether the client then exits in time; if not, kills it. */
  async end(waitMs: number): Promise<boolean> {
    this.#child.stdin?.end();
    const late = Promise.withResolvers<boolean>();
    const timer = setTimeout(late.resolve, Math.min(waitMs, TIMER_MS_MAX), false);
    const hasExited = await Promise.race([this.closed.then(() => true), late.promise]);
    clearTimeout(timer);
    if (hasExited) return true;
    this.#child.kill('SIGKILL');
    this.#child.stdout.destroy();
    this.#child.stderr.destroy();
    return false;
  }
}

/** Starts and stops a service, or its readiness check, whose processes the node cannot list. */
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import type { CommandProcess } from '../command-process.ts';
import { startShell, type ShellInit } from '../enclosure.ts';
import type { CommandEnd } from '../launcher.ts';
import { makeSharedDirectory } from '../../../workdir/isolation/hand-over.ts';

const POLL_MS = 25;

/** It has the methods of `ServiceProcess`. Daemons end when the enclosure is closed. */
export class EnclosedProcess {
  readonly group = undefined;
  readonly memoryPeak = 0;
  readonly #init: Omit<ShellInit, 'onStartFailed' | 'onExit' | 'onOutputEnd'>;
  readonly #exited = Promise.withResolvers<CommandEnd>();
  #shell: CommandProcess | undefined;
  #killing: Promise<void> | undefined;

  constructor(init: Omit<ShellInit, 'onStartFailed' | 'onExit' | 'onOutputEnd'>) {
    this.#init = init;
  }

  get exited(): Promise<CommandEnd> {
    return this.#exited.promise;
  }

  async start(): Promise<void> {
    if (this.#killing !== undefined) return;
    makeSharedDirectory(this.#init.folder.path);
    const failed = Promise.withResolvers<Error>();
    this.#shell = startShell({
      ...this.#init,
      onStartFailed: failed.resolve,
      onExit: () => this.#exited.resolve(this.#shell!.exit),
      onOutputEnd: () => {},
    });
    if (this.#shell === undefined) throw await failed.promise;
  }

  /** The exit is reported in the same stream as the output, so there is nothing to wait for. */
  async drain(): Promise<void> {}

  async stop(graceMs: number): Promise<void> {
    const shell = this.#shell;
    const deadline = performance.now() + graceMs;
    shell?.terminate();
    const lives = (): boolean => shell !== undefined && (shell.running || shell.groupLives);
    while (lives() && this.#killing === undefined && performance.now() < deadline)
      await pause(POLL_MS);
    await this.kill();
  }

  kill(): Promise<void> {
    return (this.#killing ??= this.#kill());
  }

  async #kill(): Promise<void> {
    await this.#shell?.killTree();
    this.#shell?.close();
  }
}

/**
 * Starts and stops the processes of a service or of its readiness check. The rest of this directory
 * does not know how a service is run.
 */
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { backoffMs } from '../../../../core/lib/backoff.ts';
import { killQuietly } from '../../../process/process-killer.ts';
import { ProcessTable, type TreeQuery } from '../../../process/process-table.ts';
import { findPerl } from '../../../process/start-program.ts';
import { LINGER_MS } from '../../../shared/limits.ts';
import { treeOf } from '../../job.ts';
import { startCommand, type CommandInit, type ShellProcess } from '../command-process.ts';
import { launcherProgram } from '../launcher-program.ts';
import { Launcher, type CommandEnd } from '../launcher.ts';
import { makeSharedDirectory } from '../../../workdir/isolation/hand-over.ts';

/** After SIGTERM, the processes are polled at this interval, which doubles up to the maximum. */
const POLL_MS = 10;
const POLL_MAX_MS = 250;

export interface ServiceProcessInit extends Pick<
  CommandInit,
  'command' | 'isInline' | 'folder' | 'env' | 'mark' | 'log' | 'tools'
> {
  /** Whether to find daemons that the command leaves, even if they clear their environment. */
  readonly adoptsDaemons: boolean;
}

export class ServiceProcess {
  readonly #init: ServiceProcessInit;
  readonly #exited = Promise.withResolvers<CommandEnd>();
  readonly #outputEnded = Promise.withResolvers<void>();
  #launcher: Launcher | undefined;
  #process: ShellProcess | undefined;
  #tree: TreeQuery;
  #killing: Promise<void> | undefined;

  /** @param init `folder.path` is created for the files of the shell, and must be its own. */
  constructor(init: ServiceProcessInit) {
    this.#init = init;
    this.#tree = treeOf(undefined, init.mark);
  }

  /** Resolves when the shell has exited. Daemons that it started may still be running. */
  get exited(): Promise<CommandEnd> {
    return this.#exited.promise;
  }

  get group(): number | undefined {
    return this.#process?.pid;
  }

  /** The peak memory use in bytes, or 0 if unknown. */
  get memoryPeak(): number {
    return this.#process?.memory.peak ?? 0;
  }

  /** Starts the shell, unless `kill` is called first. Throws if it cannot be started. */
  async start(): Promise<void> {
    const { adoptsDaemons, ...init } = this.#init;
    const launcher = adoptsDaemons ? await this.#startLauncher() : undefined;
    if (this.#killing !== undefined) return;
    makeSharedDirectory(init.folder.path);
    const failed = Promise.withResolvers<Error>();
    const launchers: CommandInit['tools']['launchers'] = {
      launch(request, onEnd) {
        const pid = launcher?.launch(request, onEnd);
        if (pid === undefined) launcher?.dismiss();
        return pid;
      },
    };
    this.#process = startCommand({
      ...init,
      tools: { ...init.tools, launchers },
      onStartFailed: failed.resolve,
      onExit: () => this.#exited.resolve(this.#process!.exit),
      onOutputEnd: () => this.#outputEnded.resolve(),
    });
    if (this.#process === undefined) throw await failed.promise;
    this.#tree = treeOf(this.#process.pid, init.mark);
  }

  /**
   * Starts a launcher for this process alone. It carries the same mark and adopts every orphan, so
   * a daemon stays in the tree even if it overwrites its environment, as Redis does.
   */
  async #startLauncher(): Promise<Launcher | undefined> {
    const { mark, tools } = this.#init;
    const program = launcherProgram();
    const perl = findPerl(tools.init.env['PATH'] ?? '');
    if (program === undefined || perl === undefined) return undefined;
    const ready = Promise.withResolvers<Launcher | undefined>();
    try {
      this.#launcher = new Launcher({
        perl,
        program,
        mark,
        // A launcher is ready a second time once all processes of the service have exited.
        onReady: (launcher) =>
          this.#process === undefined ? ready.resolve(launcher) : launcher.dismiss(),
        onGone: () => ready.resolve(undefined),
      });
    } catch {
      return undefined;
    }
    return await ready.promise;
  }

  /** Waits briefly for the output that is still in the pipe. A daemon may keep the pipe open. */
  async drain(): Promise<void> {
    if (this.#process === undefined) return;
    const timer = Promise.withResolvers<void>();
    const timeout = setTimeout(timer.resolve, LINGER_MS);
    await Promise.race([this.#outputEnded.promise, timer.promise]);
    clearTimeout(timeout);
  }

  /** Sends SIGTERM to all processes, and SIGKILL to those that are left after the grace period. */
  async stop(graceMs: number): Promise<void> {
    const { group } = this;
    // Windows has no SIGTERM, so a grace period would only delay the kill.
    if (group === undefined || process.platform === 'win32') return await this.kill();
    const deadline = performance.now() + graceMs;
    const daemons = this.#living()?.filter((row) => row.group !== group) ?? [];
    if (this.#killing === undefined)
      for (const target of [-group, ...daemons.map(({ pid }) => pid)])
        killQuietly(target, 'SIGTERM');
    for (let polls = 0; ; polls++) {
      const leftMs = deadline - performance.now();
      if (this.#killing !== undefined || leftMs <= 0) break;
      await pause(Math.min(backoffMs(POLL_MS, POLL_MAX_MS, polls), leftMs));
      if (this.#living()?.length === 0) break;
    }
    await this.kill();
  }

  /** Sends SIGKILL to all processes. Resolves when they are gone and their output has been read. */
  kill(): Promise<void> {
    return (this.#killing ??= this.#kill());
  }

  async #kill(): Promise<void> {
    await this.#init.tools.killer.kill(this.#tree);
    this.#launcher?.dismiss();
    const shell = this.#process;
    // A launcher that was killed with its command cannot report the exit.
    if (shell?.running === true) shell.ended({ code: null, signal: null, isAlone: false });
    await this.drain();
    shell?.close();
  }

  /** Returns the processes other than the launcher, or undefined if they cannot be listed now. */
  #living(): readonly { readonly pid: number; readonly group: number }[] | undefined {
    try {
      return new ProcessTable()
        .findTree(this.#tree)
        .filter(({ pid }) => pid !== this.#launcher?.pid);
    } catch {
      return undefined;
    }
  }
}

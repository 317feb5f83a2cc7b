/**
 * Lets the child processes of a function say that they wait for a nested run. They cannot use the
 * function's channel, so the Python client writes its progress message to a file.
 */
import { rm } from 'node:fs/promises';
import { tryOr } from '../../../errors.ts';
import { ProgressFile } from '../../workdir/progress-file.ts';
import { writeModuleFile } from '../../workdir/isolation/hand-over.ts';
import { isIsolated } from '../../workdir/isolation/module-user.ts';

export const WAIT_FILE_VARIABLE = 'SKEIN_WAIT_FILE';

const POLL_MS = 2000;

export class ChildWaits {
  readonly path: string;
  readonly #file: ProgressFile;
  #timer: NodeJS.Timeout | undefined;
  /** A client writes only after it has waited for two seconds, so short calls leave no file. */
  #mayExist = false;

  constructor(path: string) {
    this.path = path;
    this.#file = new ProgressFile(path);
  }

  /** Creates the file for a module user, who cannot create it. Throws file-system errors. */
  open(): void {
    if (isIsolated()) writeModuleFile(this.path, '');
  }

  /** Reports each new message until `stop` is called. */
  watch(report: (message: string) => void): void {
    const poll = async (): Promise<void> => {
      this.#mayExist = true;
      const progress = await this.#file.read();
      if (progress !== undefined) report(progress.message);
    };
    this.#timer = setInterval(() => void poll(), POLL_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    // A child that was killed has not withdrawn its message.
    if (this.#mayExist && isIsolated()) tryOr(() => this.open(), undefined);
    else if (this.#mayExist) this.#remove();
    this.#mayExist = false;
  }

  /** Call this once the process has exited. */
  close(): void {
    this.stop();
    if (isIsolated()) this.#remove();
  }

  #remove(): void {
    rm(this.path, { force: true }).catch(() => {});
  }
}

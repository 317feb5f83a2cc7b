/**
 * One process's view of its disk. Disk operations continue while the process is paused. Their
 * callbacks fire when it resumes, and never after it has died.
 */
import { storeInSteps, type Disk, type DiskDone, type DiskSpace } from '../../src/ports/disk.ts';
import { DROPPED_FILE, LEAVING_FILE, PREVIOUS_FILE } from '../../src/runtime/storage/names.ts';
import type { SimDisk } from './disk.ts';
import type { Process } from '../kernel/kernel.ts';

/**
 * An operation that a process starts on its log: deleting it, keeping it as the previous log, or
 * deleting the previous log.
 */
export type LogStep = 'dropping' | 'settingAside' | 'releasing';

export class ProcessDisk implements Disk {
  readonly #disk: SimDisk;
  readonly #process: Process;
  readonly #onStep: (step: LogStep) => void;

  constructor(disk: SimDisk, process: Process, onStep: (step: LogStep) => void = () => undefined) {
    this.#disk = disk;
    this.#process = process;
    this.#onStep = onStep;
  }

  list(): string[] {
    return this.#disk.list();
  }

  read(name: string): Uint8Array {
    return this.#disk.read(name);
  }

  writeAt(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    if (name === DROPPED_FILE) this.#onStep('dropping');
    this.#disk.writeAt(name, offset, bytes, this.#inProcess(done));
  }

  truncate(name: string, length: number, done: DiskDone): void {
    this.#disk.truncate(name, length, this.#inProcess(done));
  }

  sync(name: string, done: DiskDone): void {
    this.#disk.sync(name, this.#inProcess(done));
  }

  store(name: string, offset: number, bytes: Uint8Array, done: DiskDone): void {
    storeInSteps(this, name, offset, bytes, done);
  }

  rename(from: string, to: string, done: DiskDone): void {
    if (to === DROPPED_FILE) this.#onStep('dropping');
    if (to === LEAVING_FILE) this.#onStep('settingAside');
    this.#disk.rename(from, to, this.#inProcess(done));
  }

  remove(name: string, done: DiskDone): void {
    if (name === PREVIOUS_FILE) this.#onStep('releasing');
    this.#disk.remove(name, this.#inProcess(done));
  }

  syncFolder(done: DiskDone): void {
    this.#disk.syncFolder(this.#inProcess(done));
  }

  space(done: (error?: Error, room?: DiskSpace) => void): void {
    this.#disk.space((error, room) => this.#process.run(() => done(error, room)));
  }

  #inProcess(done: DiskDone): DiskDone {
    return (error) => this.#process.run(() => done(error));
  }
}

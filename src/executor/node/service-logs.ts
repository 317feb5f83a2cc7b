/** The node's record of the logs of one execution's services. */
import type { LogRef, Outcome, ServiceLogRef } from '../../core/cell/spec/types.ts';
import type { Observer } from '../../ports/observer.ts';
import type { LiveLog } from '../process/output-log.ts';
import type { ServiceHead } from '../shared/messages.ts';
import { recordLog, type BlobFileStore } from './files.ts';

type EndedLog = NonNullable<ServiceHead['ended']>;

export class ServiceLogs {
  readonly #live = new Map<string, LiveLog>();
  readonly #ended = new Map<string, readonly [log: EndedLog, index: string]>();

  receive({ name, live, ended, index = '' }: ServiceHead): void {
    if (live !== undefined) this.#live.set(name, live);
    if (ended !== undefined) this.#ended.set(name, [ended, index]);
  }

  /** Returns the location of a running service's log, or undefined until the log has a file. */
  live(name: string): LiveLog | undefined {
    return this.#live.get(name);
  }

  /**
   * Stores the finished logs as blobs. Never rejects, because a missing log does not fail a module.
   * @param recorded The outcome, once the module's own log is stored.
   * @returns The outcome, whose `log` refers to the logs of the services.
   */
  async record(
    recorded: Promise<Outcome>,
    shelf: BlobFileStore,
    observer: Observer,
  ): Promise<Outcome> {
    try {
      const services = await Promise.all(
        Array.from(this.#ended, async ([name, [log, index]]): Promise<ServiceLogRef> => ({
          name,
          log: await store(log, index, shelf),
        })),
      );
      const outcome = await recorded;
      const own = await storedLog(outcome, shelf);
      return { ...outcome, log: { ...own, services } };
    } catch (error) {
      observer.notify({
        level: 'warn',
        event: 'log-not-kept',
        message: `could not store the logs of a module's services: ${(error as Error).message}`,
      });
      return await recorded;
    }
  }
}

/** Returns the blob of a module's own log, and stores one if the tail holds all its output. */
export async function storedLog({ log, tail }: Outcome, shelf: BlobFileStore): Promise<LogRef> {
  return log ?? (await store({ text: tail }, '', shelf));
}

/** Stores a log in blobs however short it is, so that it takes no space in the cell's state. */
async function store(log: EndedLog, index: string, shelf: BlobFileStore): Promise<LogRef> {
  const blobOf = async (text: string): Promise<Pick<LogRef, 'cid' | 'size'>> => {
    const { cid, size } = await shelf.takeBytes(Buffer.from(text));
    return { cid, size };
  };
  const output =
    'path' in log ? await recordLog(log, shelf) : { ...(await blobOf(log.text)), cut: 0, cutAt: 0 };
  return index === '' ? output : { ...output, index: await blobOf(index) };
}

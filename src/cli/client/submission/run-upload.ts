/**
 * Uploads the files of one run. The files of a large `foreach` are uploaded while the run is in
 * progress, if the command follows the run and the cluster can wait for them.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { formatCount } from '../../../core/text/count.ts';
import { errorMessage, isSkeinError } from '../../../errors.ts';
import { DeferredUploads } from '../../../io/blobs/upload/deferred-uploads.ts';
import { ListSender, type ListReport } from '../../../io/blobs/upload/list-sender.ts';
import type { BlobClient } from '../../../io/blobs/upload/blob-client.ts';
import { Uploads } from '../../../io/blobs/uploads.ts';
import { cacheRoot } from '../../../io/paths.ts';
import { line, type CliIo } from '../../io.ts';
import { UploadMeter } from '../../output/upload-meter.ts';
import { isTransient, type Client } from '../../../client/client.ts';
import { remoteBlobStore } from '../../../client/submission/remote-blobs.ts';
import { notingSent, withSentFiles } from './sent-files.ts';

/** How long an upload continues after its run has failed, because a rerun needs all files. */
const LINGER_MS = 5000;
/** How long the command waits for the cluster to take note that the upload has stopped. */
const LAST_REPORT_MS = 2000;

export class RunUpload {
  readonly meter: UploadMeter;
  /** Where the compiler puts the run's files. */
  readonly place: Uploads;
  readonly #io: CliIo;
  readonly #client: Client;
  readonly #node: BlobClient;
  #sender: ListSender | undefined;
  /** Settles when the sender has finished, with the error that stopped it, if any. */
  #sending: Promise<unknown> = Promise.resolve();
  #isStopped = false;

  /** @param mayOverlap Whether the command stays until the run ends, and has made up its key. */
  constructor(io: CliIo, client: Client, mayOverlap: boolean) {
    this.#io = io;
    this.#client = client;
    this.meter = new UploadMeter(io);
    this.#node = notingSent(client, remoteBlobStore(client, this.meter));
    const cache = path.join(cacheRoot(io.env), 'files');
    this.place = mayOverlap
      ? new DeferredUploads(this.#node, cache, (bytes, total) => this.meter.hashed(bytes, total))
      : new Uploads(this.#node, cache);
  }

  /** Uploads what must be there before the run is submitted, and continues in the background. */
  begin(spec: RunSpec, requestKey: string): Promise<void> {
    return this.#begin(spec, requestKey).finally(() => this.meter.close());
  }

  /** Calls `post`, which submits the run with the key given to `begin`. */
  async submit<T>(post: () => Promise<T>): Promise<T> {
    try {
      const accepted = await withSentFiles(this.#client, () => this.#postWithLostFiles(post));
      // The run exists only on that side of the partition, so its remaining files must go there.
      if (this.filesLeft > 0 && this.#client.usesMinority) this.#client.keepNode();
      return accepted;
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  #postWithLostFiles<T>(post: () => Promise<T>): Promise<T> {
    return post().catch(async (error: unknown) => {
      const { place } = this;
      const canSend = place instanceof DeferredUploads && place.hasFiles;
      if (!canSend || !isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
      // Only the node that took the first report accepts the run without its files.
      const failure = await this.#sending;
      if (failure !== undefined) throw failure;
      await place.resendLost().catch((problem: unknown) => {
        // A file has changed. The original refusal lets `skein run` compile the run again.
        throw isSkeinError(problem, 'OPTION_INVALID') ? error : problem;
      });
      return post();
    });
  }

  async #begin(spec: RunSpec, requestKey: string): Promise<void> {
    const { place } = this;
    if (!(place instanceof DeferredUploads)) return;
    const lists = place.itemLists(spec);
    await place.sendAllBut(lists, spec);
    if (lists.length === 0) return;
    const sender = new ListSender({
      node: this.#node,
      lists,
      report: (report) => this.#report(requestKey, report),
      isTransient,
      onFailure: ({ message }) => this.#say(`${message}; the modules that need it will fail`),
    });
    if (!(await sender.announce())) return place.sendAllBut([], spec);
    this.#sender = sender;
    this.#sending = sender.send().catch((error: unknown) => {
      if (!this.#isStopped) this.#say(`the upload has failed: ${errorMessage(error)}`);
      this.#isStopped = true;
      return error;
    });
  }

  async #report(
    requestKey: string,
    { lists, ...rest }: ListReport,
  ): Promise<readonly number[] | undefined> {
    const body = {
      requestKey,
      ...rest,
      lists: lists.map((list) => ({ ...list, failed: [...list.failed] })),
    };
    try {
      const input = { body, isRepeatable: true };
      return (await this.#client.call('POST /api/v1/uploads:report', input)).arrived ?? undefined;
    } catch (error) {
      // An older node does not have this route.
      if (isSkeinError(error, 'REQUEST_INVALID')) return undefined;
      throw error;
    }
  }

  /** Whether the cluster knows of an unfinished upload, which would fail any run with its key. */
  get hasFailed(): boolean {
    return this.#isStopped;
  }

  /** The number of files that are still being uploaded. */
  get filesLeft(): number {
    return this.#isStopped ? 0 : (this.#sender?.left ?? 0);
  }

  /**
   * Ends the upload when the command has stopped following its run. If the run is still in progress,
   * this waits for the remaining files, or for Ctrl-C.
   */
  async finish(runId: string): Promise<void> {
    if (this.filesLeft === 0) return;
    const phase = await this.#client.call('GET /api/v1/runs/{run}', { run: runId }).then(
      (run) => (run.finishedAt === null ? 'live' : run.phase),
      () => 'live',
    );
    if (phase === 'live' && this.filesLeft > 0)
      this.#say(
        `uploading the remaining ${formatCount(this.filesLeft, 'file')}; Ctrl-C stops that, and fails the modules that need them`,
      );
    const interrupt = Promise.withResolvers<void>();
    const off = this.#io.onSignal('SIGINT', () => interrupt.resolve());
    const linger = phase === 'live' ? [] : [sleep(LINGER_MS, undefined, { ref: false })];
    if (phase !== 'cancelled') await Promise.race([this.#sending, interrupt.promise, ...linger]);
    off();
    await this.stop();
  }

  /** Stops the upload, so that the cluster fails the modules whose files are missing. */
  async stop(): Promise<void> {
    if (this.filesLeft === 0) return;
    this.#isStopped = true;
    this.#sender!.stop(new Error('the command that submitted the run has ended'));
    await Promise.race([this.#sending, sleep(LAST_REPORT_MS, undefined, { ref: false })]);
  }

  #say(text: string): void {
    line(this.#io.stderr, `skein: ${text}`);
  }
}

/**
 * Uploads the files of one run. The files of a large `foreach` are uploaded while the run is in
 * progress, if the command follows the run and the cluster can wait for them.
 */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { formatCount } from '../../../core/text/count.ts';
import { errorMessage, isSkeinError, SkeinError } from '../../../errors.ts';
import { DeferredUploads } from '../../../io/blobs/upload/deferred-uploads.ts';
import {
  ListSender,
  type ListReport,
  type ListSenderInit,
} from '../../../io/blobs/upload/list-sender.ts';
import type { BlobClient } from '../../../io/blobs/upload/blob-client.ts';
import {
  WindowSender,
  type StreamedFiles,
  type WindowSenderInit,
} from '../../../io/blobs/upload/window-sender.ts';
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

/** What the command that receives a run's results gives to the sender of its inputs. */
export type Streaming = StreamedFiles &
  Pick<WindowSenderInit, 'limits' | 'onBlocked' | 'delivered'>;

const HANDED_OVER = new Error('the run streams');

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
  #windowSender: WindowSender | undefined;
  /** Lets the present node accept a streaming run without the files of its items. */
  #prepareNode: (() => Promise<void>) | undefined;
  #isSubmitted = false;
  /** If this is set, it is called instead of failing when the node has no space for the remaining files. */
  onFull: (() => void) | undefined;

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

  /**
   * Uploads the files of the items only as far as a window allows. This takes the place of `begin`,
   * or takes over from it.
   */
  async stream(spec: RunSpec, requestKey: string, streaming: Streaming): Promise<WindowSender> {
    const place = this.place as DeferredUploads;
    this.#sender?.stop(HANDED_OVER);
    const sender = new WindowSender({
      ...streaming,
      ...this.#senderInit(requestKey),
      // Only the report 0 stands for a submission.
      sequence: this.#sender?.sequence ?? (this.#isSubmitted ? 1 : 0),
    });
    const blobs = streaming.items.flatMap((item) => item.blobs);
    const lists = streaming.lists.map((cid, at) => ({ cid, blobs: at === 0 ? blobs : [] }));
    this.#prepareNode = async () => {
      await place.sendAllBut(lists, spec).finally(() => this.meter.close());
      if (!(await sender.announce()))
        throw new SkeinError(
          'VERSION_MISMATCH',
          'the files do not fit on the node, and the cluster cannot take them during the run',
        );
    };
    if (!this.#isSubmitted) await this.#prepareNode();
    this.#windowSender = sender;
    this.#sendInBackground(sender);
    return sender;
  }

  /** Calls `post`, which submits the run with the key given to `begin`. */
  async submit<T>(post: () => Promise<T>): Promise<T> {
    try {
      const accepted = await withSentFiles(this.#client, () => this.#postWithLostFiles(post));
      // The run exists only on that side of the partition, so its remaining files must go there.
      const isUploading = this.filesLeft > 0 || this.#windowSender !== undefined;
      if (isUploading && this.#client.usesMinority) this.#client.keepNode();
      this.#isSubmitted = true;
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
      const failure = await (this.#prepareNode?.() ?? this.#sending);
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
    const isHandedOver = (error: unknown): boolean => this.#isHandedOver(error);
    const sender = new ListSender({ ...this.#senderInit(requestKey), lists, isHandedOver });
    if (!(await sender.announce())) return place.sendAllBut([], spec);
    this.#sender = sender;
    this.#sendInBackground(sender);
  }

  #senderInit(requestKey: string): Omit<ListSenderInit, 'lists'> {
    return {
      node: this.#node,
      report: (report) => this.#report(requestKey, report),
      isTransient,
      onFailure: ({ message }) => this.#say(`${message}; the modules that need it will fail`),
    };
  }

  #sendInBackground(sender: ListSender | WindowSender): void {
    this.#sending = sender.send().catch((error: unknown) => {
      if (this.#isHandedOver(error)) return this.onFull?.();
      if (!this.#isStopped) this.#say(`the upload has failed: ${errorMessage(error)}`);
      this.#isStopped = true;
      return error;
    });
  }

  #isHandedOver(error: unknown): boolean {
    return (
      error === HANDED_OVER || (this.onFull !== undefined && isSkeinError(error, 'BLOB_DISK_FULL'))
    );
  }

  async #report(
    requestKey: string,
    { lists, windows, ...rest }: ListReport,
  ): Promise<readonly number[] | undefined> {
    const body = {
      requestKey,
      ...rest,
      lists: lists.map((list) => ({ ...list, failed: [...list.failed] })),
      ...(windows && { windows: windows.map((one) => ({ ...one, failed: [...one.failed] })) }),
    };
    const input = { body, isRepeatable: true };
    return (await this.#client.call('POST /api/v1/uploads:report', input)).arrived ?? undefined;
  }

  /** Whether the cluster knows of an unfinished upload, which would fail any run with its key. */
  get hasFailed(): boolean {
    return this.#isStopped;
  }

  /** The number of files that are still being uploaded. */
  get filesLeft(): number {
    return this.#isStopped || this.#windowSender ? 0 : (this.#sender?.left ?? 0);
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
    if (this.#isStopped || (this.filesLeft === 0 && this.#windowSender === undefined)) return;
    this.#isStopped = true;
    (this.#windowSender ?? this.#sender!).stop(
      new Error('the command that submitted the run has ended'),
    );
    await Promise.race([this.#sending, sleep(LAST_REPORT_MS, undefined, { ref: false })]);
  }

  #say(text: string): void {
    line(this.#io.stderr, `skein: ${text}`);
  }
}

/**
 * Asks nodes what takes their disk space, and answers such requests. A request may start a sweep,
 * but it names no blobs, so a late or repeated one deletes nothing that is needed.
 */
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import type { KeptDirectory } from '../../ports/executor.ts';
import type { DiskMessage, DiskReport, Holding } from '../../protocol/blobs/blob-codec.ts';
import { TEXT_LENGTH_MAX } from '../../protocol/limits.ts';
import type { Housekeeper } from '../blobs/housekeeper.ts';
import type { SweepReport } from '../blobs/sweeper.ts';
import type { NodeContext } from '../context.ts';
import { attempt, run, wait, type Flow } from '../flow.ts';
import { PendingRequests } from '../rpc/pending-requests.ts';
import { holdingOf, summarise } from './holdings.ts';
import { DISK_PEER_SILENCE_MS, DISK_REPORTS_KEPT, DISK_REQUEST_REPEAT_MS } from './limits.ts';

type Request = Extract<DiskMessage, { readonly type: 'askDisk' }>;
type Reply = Exclude<DiskMessage, Request>;

export type DiskAnswer = DiskReport | 'offline';

export class DiskReports {
  readonly #context: NodeContext;
  readonly #housekeeper: Housekeeper;
  readonly #requests: PendingRequests<Reply>;
  /** The reply to each recent request, by sender and ID. */
  readonly #replies = new Map<string, Reply>();

  constructor(context: NodeContext, housekeeper: Housekeeper) {
    this.#context = context;
    this.#housekeeper = housekeeper;
    this.#requests = new PendingRequests(context, {
      resendMs: DISK_REQUEST_REPEAT_MS,
      silenceMs: DISK_PEER_SILENCE_MS,
    });
  }

  /** @param sweep Whether the node first removes its expired blobs. */
  *ask(node: NodeId, sweep: boolean): Flow<DiskAnswer> {
    const context = this.#context;
    yield* wait((done) => context.mesh.connect([node], done));
    if (!context.isConnected(node)) return 'offline';
    const reply = yield* wait<Reply | undefined>((done) =>
      this.#requests.start({
        to: [node],
        send: (id) => void context.sendBlob(node, { type: 'askDisk', id, sweep }),
        onReply: ({ type }) => (type === 'diskPending' ? 'alive' : 'final'),
        done,
      }),
    );
    return reply?.type === 'diskReport' ? reply : 'offline';
  }

  receive(from: NodeId, message: DiskMessage): void {
    if (message.type === 'askDisk') this.#answer(from, message);
    else this.#requests.receive(from, message);
  }

  peerDown(peer: NodeId): void {
    this.#requests.peerDown(peer);
  }

  #answer(from: NodeId, request: Request): void {
    const key = `${from} ${request.id}`;
    const known = this.#replies.get(key);
    if (known !== undefined) return void this.#context.sendBlob(from, known);
    this.#replies.set(key, { type: 'diskPending', id: request.id });
    run(this.#report(request), {
      done: (report) => {
        this.#replies.set(key, report);
        trimOldest(this.#replies, DISK_REPORTS_KEPT);
        this.#context.sendBlob(from, report);
      },
    });
  }

  *#report({ id, sweep }: Request): Flow<DiskReport> {
    const freedBytes = sweep ? yield* this.#sweep() : 0;
    if (freedBytes instanceof Error) return failure(id, freedBytes, 0);
    const usages = yield* this.#housekeeper.sweeper.usagesWithOwners();
    if (usages instanceof Error) return failure(id, usages, freedBytes);
    const kept = yield* this.#keptDirectories();
    const keptPath = kept[0]?.parent ?? '';
    const now = this.#context.ports.clock.wall();
    const { times } = this.#housekeeper.sweeper;
    const blobs = usages.map((usage) => holdingOf(usage, times, now));
    const holdings = summarise([...blobs, ...kept.map(directoryHolding), ...this.#environments()]);
    return { type: 'diskReport', id, error: '', freedBytes, holdings, keptPath };
  }

  /** Returns the number of bytes that were freed. */
  *#sweep(): Flow<number | Error> {
    const uploads = this.#context.ports.blobs.removeInterruptedUploads?.(false);
    const report = yield* attempt<SweepReport>((done) =>
      this.#housekeeper.sweeper.sweep({ dryRun: false, bytes: 0 }, done),
    );
    return report instanceof Error ? report : report.bytes + (uploads?.bytes ?? 0);
  }

  *#keptDirectories(): Flow<readonly KeptDirectory[]> {
    const { executor } = this.#context.ports;
    if (executor.keptDirectories === undefined) return [];
    return yield* wait<readonly KeptDirectory[]>((done) => executor.keptDirectories!(done));
  }

  /** Returns the package environments, which are not blobs but are managed as caches. */
  #environments(): Holding[] {
    const environments = this.#context.ports.packages?.storage?.list() ?? [];
    return environments.map(({ size }) => ({
      reason: 'environment',
      runId: '',
      name: '',
      bytes: size,
      leftMs: 0,
    }));
  }
}

function directoryHolding({ runId, bytes, leftMs }: KeptDirectory): Holding {
  return { reason: 'kept-directory', runId, name: '', bytes, leftMs };
}

function failure(id: number, { message }: Error, freedBytes: number): DiskReport {
  const error = message.slice(0, TEXT_LENGTH_MAX);
  return { type: 'diskReport', id, error, freedBytes, holdings: [], keptPath: '' };
}

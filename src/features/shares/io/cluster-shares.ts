/**
 * Answers questions about a share on this node, or else through another node that has it. Between
 * nodes, a question and its answer travel as blobs of JSON.
 */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { shareTool } from '../../../core/cell/spec/shares/share-path.ts';
import type { Cid, NodeId } from '../../../core/lib/ids.ts';
import { errorMessage, isSkeinError, SkeinError } from '../../../errors.ts';
import type { ShareAccess } from '../../../pipeline/files/params/param-files.ts';
import { spaceShortageOf } from '../../../ports/disk.ts';
import type { ShareMessage } from '../../../protocol/blobs/blob-codec.ts';
import { TEXT_LENGTH_MAX } from '../../../protocol/limits.ts';
import type { NodeApi } from '../../../runtime/api.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { PendingRequests } from '../../../runtime/rpc/pending-requests.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import { SHARE_BYTES_MAX, SHARE_CHECK_MS, SHARE_SILENCE_MS } from './limits.ts';
import type { LocalShares } from './local-shares.ts';
import type { Listed } from './messages.ts';
import { PolledJobs } from './polled-jobs.ts';
import { questionSchema, resultsSchema, type Question } from './questions.ts';
import { shareAccess, type ShareResults } from './share-access.ts';
import { unavailable } from './reader-link.ts';

const FAILURES_SHOWN_MAX = 3;

interface ClusterSharesInit {
  readonly context: NodeContext;
  readonly api: Pick<NodeApi, 'nodes'>;
  readonly local: LocalShares;
  readonly blobs: NodeBlobs;
}

export class ClusterShares {
  readonly access: ShareAccess = shareAccess(
    (question) => this.#ask(question),
    (cid) => this.#bytesOf(cid),
    () => Promise.resolve(this.#init.api.nodes()),
  );
  readonly #init: ClusterSharesInit;
  readonly #requests: PendingRequests<ShareMessage>;
  readonly #forClients = new PolledJobs<ShareResults>();
  readonly #forNodes = new PolledJobs<Cid>();
  readonly #stopped = new AbortController();

  constructor(init: ClusterSharesInit) {
    this.#init = init;
    const policy = { resendMs: SHARE_CHECK_MS, silenceMs: SHARE_SILENCE_MS };
    this.#requests = new PendingRequests(init.context, policy);
    init.context.onStop(() =>
      this.#stopped.abort(new SkeinError('NODE_STOPPING', 'The node is stopping')),
    );
  }

  /** Returns undefined if the client has to repeat its question with the same ID. */
  poll(id: string, question: Question): Promise<ShareResults | undefined> {
    const key = hash('sha256', JSON.stringify([id, question]));
    return this.#forClients.poll(key, (signal) => this.#ask(question, signal));
  }

  receive(from: NodeId, message: ShareMessage): void {
    if (message.type !== 'askShare') return this.#requests.receive(from, message);
    const { context } = this.#init;
    const { id, question } = message;
    const work = async (signal: AbortSignal): Promise<Cid> =>
      this.#putJson(await this.#answer(questionSchema.parse(await this.#jsonOf(question)), signal));
    const send = (reply: ShareMessage): void => {
      if (!context.stopped) context.sendBlob(from, reply);
    };
    this.#forNodes.poll(`${from} ${id} ${question}`, work, SHARE_CHECK_MS).then(
      (answer) => send(answer ? { type: 'shareAnswer', id, answer } : { type: 'sharePending', id }),
      (cause: unknown) => {
        const error = errorMessage(cause).slice(0, TEXT_LENGTH_MAX).toWellFormed();
        send({ type: 'shareFailed', id, error });
      },
    );
  }

  peerDown(peer: NodeId): void {
    this.#requests.peerDown(peer);
  }

  /** @throws SkeinError SHARE_UNAVAILABLE, BLOB_DISK_FULL */
  async #ask(question: Question, cancel?: AbortSignal): Promise<ShareResults> {
    const signal = AbortSignal.any([this.#stopped.signal, ...(cancel ? [cancel] : [])]);
    const { share } = question;
    const nodes = this.#init.api.nodes();
    // The advertised health may be out of date, so it decides only the order.
    const rank = ({ self, state, capabilities }: (typeof nodes)[number]): number =>
      self
        ? 0
        : state === 'dead' || state === 'suspect'
          ? 3
          : shareTool(share) in capabilities.tools
            ? 1
            : 2;
    const holders = nodes
      .filter(({ capabilities }) => Object.hasOwn(capabilities.shares ?? {}, share))
      .sort((a, b) => rank(a) - rank(b));
    const failures: string[] = [];
    for (const { self, nodeId, name } of holders) {
      try {
        return await (self
          ? this.#answer(question, signal)
          : this.#forward(nodeId, question, signal));
      } catch (error) {
        signal.throwIfAborted();
        // This node must store the answer, whichever node gives it.
        if (isSkeinError(error, 'BLOB_DISK_FULL')) throw listingNotStored(share, error.message);
        failures.push(`on ${name}, ${errorMessage(error)}`);
      }
    }
    if (failures.length > 0) {
      const reasons = failures.slice(0, FAILURES_SHOWN_MAX).join('; ');
      const areAllFull = failures.every((failure) => spaceShortageOf(failure) === 'store');
      throw areAllFull
        ? listingNotStored(share, reasons)
        : new SkeinError('SHARE_UNAVAILABLE', reasons);
    }
    const known = new Set(nodes.flatMap((node) => Object.keys(node.capabilities.shares ?? {})));
    const others = known.size === 0 ? '' : ` (the shares are: ${[...known].sort().join(', ')})`;
    throw new SkeinError('SHARE_UNAVAILABLE', `no node has the share ${share}${others}`, {
      hint: `Start a node with \`--share ${share}=PATH\`. For \`--local\`, set SKEIN_SHARE=${share}=PATH.`,
    });
  }

  async #answer({ share: name, queries }: Question, signal: AbortSignal): Promise<ShareResults> {
    const { local, blobs } = this.#init;
    const toList = queries.flatMap(({ path, type, checksum = false }) =>
      type === 'content' ? [] : [{ name, path, type, checksum }],
    );
    const listed = (await local.request(name, { type: 'list', queries: toList }, signal)).values();
    const results: ShareResults[number][] = [];
    for (const query of queries) {
      const one =
        query.type === 'content' ? await this.#copy(name, query, signal) : listed.next().value!;
      results.push(
        'tree' in one ? { ...one.tree, cid: (await blobs.putBytes(one.list)).cid } : one,
      );
    }
    return results;
  }

  async #copy(
    name: string,
    query: Question['queries'][number],
    signal: AbortSignal,
  ): Promise<Listed> {
    const { path } = query;
    const bytesMax = Math.min(query.bytesMax ?? Infinity, SHARE_BYTES_MAX);
    const content = await this.#init.local.request(name, { type: 'read', path, bytesMax }, signal);
    if ('problem' in content) return content;
    const { cid, size } = await this.#init.blobs.putBytes(content);
    return { kind: 'file', cid, name: posix.basename(path), size, count: 1 };
  }

  async #forward(node: NodeId, asked: Question, signal: AbortSignal): Promise<ShareResults> {
    const { context, blobs } = this.#init;
    const question = await this.#putJson(asked);
    signal.throwIfAborted();
    const { promise, resolve } = Promise.withResolvers<ShareMessage | undefined>();
    const abandon = (): void => resolve(undefined);
    signal.addEventListener('abort', abandon);
    const withdraw = this.#requests.start({
      to: [node],
      send: (id) =>
        context.sendBlob(node, { type: 'askShare', id, question }) || context.isConnected(node),
      onReply: ({ type }) => (type === 'sharePending' ? 'alive' : 'final'),
      done: resolve,
    });
    const reply = await promise;
    withdraw();
    signal.removeEventListener('abort', abandon);
    if (reply?.type === 'shareFailed') throw new Error(reply.error);
    if (reply?.type !== 'shareAnswer') throw unavailable(asked.share, 'the node does not respond');
    const results = resultsSchema
      .length(asked.queries.length)
      .parse(await this.#jsonOf(reply.answer));
    for (const one of results)
      if ('cid' in one && (one.kind === 'tree' || one.share === undefined))
        await blobs.fetch(one.cid, { signal, durable: true });
    return results as ShareResults;
  }

  async #putJson(value: unknown): Promise<Cid> {
    return (await this.#init.blobs.putBytes(Buffer.from(JSON.stringify(value)))).cid;
  }

  async #jsonOf(cid: string): Promise<unknown> {
    return JSON.parse((await this.#bytesOf(cid)).toString());
  }

  async #bytesOf(text: string): Promise<Buffer> {
    const { cid, size } = await this.#init.blobs.fetch(text);
    if (size > SHARE_BYTES_MAX)
      throw new SkeinError('BLOB_TOO_LARGE', `${cid} exceeds ${SHARE_BYTES_MAX} bytes`);
    return buffer(this.#init.blobs.read(cid, 0, size));
  }
}

function listingNotStored(share: string, reason: string): SkeinError {
  return new SkeinError(
    'BLOB_DISK_FULL',
    `the list of files on share ${share} cannot be stored: ${reason}`,
    {
      hint: 'See what takes the space with `skein blob list --all-nodes`.',
    },
  );
}

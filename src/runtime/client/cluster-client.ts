/** The promise-based reads and writes on which the API of every resource is built. */
import type { Reply } from '../../core/cell/spec/reply.ts';
import { isLatest } from '../../core/cell/state/accessors.ts';
import type { RunId } from '../../core/lib/ids.ts';
import { uuidV7 } from '../../core/lib/uuid-v7.ts';
import { type ErrorCode, SkeinError, isSkeinError } from '../../errors.ts';
import type { WriteRequest } from '../../protocol/messages.ts';
import type {
  NodeApi,
  PartitionWarning,
  ReadOptions,
  RunSummary,
  Warned,
  WriteOptions,
} from '../api.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import { audited } from './audited.ts';
import type { RunPlace } from './events/run-followers.ts';
import { partitionWarning } from './partition-warning.ts';
import { promised } from './promised.ts';
import type { AnswerOf, ArgumentOf, QueryName } from './queries.ts';
import { clusterStatus } from './views/cluster-status.ts';
import { nodeViews } from './views/node-views.ts';
import { writeId } from './write-ids.ts';

export const STRONG = { consistency: 'strong' } as const;

/** A write that fails with one of these error codes may still have been committed. */
const UNKNOWN_OUTCOMES: ReadonlySet<ErrorCode> = new Set([
  'NO_LEADER',
  'NO_QUORUM',
  'NODE_STOPPING',
]);

export interface Resolved extends RunPlace {
  readonly final: boolean;
  readonly summary: RunSummary;
}

type Reading = { readonly [Key in keyof ReadOptions]?: ReadOptions[Key] | undefined };

export class ClusterClient {
  readonly #runtime: NodeRuntime;

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime;
  }

  /** If the local state lacks a run, this queries the leader, which may have just accepted it. */
  async read<Name extends QueryName>(
    name: Name,
    argument: ArgumentOf<Name>,
    { consistency, signal }: Reading = {},
  ): Promise<AnswerOf<Name>> {
    const runtime = this.#runtime;
    const strong =
      consistency === 'strong' ||
      (asksForLatest(argument) && (runtime.hasQuorum || runtime.isCutOff));
    try {
      return await promised<AnswerOf<Name>>(signal, (done) =>
        runtime.read(name, argument, strong, done),
      );
    } catch (error) {
      if (!strong && isSkeinError(error, 'RUN_NOT_FOUND'))
        return this.read(name, argument, { ...STRONG, signal });
      throw error;
    }
  }

  /**
   * Sends a query to the leader, which knows which nodes are responsive. Without a leader, it is
   * answered from the local state.
   */
  async readFromLeader<Name extends QueryName>(
    name: Name,
    argument: ArgumentOf<Name>,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly answer: AnswerOf<Name>; readonly led: boolean }> {
    try {
      if (this.#runtime.hasQuorum)
        return { answer: await this.read(name, argument, { ...STRONG, signal }), led: true };
    } catch (error) {
      if (!isSkeinError(error, 'NO_LEADER') && !isSkeinError(error, 'NO_QUORUM')) throw error;
    }
    return { answer: await this.read(name, argument, { signal }), led: false };
  }

  /** Commits a write together with its audit entry. */
  write(request: WriteRequest, options: WriteOptions = {}): Promise<void> {
    return promised<void>(undefined, (done) =>
      this.#runtime.write(audited(request, options), done, options.isAbandoned),
    );
  }

  /** Commits a write that has its own ID, and returns the reducer's reply. */
  request(request: WriteRequest): Promise<Reply> {
    return promised<Reply>(undefined, (done) => this.#runtime.request(request, done));
  }

  newKey(): string {
    const { clock, random } = this.#runtime.context.ports;
    return uuidV7(clock.wall(), random.bytes(10));
  }

  /**
   * Performs a write with the caller's request key or a new one. If the outcome is unknown, the
   * error includes the key.
   */
  async withKey<T>(options: WriteOptions, perform: (key: string) => Promise<T>): Promise<T> {
    const requestKey = options.requestKey ?? this.newKey();
    try {
      return await perform(requestKey);
    } catch (error) {
      if (!isSkeinError(error) || !UNKNOWN_OUTCOMES.has(error.code)) throw error;
      throw new SkeinError(
        error.code,
        error.message,
        { ...error.data, requestKey },
        { cause: error },
      );
    }
  }

  /**
   * Looks up earlier accepted writes with this request key and operation. Returns one element per
   * write: its run ID, or '' if it targeted no run. Returns null if the caller gave no key.
   */
  async accepted(
    { requestKey }: WriteOptions,
    operation: readonly string[],
  ): Promise<RunId[] | null> {
    if (requestKey === undefined) return null;
    return (await this.read('acceptedWrites', writeId(requestKey, operation), STRONG)) as RunId[];
  }

  async isRepeat(options: WriteOptions, operation: readonly string[]): Promise<boolean> {
    return ((await this.accepted(options, operation)) ?? []).length > 0;
  }

  /** Whether the cell has accepted a write with this ID. */
  async wasAccepted(write: string): Promise<boolean> {
    return (await this.read('acceptedWrites', write, STRONG)).length > 0;
  }

  /** Looks up a run by ID, prefix or `latest`. */
  async resolve(run: string, options: Reading = {}): Promise<Resolved> {
    for (;;) {
      const cell = this.#runtime.numbering;
      const found = await this.read('resolve', run, options);
      if (this.#runtime.numbering === cell) return { ...found, runId: found.summary.runId, cell };
    }
  }

  async summary(run: string, options: ReadOptions = {}): Promise<RunSummary> {
    return (await this.resolve(run, options)).summary;
  }

  /**
   * Performs a request that identifies a run by its number, which is valid only within one cell. If
   * this node changes cells, the number is looked up again and the request is repeated.
   */
  async withRunNumber<T>(
    found: Resolved,
    ask: (number: Resolved['number']) => Promise<T>,
  ): Promise<T> {
    if (found.number === 0)
      throw new SkeinError(
        'RUN_SPEC_GONE',
        `job ${found.summary.shortId} was cancelled in the backlog, so only its ID and key remain`,
      );
    for (let place = found; ; place = await this.resolve(found.runId, { consistency: 'strong' })) {
      if (place.cell !== this.#runtime.numbering) continue;
      try {
        return await ask(place.number);
      } catch (error) {
        if (!isSkeinError(error, 'CELL_CLOSED')) throw error;
      }
    }
  }

  partitionWarning(): PartitionWarning | undefined {
    return partitionWarning(this.#runtime, clusterStatus(this.#runtime), nodeViews(this.#runtime));
  }

  warned<T>(answer: T): Warned<T> {
    const warning = this.partitionWarning();
    return { ...answer, ...(warning && { warning }) };
  }
}

/**
 * Whether a query refers to the `latest` run, which a slightly stale node would resolve
 * incorrectly.
 */
function asksForLatest(argument: unknown): boolean {
  const { run = argument } = (argument ?? {}) as { readonly run?: unknown };
  return typeof run === 'string' && isLatest(run);
}

/** The methods of one resource. Those that `NodeApi` declares get their types from there. */
export type Resource = Partial<NodeApi> & Record<string, unknown>;

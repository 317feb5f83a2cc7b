/**
 * The part of BullMQ's API that the benchmarks use. BullMQ is not a dependency of this project, and
 * must be installed for a comparison.
 */

export interface Connection {
  readonly host: string;
  readonly port: number;
  readonly maxRetriesPerRequest: null;
}

interface Closable {
  close(): Promise<void>;
  waitUntilReady(): Promise<unknown>;
}

export interface QueueEvents extends Closable {
  setMaxListeners(count: number): void;
  on(event: 'completed', listener: (job: { jobId: string; returnvalue: unknown }) => void): void;
}

export interface Job {
  waitUntilFinished(events: QueueEvents): Promise<unknown>;
}

export interface FlowJob {
  readonly name: string;
  readonly queueName: string;
  readonly data: unknown;
  readonly opts: { readonly removeOnComplete: boolean };
  readonly children?: readonly FlowJob[];
}

export interface JobOptions {
  readonly jobId: string;
  /** In milliseconds. */
  readonly delay?: number;
}

interface Options {
  readonly connection: Connection;
  readonly concurrency?: number;
}

export interface BullMq {
  readonly Worker: new (
    queue: string,
    work: string | (() => Promise<unknown>),
    options: Options,
  ) => Closable;
  readonly Queue: new (
    queue: string,
    options: Options & { readonly streams?: { readonly events: { readonly maxLen: number } } },
  ) => Closable & {
    add(name: string, data: unknown, opts: JobOptions): Promise<Job>;
    getDelayedCount(): Promise<number>;
    addBulk(jobs: readonly { name: string; data: unknown; opts: JobOptions }[]): Promise<Job[]>;
  };
  readonly QueueEvents: new (queue: string, options: Options) => QueueEvents;
  readonly FlowProducer: new (
    options: Options,
  ) => Closable & { add(flow: FlowJob): Promise<{ readonly job: Job }> };
}

export const MODULES = 'modules';
export const RUNS = 'runs';

export function connectionTo(port: number): Connection {
  return { host: '127.0.0.1', port, maxRetriesPerRequest: null };
}

/**
 * A program or package that the comparison needs is missing. The message explains how to install
 * it.
 */
export class PeerMissing extends Error {}

/** @throws PeerMissing */
export async function loadBullMq(): Promise<BullMq> {
  const [name, client] = ['bullmq', 'ioredis'];
  try {
    await import(client);
    return (await import(name)) as BullMq;
  } catch (error) {
    throw new PeerMissing(
      `bullmq cannot be loaded (${(error as Error).message.split('\n')[0]}); install it with: npm install --no-save bullmq ioredis`,
      { cause: error },
    );
  }
}

/**
 * Declares HTTP workers: programs outside the cluster that take modules through the HTTP API. See
 * src/features/http-workers/DESIGN.md.
 */
import type { Json } from './json.ts';
import * as limits from './limits.ts';
import { flag, struct, text, textMap, values, whole, type Infer } from './shape.ts';

/**
 * The maximum number of registered HTTP workers.
 * @limit cluster
 */
export const WORKERS_MAX = 10_000;
/** The maximum number of workers that one token may register. */
export const WORKERS_PER_TOKEN_MAX = WORKERS_MAX / 2;
/** The maximum length of a worker's ID and of a type of work. */
export const WORKER_NAME_LENGTH_MAX = 100;
/** The maximum number of a worker's types, and of its labels. */
export const WORKER_ENTRIES_MAX = 64;
/** The maximum number of claims that one worker may hold. */
export const WORKER_SLOTS_MAX = 1000;
/** The maximum length of the JSON text that a worker stores with its registration. */
export const WORKER_METADATA_LENGTH_MAX = 4096;
/** The maximum length of `with` as JSON text, before its expressions are evaluated. */
export const WORKER_WITH_LENGTH_MAX = limits.COMMAND_LENGTH_MAX;
/** How long a worker may be silent before its claims are requeued, unless it requests otherwise. */
export const WORKER_SILENCE_MS = 90_000;
export const WORKER_SILENCE_MS_MIN = 5_000;
export const WORKER_SILENCE_MS_MAX = 3_600_000;

/** Matches a worker's ID and a type of work. Both are safe in URLs. */
export const WORKER_NAME = /^[A-Za-z0-9_][A-Za-z0-9_.:@-]{0,99}$/;

const workerName = text(WORKER_NAME_LENGTH_MAX, 1, WORKER_NAME);

/** The action of a module that only an HTTP worker may run. */
export const workerAction = struct({
  /** The type of work, which a worker must take. */
  workerType: workerName,
  /** The module's `with` as JSON text, or `null`. Its strings, but not its keys, are templates. */
  with: text(WORKER_WITH_LENGTH_MAX, 1),
});

/** A row of the table `workers`. Its key is the worker's ID. */
export const workerValue = struct({
  /** The types of work that the worker takes. An empty list takes all. */
  types: values(workerName, WORKER_ENTRIES_MAX),
  /** A label without a value maps to ''. */
  labels: textMap(text(limits.NAME_LENGTH_MAX), WORKER_ENTRIES_MAX),
  /** The number of claims that the worker may hold at once. */
  slots: whole(1, WORKER_SLOTS_MAX),
  /** The CPUs that its claims share, or 0 if the worker stated none. */
  cpu: whole(0, limits.CPU_PER_MODULE_MAX),
  /** The memory in bytes that its claims share, or 0 if the worker stated none. */
  memory: whole(0, limits.MEMORY_BYTES_MAX),
  silenceMs: whole(WORKER_SILENCE_MS_MIN, WORKER_SILENCE_MS_MAX),
  /** Whether the worker's results name only the run and the module, and not the claim. */
  sendsNoFence: flag,
  /** A JSON text that the cluster only stores. */
  metadata: text(WORKER_METADATA_LENGTH_MAX),
  /** The name of the token that alone may act for the worker, or ''. */
  owner: text(limits.NAME_LENGTH_MAX),
  /** When the worker first registered, in Unix milliseconds. */
  registeredAt: whole(0, Number.MAX_SAFE_INTEGER),
});
export type WorkerValue = Infer<typeof workerValue>;

/** Returns a copy of a JSON value in which `change` has replaced every string. */
export function mapStrings(value: Json, change: (text: string) => Json): Json {
  if (typeof value === 'string') return change(value);
  if (value === null || typeof value !== 'object') return value;
  if (Array.isArray(value)) return value.map((each: Json) => mapStrings(each, change));
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, mapStrings(each, change)]),
  );
}

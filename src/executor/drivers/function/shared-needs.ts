/**
 * Sends long values of dependencies to the supervisor once for all items of a `foreach`. The
 * supervisor passes them on once to each process, which copies them for each call that reads them.
 */
import { hash } from 'node:crypto';
import { hasLongList, SHARED_NEEDS_MAX } from '../../../core/cell/spec/lists/shared-needs.ts';
import type { Execution } from '../../../ports/executor.ts';
import type { RunnerTools, Task } from '../driver.ts';
import type { NeedsHead } from './messages.ts';
import { typedNeeds } from './typed-context.ts';
import { stringify } from '../../../core/lib/values/output-values.ts';

interface Sent {
  /** The digest of the JSON text. */
  readonly key: string;
  readonly parts: readonly unknown[];
}

/** Whether the values of an execution's dependencies are kept for the other items of its list. */
export function sharesNeeds({ item, needs }: Execution): boolean {
  return item !== undefined && Object.values(needs).some(hasLongList);
}

export class SharedNeeds {
  readonly #send: (head: NeedsHead, body?: string) => void;
  /** What the supervisor has, least recently used first. */
  #sent: Sent[] = [];
  readonly #inUse = new Map<Execution, string>();

  constructor(send: RunnerTools['send']) {
    this.#send = send;
  }

  /** Returns the key under which the supervisor has the values, or undefined if they are short. */
  ensure({ execution, needs }: Task): string | undefined {
    if (!sharesNeeds(execution)) return undefined;
    const parts = partsOf(execution);
    let key = this.#sent.find((sent) => areSame(sent.parts, parts))?.key;
    if (key === undefined) {
      const text = execution.types ? typedNeeds(needs(), execution.types) : stringify(needs());
      key = hash('sha256', text);
      if (!this.#sent.some((sent) => sent.key === key)) this.#send({ needsKey: key }, text);
    }
    this.#sent = [...this.#sent.filter((sent) => sent.key !== key), { key, parts }];
    this.#evict();
    return key;
  }

  /** Keeps values until `release`, because the call may reach the supervisor later. */
  hold(execution: Execution, key: string): void {
    this.#inUse.set(execution, key);
  }

  release(execution: Execution): void {
    this.#inUse.delete(execution);
  }

  /** Forgets all values, because a new supervisor has none. */
  clear(): void {
    this.#sent = [];
  }

  #evict(): void {
    if (this.#sent.length <= SHARED_NEEDS_MAX) return;
    const used = new Set(this.#inUse.values());
    for (const { key } of this.#sent.slice(0, -SHARED_NEEDS_MAX)) {
      if (used.has(key)) continue;
      this.#sent = this.#sent.filter((sent) => sent.key !== key);
      this.#send({ needsKey: key, drop: true });
    }
  }
}

/** Lists all that the JSON text is made of. Values are immutable, so they are compared by identity. */
function partsOf({ needs, needEnds, types }: Execution): unknown[] {
  return [
    JSON.stringify([Object.entries(needs).map(([name, of]) => [name, Object.keys(of)]), needEnds]),
    ...Object.values(needs).flatMap((values) => Object.values(values)),
    types === undefined,
    ...Object.values<unknown>(types?.needs ?? {}).flat(),
  ];
}

function areSame(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length === other.length && one.every((part, at) => part === other[at]);
}

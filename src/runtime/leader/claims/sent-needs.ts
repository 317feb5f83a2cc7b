/**
 * Tracks which long values of dependencies each node has. The first claim of a `foreach` carries
 * them under a key, and later claims carry only the key. A node ignores a claim whose key it does
 * not know, so the claim is resent, this time with the values.
 */
import {
  hasLongList,
  keepRecent,
  SHARED_NEEDS_MAX,
} from '../../../core/cell/spec/lists/shared-needs.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { AssignItem } from '../../../protocol/messages.ts';
import type { SoftSession } from '../sessions/leader-sessions.ts';

type Needs = AssignItem['needs'];

export class SentNeeds {
  readonly #newKey: () => string;
  /** The keys by the first values with a long list. Values are immutable, and so is a key's meaning. */
  readonly #keys = new WeakMap<Needs[number], { readonly needs: Needs; readonly key: string }>();
  readonly #sent = new WeakMap<SoftSession, Map<string, true>>();
  /** For values that are being sent, the claims that must not overtake them. */
  readonly #waiting = new WeakMap<SoftSession, Map<string, AssignItem[]>>();

  constructor(newKey: () => string) {
    this.#newKey = newKey;
  }

  /** Returns the claim as it is to be sent now, or undefined if `ended` will return it. */
  prepare(session: SoftSession, claim: AssignItem, isResent: boolean): AssignItem | undefined {
    const needsKey = this.#keyOf(claim);
    if (needsKey === undefined) return claim;
    const short = { ...claim, needs: [], needsKey };
    const waiting = getOrCreate(this.#waiting, session, () => new Map<string, AssignItem[]>());
    if (waiting.has(needsKey)) return void waiting.get(needsKey)!.push(short);
    if (!isResent && this.#sent.get(session)?.has(needsKey) === true) {
      this.#noteSent(session, needsKey);
      return short;
    }
    waiting.set(needsKey, []);
    return { ...claim, needsKey };
  }

  /** Notes that a claim has left the send queue, and returns the claims that waited for it. */
  ended(session: SoftSession, { needs, needsKey }: AssignItem): readonly AssignItem[] {
    if (needsKey === undefined || needs.length === 0) return [];
    const waiting = this.#waiting.get(session)!;
    const claims = waiting.get(needsKey) ?? [];
    waiting.delete(needsKey);
    this.#noteSent(session, needsKey);
    return claims;
  }

  #noteSent(session: SoftSession, key: string): void {
    const sent = getOrCreate(this.#sent, session, () => new Map<string, true>());
    keepRecent(sent, key, true, SHARED_NEEDS_MAX);
  }

  #keyOf({ item, needs }: AssignItem): string | undefined {
    const long = item === null ? undefined : needs.find(hasLongList);
    if (long === undefined) return undefined;
    const known = this.#keys.get(long);
    if (known !== undefined && areSame(known.needs, needs)) return known.key;
    const key = this.#newKey();
    this.#keys.set(long, { needs, key });
    return key;
  }
}

function areSame(one: Needs, other: Needs): boolean {
  const isEmpty = (values: Needs[number]): boolean => Object.keys(values).length === 0;
  return (
    one.length === other.length &&
    one.every((values, at) => values === other[at] || (isEmpty(values) && isEmpty(other[at]!)))
  );
}

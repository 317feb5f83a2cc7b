/** Decides from the digests of one log index whether a member's state differs. */
import type { MemberId } from '../../core/lib/ids.ts';

export interface MemberDigest {
  readonly member: MemberId;
  /** Versions may encode or hash one state differently, so only equal builds are compared. */
  readonly build: string;
  readonly digest: string;
}

export type Verdict =
  /** No other member of this build has answered. */
  | { readonly type: 'unknown' }
  /** Most of the compared members have this member's state. */
  | { readonly type: 'agrees' }
  /** The members in `others` are a majority, and share another state. */
  | { readonly type: 'outvoted'; readonly others: readonly MemberId[] }
  /** The members in `others` have other states, and no state has a majority. */
  | { readonly type: 'disputed'; readonly others: readonly MemberId[] };

/** @param all The answers of all members, including `own`. The leader's counts like any other. */
export function verdictOn(own: MemberDigest, all: readonly MemberDigest[]): Verdict {
  const compared = all.filter(({ build }) => build === own.build);
  if (compared.length < 2) return { type: 'unknown' };
  const groups = [...Map.groupBy(compared, ({ digest }) => digest).values()];
  const majority = groups.find(({ length }) => 2 * length > compared.length);
  const others = (majority ?? compared)
    .filter(({ digest }) => digest !== own.digest)
    .map(({ member }) => member);
  if (others.length === 0) return { type: 'agrees' };
  return { type: majority === undefined ? 'disputed' : 'outvoted', others };
}

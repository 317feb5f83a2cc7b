/**
 * Goal: pinned blobs stay, expired blobs are removed, and the least recently used are evicted only
 * if that frees enough space.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { LEFTOVERS_KEPT_MS, RECENT_MS } from '../../../src/runtime/blobs/limits.ts';
import { selectEvictions, type BlobUsage } from '../../../src/runtime/blobs/eviction.ts';

const NOW = 1_000_000_000_000;
const RETENTION = 3 * RECENT_MS;

const standing = fc.record({
  size: fc.nat({ max: 20 }),
  age: fc.nat({ max: 6 * RECENT_MS }),
  pinned: fc.boolean(),
  need: fc.option(fc.record({ live: fc.boolean(), endedAgo: fc.nat({ max: 6 * RECENT_MS }) }), {
    nil: undefined,
  }),
});

/** The age of the responding cell. */
const cellAge = fc.oneof(fc.nat({ max: 6 * RECENT_MS }), fc.constant(2 * LEFTOVERS_KEPT_MS));

test('evicts the right blobs for arbitrary store contents and space requirements', () => {
  fc.assert(
    fc.property(
      fc.array(standing, { maxLength: 12 }),
      fc.nat({ max: 120 }),
      fc.nat({ max: 20 }),
      cellAge,
      (given, bytes, slack, age) => {
        const founded = NOW - age;
        const standings = given.map(({ size, age, pinned, need }, i): BlobUsage => ({
          blob: { cid: String(i) as Cid, size, usedAt: NOW - age, pinned },
          need: need && {
            live: need.live,
            finishedAt: need.live ? 0 : NOW - need.endedAgo,
            tree: false,
          },
          founded,
          aheadMs: 0,
        }));
        const chosen = selectEvictions(standings, {
          now: NOW,
          retentionMs: RETENTION,
          recentMs: RECENT_MS,
          bytes,
          slack,
        });
        const why = new Map(chosen.map((victim) => [victim.blob.cid, victim.why]));
        assert.equal(why.size, chosen.length, 'each goes once');
        const freed = (which: readonly BlobUsage[]): number =>
          which.reduce((sum, { blob }) => sum + blob.size, 0);
        const pinned = standings.filter(({ blob, need }) => blob.pinned || need?.live === true);
        const expired = standings.filter(
          (one) =>
            !pinned.includes(one) &&
            one.blob.usedAt + RETENTION <= NOW &&
            founded + RETENTION <= NOW &&
            (one.need?.finishedAt ?? 0) + RETENTION <= NOW,
        );
        for (const { blob } of pinned) assert.equal(why.get(blob.cid), undefined, 'pinned or live');
        for (const one of standings)
          assert.equal(why.get(one.blob.cid) === 'expired', expired.includes(one));
        const isLeftover = ({ blob, need }: BlobUsage): boolean =>
          need === undefined && blob.usedAt < founded && age < LEFTOVERS_KEPT_MS;
        const evictable = standings.filter(
          (one) =>
            !pinned.includes(one) &&
            !expired.includes(one) &&
            !isLeftover(one) &&
            one.blob.usedAt + RECENT_MS <= NOW &&
            one.blob.size > 0,
        );
        const evicted = evictable.filter(({ blob }) => why.get(blob.cid) === 'quota');
        assert.equal(
          evicted.length,
          chosen.filter((victim) => victim.why === 'quota').length,
          'nothing that was used a moment ago',
        );
        if (freed(expired) + freed(evictable) < bytes)
          assert.equal(evicted.length, 0, 'nothing in vain');
        else assert.ok(freed(expired) + freed(evicted) >= bytes, 'enough');
        const left = evictable.filter((one) => !evicted.includes(one));
        for (const gone of evicted)
          for (const stays of left)
            assert.ok(gone.blob.usedAt <= stays.blob.usedAt, 'least recently used first');
        // Without the last eviction, the requested bytes plus the slack would not have been freed.
        const last = evicted.toSorted((a, b) => b.blob.usedAt - a.blob.usedAt)[0];
        if (
          last !== undefined &&
          evicted.filter(({ blob }) => blob.usedAt === last.blob.usedAt).length === 1
        )
          assert.ok(
            freed(expired) + freed(evicted) - last.blob.size < bytes + slack,
            'no more than was asked',
          );
      },
    ),
    { numRuns: 500 },
  );
});

test('keeps a recently used blob even if the retention period is very short', () => {
  const used = (agoMs: number): BlobUsage => ({
    blob: { cid: String(agoMs) as Cid, size: 1, usedAt: NOW - agoMs, pinned: false },
    need: undefined,
    founded: 0,
    aheadMs: 0,
  });
  const chosen = selectEvictions([used(0), used(RECENT_MS - 1), used(RECENT_MS)], {
    now: NOW,
    retentionMs: 0,
    recentMs: RECENT_MS,
    bytes: 0,
    slack: 0,
  });
  assert.deepEqual(
    chosen.map(({ blob }) => blob.cid),
    [String(RECENT_MS)],
  );
});

test('artifacts of a removed run are garbage-collected before the retention period ends', () => {
  const left = (agoMs: number, removed: boolean): BlobUsage => ({
    blob: { cid: `${agoMs} ${removed}` as Cid, size: 1, usedAt: NOW - agoMs, pinned: false },
    need: { live: false, finishedAt: 0, tree: false, ...(removed ? { removed } : {}) },
    founded: NOW - RECENT_MS,
    aheadMs: 0,
  });
  const all = [left(RECENT_MS, true), left(RECENT_MS - 1, true), left(RECENT_MS, false)];
  const times = { now: NOW, retentionMs: RETENTION, recentMs: RECENT_MS };
  assert.deepEqual(
    selectEvictions(all, { ...times, bytes: 0, slack: 0 }).map(({ blob }) => blob.cid),
    [`${RECENT_MS} true`],
  );
});

test('a clock that runs fast does not expire blobs early or prevent eviction to free space', () => {
  const week = 7 * 86_400_000;
  const standing: BlobUsage = {
    blob: { cid: 'one' as Cid, size: 5, usedAt: NOW - 8 * 86_400_000, pinned: false },
    need: undefined,
    founded: 0,
    aheadMs: 0,
  };
  const chosen = (aheadMs: number, bytes: number): string[] =>
    selectEvictions([{ ...standing, aheadMs }], {
      now: NOW,
      retentionMs: week,
      recentMs: RECENT_MS,
      bytes,
      slack: 0,
    }).map(({ why }) => why);
  assert.deepEqual(chosen(0, 0), ['expired']);
  assert.deepEqual(chosen(2 * 86_400_000, 0), []);
  assert.deepEqual(chosen(2 * 86_400_000, 5), ['quota']);
});

test('evicts caches before other blobs, even if the caches were used more recently', () => {
  const one = (cid: string, age: number, isCache: boolean): BlobUsage => ({
    blob: { cid: cid as Cid, size: 10, usedAt: NOW - age * RECENT_MS, pinned: false },
    need: undefined,
    isCache,
    founded: 0,
    aheadMs: 0,
  });
  const standings = [one('old', 20, false), one('cache', 2, true), one('older cache', 3, true)];
  const times = { now: NOW, retentionMs: 100 * RECENT_MS, recentMs: RECENT_MS, slack: 0 };
  const gone = (bytes: number): string[] =>
    selectEvictions(standings, { ...times, bytes }).map(({ blob }) => blob.cid);
  assert.deepEqual(gone(10), ['older cache']);
  assert.deepEqual(gone(25), ['older cache', 'cache', 'old']);
});

test('evicts the logs of the last runs after all other blobs, and never to gain slack', () => {
  const one = (cid: string, age: number, isLasting: boolean): BlobUsage => ({
    blob: { cid: cid as Cid, size: 10, usedAt: NOW - age * RECENT_MS, pinned: false },
    need: { live: false, finishedAt: NOW, tree: false, ...(isLasting && { lasting: true }) },
    founded: 0,
    aheadMs: 0,
  });
  const standings = [one('log', 20, true), one('artifact', 2, false)];
  const times = { now: NOW, retentionMs: RETENTION, recentMs: RECENT_MS, slack: 100 };
  const gone = (bytes: number): string[] =>
    selectEvictions(standings, { ...times, bytes }).map(({ blob }) => blob.cid);
  assert.deepEqual(gone(10), ['artifact']);
  assert.deepEqual(gone(11), ['artifact', 'log']);
});

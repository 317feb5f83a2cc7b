/** Each excuse of L27 has a case that it covers, and a neighbouring one that it must not. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  judge,
  type Account,
  type Occasion,
  type Outage,
} from '../../../sim/checkers/automation/silence.ts';
import { WALL_EPOCH_MS } from '../../../sim/kernel/machine-clock.ts';
import type { ExecutionRecord } from '../../../sim/ledger.ts';
import type { Notification } from '../../../src/ports/notifier.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

function failure(at: number, more: object): object {
  return { event: 'failure', at: WALL_EPOCH_MS + at, unstarted: { trigger: 't' }, ...more };
}

/**
 * Returns one occasion for each letter: `o` succeeds, `f` fails, `s` succeeds after the occasions
 * that never run (`-`) have passed, `r` is stopped by the next, and `h` hangs without a timeout.
 */
function occasionsOf(story: string, everyMs: number, works = '', commits = ''): Occasion[] {
  return story.split('').map((letter, index) => {
    const at = index * everyMs;
    const occasion = {
      id: String(index),
      work: works[index] ?? '',
      commit: commits[index] ?? '',
      at,
      answeredAt: at,
      isOwed: true,
    };
    if (letter === '-') return occasion;
    const skipped = /^-*/.exec(story.slice(index + 1))![0].length;
    const execution = {
      startedAt: at,
      endedAt: at + 10 + ({ s: skipped, r: 1 }[letter] ?? 0) * everyMs,
      end: { r: 'stopped', h: 'running' }[letter] ?? 'finished',
      ok: 'os'.includes(letter),
    } as ExecutionRecord;
    return { ...occasion, runId: `run${index}`, execution, startedAt: at, timeoutMs: Infinity };
  });
}

interface Case extends Partial<Account> {
  readonly everyMs?: number;
  readonly works?: string;
  readonly commits?: string;
  /** Further notifications, made by `failure`. */
  readonly more?: readonly object[];
  /** When the story is judged. The default is its end. */
  readonly now?: number;
  readonly outages?: readonly Outage[];
  /** What was notified for each position: `run`, `problem`, or the cause of an unstarted run. */
  readonly sent?: Readonly<Record<number, string>>;
}

/** Returns the position of the first occasion that ended in silence. */
function silent(story: string, options: Case = {}): number | undefined {
  const { everyMs = MINUTE_MS, works, commits, outages = [], sent = {}, ...rest } = options;
  const { more = [], now = story.length * everyMs, ...settings } = rest;
  const occasions = occasionsOf(story, everyMs, works, commits);
  const usual = { name: 't', kind: 'schedule', overlap: 'skip', catchUpMs: MINUTE_MS } as const;
  const account = { ...usual, pauses: [], occasions, ...settings };
  const accepted = Object.entries(sent).map(([index, cause]) => {
    const unstarted = { trigger: 't', occasion: `${account.kind} ${index}`, cause };
    return {
      event: 'failure',
      at: WALL_EPOCH_MS + Number(index) * everyMs + 20,
      ...(cause === 'run' ? { run: { id: `run${index}`, trigger: 't' } } : { unstarted }),
      ...(cause === 'problem' && { problem: 'unwatched' }),
    } as Notification;
  });
  const all = [...accepted, ...(more as Notification[])];
  const { silence } = judge([account], outages, all, Infinity, now);
  return silence === undefined ? undefined : Number(silence.split(' ')[1]);
}

test('a time that never runs needs a pause or a notification', () => {
  assert.equal(silent('o-ooo'), 1);
  assert.equal(silent('o-ooo', { sent: { 1: 'late' } }), undefined);
  assert.equal(silent('o--ooo', { pauses: [{ from: 50_000, to: 70_000 }] }), 2);
});

test('two skipped or replaced times in a row are occasional, and three are not', () => {
  assert.equal(silent('s--ooo'), undefined);
  assert.equal(silent('s---ooo'), 1);
  assert.equal(silent('s---ooo', { sent: { 3: 'overlap' } }), undefined);
  assert.equal(silent('rrooo', { overlap: 'replace' }), undefined);
  assert.equal(silent('rrrooo', { overlap: 'replace' }), 0);
});

test('a blocked schedule is reported again after it has succeeded', () =>
  assert.equal(silent('s---os---ooo', { sent: { 3: 'overlap' } }), 6));

test('a time that was missed in an outage does not count as skipped', () => {
  const off = { from: 30_000, to: 150_000 };
  assert.equal(silent('s--ooo', { outages: [{ ...off, off }] }), 1);
  assert.equal(silent('s---ooo', { outages: [{ ...off, off }], sent: { 3: 'overlap' } }), 1);
});

test('only a repeat of the same work within 12 hours, with no success between, may be quiet', () => {
  const sent = { 0: 'run' };
  assert.equal(silent('fff', { sent }), undefined);
  assert.equal(silent('fof', { sent }), 2);
  assert.equal(silent('fff', { sent, everyMs: 7 * 60 * MINUTE_MS }), 2);
  assert.equal(silent('fff', { sent, kind: 'webhook', works: 'aab' }), 2);
  assert.equal(silent('fof', { sent, kind: 'webhook', works: 'aba' }), undefined);
  assert.equal(silent('f-', { sent }), 1);
});

test('a problem of the watch stands for waiting files, but not for failed ones or a relapse an hour later', () => {
  const options = { kind: 'files', sent: { 0: 'problem' } } as const;
  assert.equal(silent('---', options), undefined);
  assert.equal(silent('-f-', options), 1);
  assert.equal(
    silent('-f-', { ...options, sent: { 0: 'problem', 1: 'run' }, now: 2 * HOUR_MS }),
    2,
  );
  assert.equal(silent('oo-', options), undefined);
  assert.equal(silent('oo-', { ...options, everyMs: 30 * MINUTE_MS }), 2);
});

test('a skipped delivery is quiet only after one for the same branch was notified', () => {
  const options = { kind: 'webhook', sent: { 1: 'overlap' } } as const;
  assert.equal(silent('s-o', { kind: 'webhook' }), 1);
  assert.equal(silent('s--', { ...options, works: 'abb' }), undefined);
  assert.equal(silent('s--', { ...options, works: 'aba' }), 2);
  assert.equal(silent('s-o-', { ...options, works: 'abbb' }), 3);
});

test('a run may wait in silence behind a hanging one for an hour', () => {
  assert.equal(silent('h---', { overlap: 'queue' }), undefined);
  assert.equal(silent('h---', { overlap: 'queue', everyMs: 30 * MINUTE_MS }), 1);
});

test('the failure of another commit on a branch is no repeat', () => {
  const options = { kind: 'webhook', sent: { 0: 'run' } } as const;
  assert.equal(silent('ff', { ...options, commits: 'aa' }), undefined);
  assert.equal(silent('ff', { ...options, commits: 'ab' }), 1);
});

test('only the same work may replace a delivery in silence', () => {
  const options = { kind: 'webhook', overlap: 'replace' } as const;
  assert.equal(silent('rro', { ...options, works: 'aaa' }), undefined);
  assert.equal(silent('roo', { ...options, works: 'aba' }), 0);
  assert.equal(silent('rro', { ...options, works: 'abc', sent: { 0: 'replaced' } }), 1);
});

test('each failure of a burst needs a name or a place in the count of a later summary', () => {
  const burst = failure(20, { run: { id: 'run0', trigger: 't' }, unstarted: undefined, burst: 11 });
  const summary = (count: number, at = HOUR_MS): object =>
    failure(at, { summary: { count, since: WALL_EPOCH_MS, named: [{ occasion: 'files 1' }] } });
  const after = (now: number, ...more: object[]): number | undefined =>
    silent('ffff', { kind: 'files', works: 'abcd', now, more: [burst, ...more] });
  assert.equal(after(HOUR_MS / 2), undefined);
  assert.equal(after(2 * HOUR_MS), 1);
  assert.equal(after(2 * HOUR_MS, summary(3)), undefined);
  assert.equal(after(2 * HOUR_MS, summary(2)), 3);
  assert.equal(after(2 * HOUR_MS, summary(3, 1.5 * MINUTE_MS)), 2);
});

test('a run without a timeout may hang in silence for a day', () => {
  const options = { overlap: 'allow', now: 25 * HOUR_MS } as const;
  const stuck = failure(24 * HOUR_MS, { problem: 'stuck' });
  assert.equal(silent('ho', { ...options, now: 23 * HOUR_MS }), undefined);
  assert.equal(silent('ho', options), 0);
  assert.equal(silent('ho', { ...options, more: [stuck] }), undefined);
});

/** The options that override the failure timeouts of a profile. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { resolveOptions, type FlagValues } from '../../src/options.ts';
import { checkTiming, timingProfiles } from '../../src/options/timing.ts';

test("timeout options override a timing profile's timeouts, but not its lease durations", () => {
  const { timing } = resolveOptions(
    { profile: 'wifi', 'election-timeout': '4s', 'node-timeout': '1m', 'reconnect-timeout': '20s' },
    { SKEIN_VOTER_TIMEOUT: '90s', SKEIN_QUORUM_TIMEOUT: '2m' },
  );
  assert.deepEqual(timing, {
    ...timingProfiles.wifi,
    electionMs: 4000,
    sessionTtlMs: 60_000,
    socketGraceMs: 20_000,
    voterDeadMs: 90_000,
    stalledMs: 120_000,
    profileStalledMs: 30_000,
  });
  checkTiming(timing);
});

test('the timeouts of every timing profile are valid option values', () => {
  for (const [profile, timing] of Object.entries(timingProfiles)) {
    const flags = {
      profile,
      'election-timeout': `${timing.electionMs}ms`,
      'node-timeout': `${timing.sessionTtlMs}ms`,
      'reconnect-timeout': `${timing.socketGraceMs}ms`,
      'voter-timeout': `${timing.voterDeadMs}ms`,
      'quorum-timeout': `${timing.stalledMs}ms`,
    };
    assert.deepEqual(resolveOptions(flags, {}).timing, timing);
  }
});

test('rejects an unsafe timeout with an error that explains the limit', () => {
  const cases: readonly [FlagValues, RegExp][] = [
    [{ 'node-timeout': '4999ms' }, /at least 5s with the default profile, or an exclusive module/],
    [{ 'node-timeout': '5s', profile: 'wifi' }, /at least 10s with the wifi profile/],
    [{ 'node-timeout': '15s' }, /\(15s\) must be shorter than --quorum-timeout \(15s\)/],
    [{ 'node-timeout': '10' }, /a number with ms, s/],
    [{ 'election-timeout': '999ms' }, /at least 1s .* two nodes could act as the leader/],
    [{ 'election-timeout': '2001ms' }, /at most 2s/],
    [{ 'reconnect-timeout': '0s' }, /at least 0.1s/],
    [{ 'reconnect-timeout': '5s' }, /shorter than --node-timeout \(5s\)/],
    [{ 'voter-timeout': '1h' }, /at most 300s/],
    [{ 'quorum-timeout': '14s' }, /at least 15s .* takeover/],
  ];
  for (const [flags, message] of cases)
    assert.throws(() => resolveOptions(flags, {}), { code: 'OPTION_INVALID', message });
});

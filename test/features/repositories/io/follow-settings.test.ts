import assert from 'node:assert/strict';
import test from 'node:test';
import {
  limitationsOf,
  settingsOf,
} from '../../../../src/features/repositories/io/follow-settings.ts';

const request = { url: 'https://git.example.org/a/b', forge: 'gitea', tokenSecret: 'T' } as const;

test('warns if statuses would link to an address that other hosts cannot open', () => {
  for (const host of ['127.0.0.1', 'localhost', '[::1]', '0.0.0.0', '[::]'])
    assert.match(limitationsOf(settingsOf(request, `http://${host}:1`)).join(), /set --web-url/);
  const named = { ...request, webUrl: 'https://ci.example.org' };
  assert.deepEqual(limitationsOf(settingsOf(named, 'http://127.0.0.1:1')), []);
});

test('`passFiltered` is stored only if it is on, and needs commit statuses', () => {
  const passing = { ...request, passFiltered: true };
  assert.equal(settingsOf(passing, undefined).passFiltered, true);
  assert.ok(!('passFiltered' in settingsOf({ ...request, passFiltered: false }, undefined)));
  assert.throws(() => settingsOf({ ...passing, tokenSecret: '' }, undefined), /--token-secret/);
});

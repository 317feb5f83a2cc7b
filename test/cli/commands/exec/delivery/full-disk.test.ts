/** Results whose disk is full or over its quota. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { Batch } from '../../../../../src/cli/commands/exec/batches/batch.ts';
import { outOfSpaceText } from '../../../../../src/cli/commands/exec/delivery/local-space.ts';
import { Placer } from '../../../../../src/cli/commands/exec/delivery/placer.ts';
import { clientFor } from '../../../../../src/cli/client/connect.ts';
import { Staging } from '../../../../../src/cli/download/staging.ts';
import { processIo } from '../../../../../src/cli/io.ts';
import { systemError } from '../../../../support/system-errors.ts';
import { TestBed } from '../../../harness.ts';

/** Stages a result whose place, which has an older file, is on another disk that is over its quota. */
function setUp(t: TestContext) {
  const { home, env } = new TestBed(t);
  const io = { ...processIo(false), env, cwd: home };
  const [staged, other] = [join(home, 'staged'), join(home, 'other')];
  const target = join(other, 'film');
  fs.mkdirSync(other);
  fs.writeFileSync(target, 'older');
  fs.writeFileSync(staged, 'result');
  const { statSync } = fs;
  t.mock.method(fs, 'statSync', (path: string, options?: fs.StatSyncOptions) =>
    path === other ? Object.assign(statSync(path), { dev: -1 }) : statSync(path, options),
  );
  const copy = t.mock.method(fs.promises, 'cp', () => Promise.reject(systemError('EDQUOT')));
  const raiseQuota = (): void => {
    copy.mock.restore();
    syncBuiltinESMExports();
  };
  syncBuiltinESMExports();
  t.after(raiseQuota);
  const batch = new Batch();
  const placer = new Placer({ io, batch, home }, new Staging(io, clientFor(io, {}), home));
  placer.allowed.add(home);
  placer.aside = 'aside';
  const writer = { number: 1, content: 'cid', isChange: false, aside: 'film' };
  const result = { staged, target, writer, link: undefined, original: undefined };
  return { home, other, batch, placer, result, raiseQuota };
}

test('a result of a streaming run waits for space on another disk, and changes nothing there', async (t) => {
  const { other, batch, placer, result, raiseQuota } = setUp(t);
  const place = () => placer.place({ ...result, waitsForSpace: true });
  await assert.rejects(place(), (error) => outOfSpaceText(error) === 'is over its quota');
  assert.deepEqual(
    [batch.results.size, placer.setAside.size, fs.readdirSync(other)],
    [0, 0, ['film']],
  );
  raiseQuota();
  await place();
  assert.equal(fs.readFileSync(result.target, 'utf8'), 'result');
  assert.deepEqual(fs.readdirSync(other), ['film', 'film.~1~']);
  assert.equal(fs.existsSync(result.staged), false);
});

test('any other result is set aside, and the quota is named', async (t) => {
  const { home, placer, result } = setUp(t);
  await placer.place(result);
  assert.equal(fs.readFileSync(join(home, 'aside/film'), 'utf8'), 'result');
  assert.deepEqual(placer.findings().problems, ['EDQUOT: disk quota exceeded, write']);
});

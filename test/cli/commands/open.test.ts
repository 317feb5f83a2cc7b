/** Tests what `skein open` prints and which address it passes to the browser. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { until } from '../../e2e/support/until.ts';
import { TestBed } from '../harness.ts';

test('`skein open` prints a login link if --print is given or no browser is available', async (t) => {
  const bed = new TestBed(t);
  const { listener } = await bed.serve();
  for (const argv of [['open'], ['open', '--print'], ['open', '--api', listener.url]]) {
    const { code, stdout, stderr } = await bed.run(argv);
    assert.equal(code, 0);
    assert.match(stdout, new RegExp(`^${listener.url}/#login=[\\w-]{32}\n$`));
    assert.match(
      stderr,
      new RegExp(`^The link works once and expires in a minute.*ssh -L ${listener.port}:`),
    );
  }
});

test('`skein open` logs the browser in through a private file, which other users cannot read', async (t) => {
  const bed = new TestBed(t);
  const { listener } = await bed.serve();
  const program = join(bed.home, 'browser');
  const got = join(bed.home, 'got');
  writeFileSync(program, `#!/bin/sh\nprintf %s "$1" > '${got}.new' && mv '${got}.new' '${got}'\n`, {
    mode: 0o755,
  });
  const { code, stdout } = await bed.run(['open'], { env: { BROWSER: program } });
  assert.deepEqual([code, stdout], [0, `Opening ${listener.url}\n`]);
  await until('the browser has started', async () => existsSync(got));
  const pointer = readFileSync(got, 'utf8');
  assert.equal(statSync(pointer).mode & 0o777, 0o600);
  assert.ok(readFileSync(pointer, 'utf8').includes(`url=${listener.url}/#login=`));
  const missing = await bed.run(['open'], { env: { BROWSER: join(bed.home, 'none') } });
  assert.equal(missing.code, 2);
  assert.match(missing.stderr, /Cannot start a browser.*\n.*skein open --print/);
});

/**
 * Tests that uploads resume after a broken connection, and that unrecoverable failures are
 * reported.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { CliIo } from '../../../src/cli/io.ts';
import { UploadMeter } from '../../../src/cli/output/upload-meter.ts';
import { SkeinError } from '../../../src/errors.ts';
import { BLOB_CHUNK_BYTES } from '../../../src/protocol/limits.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';
import { TestBed } from '../harness.ts';

interface Line {
  readonly url: string;
  /** The bytes sent to the node over all connections. */
  bytes: number;
  cuts: number;
}

/**
 * A proxy to the node that breaks the connection after a number of bytes, a given number of times.
 */
async function badLine(
  t: TestContext,
  url: string,
  cutBytes: number,
  cutsMax: number,
  onCut: (server: Server) => void = () => undefined,
): Promise<Line> {
  const { port } = new URL(url);
  const open = new Set<Socket>();
  const server = createServer((client) => {
    const node = connect(Number(port), '127.0.0.1');
    for (const socket of [client, node])
      open.add(
        socket.on('error', () => undefined).on('close', () => (client.destroy(), node.destroy())),
      );
    let sent = 0;
    client.on('data', (bytes) => {
      sent += bytes.length;
      line.bytes += bytes.length;
      node.write(bytes);
      if (sent < cutBytes || line.cuts >= cutsMax) return;
      line.cuts += 1;
      onCut(server);
      // The client sees the break immediately; the node sees it later or never.
      client.resetAndDestroy();
    });
    node.pipe(client);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    server.close();
    for (const socket of open) socket.destroy();
  });
  const line: Line = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    bytes: 0,
    cuts: 0,
  };
  return line;
}

const SIZE = 5 * BLOB_CHUNK_BYTES + 12_345;

async function withLarge(
  t: TestContext,
): Promise<{ bed: TestBed; file: string; url: string; bytes: Buffer }> {
  const bed = new TestBed(t);
  const { listener } = await bed.serve();
  const bytes = randomBytes(SIZE);
  const file = join(bed.home, 'large');
  writeFileSync(file, bytes);
  return { bed, file, url: listener.url, bytes };
}

test('`blob put` resumes after the connection breaks [full]', async (t) => {
  const { bed, url, bytes } = await withLarge(t);
  const line = await badLine(t, url, 2 * BLOB_CHUNK_BYTES, 2);
  const { code, stdout, stderr } = await bed.run(['blob', 'put', 'large', '--api', line.url]);
  assert.equal(code, 0, stderr);
  assert.equal(line.cuts, 2);
  assert.match(stderr, /^(the connection broke; resuming at (4|8|12|16) MiB of 20 MiB\n){2}$/);
  // Each attempt repeats at most the incomplete chunk and the buffered bytes.
  assert.ok(line.bytes < SIZE + 2 * 2 * BLOB_CHUNK_BYTES, String(line.bytes));
  const { content } = await sharedBlobs().open(stdout.trim());
  assert.ok(Buffer.concat(await content.toArray()).equals(bytes));
});

test('a slow upload updates one progress line on a terminal, and prints periodic updates otherwise [full]', async (t) => {
  const { bed, url } = await withLarge(t);
  writeFileSync(
    join(bed.home, 'p.yaml'),
    'params: { src: { type: file } }\nmodules: { a: { run: a, inputs: { SRC: "${{ params.src }}" } } }\n',
  );
  const put = ['blob', 'put', 'large', '--api', url];
  const run = ['run', 'p.yaml', '-d', '-p', 'src=large', '--api', url];
  const slowly = (stepMs: number) => {
    let now = 0;
    return () => (now += stepMs);
  };
  const shown = /<sent [\d.]+ MiB of 20 MiB \(\d+%\)(, \S+ left)?/g;
  for (const argv of [put, run]) {
    // Use different bytes each time, because the client skips blobs that the node already has.
    writeFileSync(join(bed.home, 'large'), randomBytes(SIZE));
    const { stderr } = await bed.run(argv, { tty: true, now: slowly(400) });
    const painted = stderr.replaceAll('\r\u001b[K', '<');
    assert.ok((painted.match(shown)?.length ?? 0) > 3, painted);
    assert.match(painted, /<[^\n]*<(?:Submitted[^\n]*\n)?$/, 'nothing of it stays');
  }
  writeFileSync(join(bed.home, 'large'), randomBytes(SIZE));
  const { stderr } = await bed.run(put, { now: slowly(11_000) });
  assert.match(stderr, /^(sent [\d.]+ M?i?B of 20 MiB \(\d+%\)(, \S+ left)?\n){2,12}$/);
  assert.equal((await bed.run(put)).stderr, '', 'what is quick is not spoken of');
});

test('`skein run` resumes a file upload after the connection breaks [full]', async (t) => {
  const { bed, url } = await withLarge(t);
  writeFileSync(
    join(bed.home, 'p.yaml'),
    'params: { src: { type: file } }\nmodules: { a: { run: a, inputs: { SRC: "${{ params.src }}" } } }\n',
  );
  const line = await badLine(t, url, 3 * BLOB_CHUNK_BYTES, 1);
  const { code, stderr } = await bed.run([
    'run',
    'p.yaml',
    '-d',
    '-p',
    'src=large',
    '--api',
    line.url,
  ]);
  assert.equal(code, 0, stderr);
  assert.deepEqual([line.cuts, line.bytes < 2 * SIZE], [1, true]);
});

test('an upload fails if the file changes while it is being sent [full]', async (t) => {
  const { bed, url, file } = await withLarge(t);
  const line = await badLine(t, url, 2 * BLOB_CHUNK_BYTES, 1, () => appendFileSync(file, 'more'));
  const { code, stdout, stderr } = await bed.run(['blob', 'put', 'large', '--api', line.url]);
  assert.deepEqual([code, stdout], [2, '']);
  assert.match(
    stderr,
    /error OPTION_INVALID: .*large changed during the upload: retry when nothing is writing to it\nhint: .*pass the copy/,
  );
});

test('an upload distinguishes a full disk from a broken connection', async (t) => {
  const { bed, url } = await withLarge(t);
  const blobs = sharedBlobs();
  t.mock.method(blobs.uploads, 'put', () =>
    Promise.reject(new SkeinError('BLOB_DISK_FULL', 'there is no room')),
  );
  t.mock.method(blobs.uploads, 'state', () =>
    Promise.reject(new SkeinError('BLOB_DISK_FULL', 'there is no room')),
  );
  const full = await bed.run(['blob', 'put', 'large', '--api', url]);
  assert.equal(full.code, 6, full.stderr);
  assert.match(full.stderr, /^error BLOB_DISK_FULL: there is no room\n/);
  const line = await badLine(t, url, 100_000, 1);
  const piped = await bed.run(['blob', 'put', '-', '--api', line.url], {
    stdin: 'x'.repeat(1_000_000),
  });
  assert.equal(piped.code, 3, piped.stderr);
  assert.match(piped.stderr, /^error API_UNREACHABLE: The connection broke during an upload/);
});

test('sends the whole file to the next node if the first refuses the connection [full]', async (t) => {
  const { bed, url, bytes } = await withLarge(t);
  for (const argv of [
    ['blob', 'put', 'large'],
    ['blob', 'put', '-'],
  ]) {
    const { code, stdout, stderr } = await bed.run(
      [...argv, '--api', 'http://127.0.0.1:1', '--api', url],
      { stdin: bytes.toString('latin1') },
    );
    assert.equal(code, 0, stderr);
    assert.equal(
      (await sharedBlobs().open(stdout.trim())).size,
      argv[2] === '-' ? Buffer.byteLength(bytes.toString('latin1')) : SIZE,
    );
  }
});

test('if no node is reachable, an upload fails immediately without reporting a broken connection [full]', async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'small'), 'x');
  writeFileSync(
    join(bed.home, 'p.yaml'),
    'params: { src: { type: file } }\nmodules: { a: { run: a, inputs: { SRC: "${{ params.src }}" } } }\n',
  );
  // An upload in progress waits for its node to return. With the clock stopped, it would never end.
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  for (const argv of [
    ['blob', 'put', 'small'],
    ['run', 'p.yaml', '-p', 'src=small'],
  ]) {
    const { code, stdout, stderr } = await bed.run([...argv, '--api', 'http://127.0.0.1:1']);
    assert.deepEqual([code, stdout], [3, '']);
    assert.match(stderr, /^error API_UNREACHABLE: Cannot reach a node [^\n]*\nhint: [^\n]*\n$/);
  }
});

test('an upload resumes after a brief outage, and reports the interruption once [full]', async (t) => {
  const { bed, url } = await withLarge(t);
  const line = await badLine(t, url, 2 * BLOB_CHUNK_BYTES, 1, (server) => {
    const { port } = server.address() as AddressInfo;
    server.close();
    // The outage lasts for several of the client's attempts, and far less than its 30 s of patience.
    setTimeout(() => server.listen(port, '127.0.0.1'), 1000);
  });
  const { code, stderr } = await bed.run(['blob', 'put', 'large', '--api', line.url]);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /^the connection broke; resuming at (4|8) MiB of 20 MiB\n$/);
  assert.ok(line.bytes < SIZE + 2 * 2 * BLOB_CHUNK_BYTES, String(line.bytes));
});

test('upload progress shows how many source files have been scanned', () => {
  const said: string[] = [];
  let now = 0;
  const stderr = { write: (text: string) => said.push(text) };
  const meter = new UploadMeter({ stderr, env: {}, now: () => now } as unknown as CliIo);
  now = 5000;
  meter.source({ files: 3011, bytes: 2048, done: 0, leftOut: [] });
  assert.deepEqual(said.join(''), 'source: scanned 0 of 3,011 files (2 KiB)\n');
  meter.source({ files: 3011, bytes: 2048, done: 3011, leftOut: [] });
  meter.end();
  assert.match(said.join(''), /\nsource: scanned 3,011 of 3,011 files \(2 KiB\)\n$/);
});

test('upload progress lists skipped source files once even if completion is reported twice', () => {
  const said: string[] = [];
  const stderr = { write: (text: string) => said.push(text) };
  const meter = new UploadMeter({ stderr, env: {}, now: () => 0 } as unknown as CliIo);
  for (const done of [0, 2, 2]) meter.source({ files: 2, bytes: 9, done, leftOut: ['pipe'] });
  assert.equal(said.join('').match(/skipped files/g)?.length, 1);
});

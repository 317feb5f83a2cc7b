/** Blobs round-trip over HTTP unchanged, whatever their declared content type. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import test from 'node:test';
import { BLOB_CHUNK_BYTES } from '../../src/protocol/limits.ts';
import {
  blobListSchema,
  blobPackSchema,
  blobProgressSchema,
  blobStoredSchema,
  blobSweepSchema,
  uploadStateSchema,
} from '../../src/http/views/blobs.ts';
import { problemSchema } from '../../src/http/views/common.ts';
import { PACK_FILES_MAX, PACKED_BYTES_MAX, unpacked } from '../../src/io/blobs/pack.ts';
import { encodePack } from '../../src/protocol/blobs/pack-codec.ts';
import { compileTextWith } from '../../src/io/submissions/compile-text.ts';
import { sharedBlobs } from '../support/node-blobs.ts';
import { testServer } from './support.ts';

const octets = { 'content-type': 'application/octet-stream' };
const missing = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy';

test('a file can be uploaded, listed, downloaded, verified and removed', async () => {
  const { request } = testServer();
  const bytes = randomBytes(BLOB_CHUNK_BYTES + 10);
  const put = await request({
    method: 'POST',
    url: '/api/v1/blobs',
    headers: octets,
    payload: bytes,
  });
  assert.equal(put.statusCode, 201);
  const { cid, size } = blobStoredSchema.parse(put.json());
  assert.equal(size, bytes.byteLength);
  assert.equal(put.headers['location'], `/api/v1/blobs/${cid}`);
  assert.ok(
    blobListSchema
      .parse((await request({ url: '/api/v1/blobs' })).json())
      .blobs.some((blob) => blob.cid === cid),
  );
  assert.deepEqual(
    blobProgressSchema.parse((await request({ url: `/api/v1/blobs/${cid}` })).json()),
    { cid, size, bytesHere: size, whole: true },
  );
  const content = await request({ url: `/api/v1/blobs/${cid}/content` });
  assert.ok(bytes.equals(content.rawPayload));
  assert.equal(content.headers['content-length'], String(size));
  assert.equal(content.headers['content-type'], 'application/octet-stream');
  const fetched = await request({ method: 'POST', url: `/api/v1/blobs/${cid}:fetch` });
  assert.equal(fetched.statusCode, 200);
  assert.deepEqual((await request({ method: 'POST', url: `/api/v1/blobs/${cid}:verify` })).json(), {
    cid,
    fits: true,
  });
  assert.equal((await request({ method: 'DELETE', url: `/api/v1/blobs/${cid}` })).statusCode, 204);
  assert.equal((await request({ url: `/api/v1/blobs/${cid}` })).statusCode, 404);
});

test('downloads support range and conditional requests', async () => {
  const { request } = testServer();
  const bytes = randomBytes(1000);
  const put = await request({
    method: 'POST',
    url: '/api/v1/blobs',
    headers: octets,
    payload: bytes,
  });
  const { cid } = blobStoredSchema.parse(put.json());
  const url = `/api/v1/blobs/${cid}/content`;
  const whole = await request({ url });
  const tag = `"${cid}"`;
  assert.deepEqual([whole.headers['accept-ranges'], whole.headers.etag], ['bytes', tag]);
  const parts: [Record<string, string>, number, string | undefined][] = [
    [{ range: 'bytes=400-' }, 400, 'bytes 400-999/1000'],
    [{ range: 'bytes=990-5000', 'if-range': tag }, 990, 'bytes 990-999/1000'],
    [{ range: 'bytes=-10' }, 990, 'bytes 990-999/1000'],
    [{ range: 'bytes=400-', 'if-range': '"another"' }, 0, undefined],
  ];
  for (const [headers, from, range] of parts) {
    const part = await request({ url, headers });
    assert.deepEqual(
      [part.statusCode, part.headers['content-range'], part.headers['content-length']],
      [range === undefined ? 200 : 206, range, String(1000 - from)],
    );
    assert.ok(bytes.subarray(from).equals(part.rawPayload));
  }
  const beyond = await request({ url, headers: { range: 'bytes=1000-' } });
  assert.deepEqual([beyond.statusCode, beyond.headers['content-range']], [416, 'bytes */1000']);
  assert.match(beyond.json<{ detail: string }>().detail, /is 1000 bytes long/);
  const known = await request({ url, headers: { 'if-none-match': `"x", ${tag}` } });
  assert.deepEqual([known.statusCode, known.payload, known.headers.etag], [304, '', tag]);
  const head = await request({ url, method: 'HEAD' });
  assert.deepEqual(
    [head.statusCode, head.payload, head.headers['content-length']],
    [200, '', '1000'],
  );
});

test('an interrupted upload can be queried and resumed', async () => {
  const { request } = testServer();
  const bytes = randomBytes(2 * BLOB_CHUNK_BYTES + 10);
  const state = async (): Promise<unknown> =>
    uploadStateSchema.parse((await request({ url: '/api/v1/uploads/my-film_1' })).json());
  const put = (offset: number, payload: Buffer): ReturnType<typeof request> =>
    request({
      method: 'POST',
      url: `/api/v1/blobs?upload=my-film_1&offset=${offset}`,
      headers: octets,
      payload,
    });
  // test/cli/output/upload.test.ts covers real connections that break.
  const breaking = Readable.from(
    (function* () {
      yield bytes.subarray(0, BLOB_CHUNK_BYTES + 5);
      throw new Error('the connection broke');
    })(),
  );
  await assert.rejects(sharedBlobs().uploads.put('my-film_1', 0, breaking));
  const received = BLOB_CHUNK_BYTES;
  assert.deepEqual(await state(), { received, finishing: false, stored: null });
  assert.equal((await put(received + 1, bytes)).statusCode, 409);
  const answer = await put(received, bytes.subarray(received));
  assert.equal(answer.statusCode, 201);
  const stored = blobStoredSchema.parse(answer.json());
  assert.deepEqual(await state(), { received: bytes.byteLength, finishing: false, stored });
  assert.equal(
    (
      await request({ method: 'POST', url: '/api/v1/blobs', headers: octets, payload: bytes })
    ).json<{ cid: string }>().cid,
    stored.cid,
  );
});

test('file uploads are exempt from the body size limit', async () => {
  const { request } = testServer({ bodyBytesMax: 1000 });
  const put = await request({
    method: 'POST',
    url: '/api/v1/blobs',
    headers: octets,
    payload: Buffer.alloc(100_000),
  });
  assert.equal(put.statusCode, 201);
  const run = await request({
    method: 'POST',
    url: '/api/v1/runs',
    headers: { 'content-type': 'application/json' },
    payload: JSON.stringify({ pipeline: 'x'.repeat(2000) }),
  });
  assert.equal(run.statusCode, 413);
});

test("a pipeline submitted as text can use uploaded files, but not the node's local files", async () => {
  const { request, api } = testServer({ compile: compileTextWith(sharedBlobs()) });
  const put = await request({
    method: 'POST',
    url: '/api/v1/blobs',
    headers: octets,
    payload: 'greet',
  });
  const { cid } = blobStoredSchema.parse(put.json());
  const pipeline =
    'params: { src: { type: file } }\nmodules: { a: { run: a, inputs: { SRC: "${{ params.src }}" } } }\n';
  const submit = (src: unknown): ReturnType<typeof request> =>
    request({
      method: 'POST',
      url: '/api/v1/runs',
      headers: { 'content-type': 'application/json' },
      payload: JSON.stringify({ pipeline, params: { src } }),
    });
  assert.equal((await submit({ cid, name: 'a.txt' })).statusCode, 202);
  assert.deepEqual(api.submitted[0]?.params['src'], {
    kind: 'file',
    cid,
    name: 'a.txt',
    size: 5,
    count: 1,
  });
  const path = await submit('/etc/hostname');
  assert.equal(path.statusCode, 422);
  assert.match(
    problemSchema.parse(path.json()).detail,
    /the node cannot read the client's files; upload them \(POST \/api\/v1\/blobs\)/,
  );
  assert.equal(problemSchema.parse((await submit(`blob:${cid}x`)).json()).code, 'BLOB_INVALID');
});

test('fetching a blob returns 202 if the blob has not arrived yet', async () => {
  const { request } = testServer();
  const answer = await request({
    method: 'POST',
    url: `/api/v1/blobs/${missing}:fetch`,
    headers: { 'content-type': 'application/json' },
    payload: '{"waitMs":1}',
  });
  assert.equal(answer.statusCode, 202);
  assert.equal(blobProgressSchema.parse(answer.json()).whole, false);
});

const refused: readonly (readonly [
  string,
  Parameters<ReturnType<typeof testServer>['request']>[0],
  number,
  string,
])[] = [
  ['an invalid CID', { url: '/api/v1/blobs/hello' }, 400, 'BLOB_INVALID'],
  [
    'a path instead of a CID',
    { url: '/api/v1/blobs/..%2f..%2fetc%2fpasswd/content' },
    400,
    'BLOB_INVALID',
  ],
  [
    'a missing blob',
    {
      method: 'DELETE',
      url: '/api/v1/blobs/bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq',
    },
    404,
    'BLOB_NOT_FOUND',
  ],
  [
    'JSON in place of a file',
    {
      method: 'POST',
      url: '/api/v1/blobs',
      headers: { 'content-type': 'application/json' },
      payload: '{}',
    },
    415,
    'REQUEST_INVALID',
  ],
  ['an unknown upload', { url: '/api/v1/uploads/12345678' }, 404, 'BLOB_NOT_FOUND'],
  [
    'an upload whose name is a path',
    { url: '/api/v1/uploads/..%2f..%2fetc' },
    400,
    'REQUEST_INVALID',
  ],
  [
    'an upload with a name that is too short',
    { method: 'POST', url: '/api/v1/blobs?upload=a', headers: octets, payload: 'x' },
    400,
    'REQUEST_INVALID',
  ],
  [
    'an offset without an upload',
    { method: 'POST', url: '/api/v1/blobs?offset=5', headers: octets, payload: 'x' },
    400,
    'REQUEST_INVALID',
  ],
  [
    'a non-numeric offset',
    {
      method: 'POST',
      url: '/api/v1/blobs?upload=12345678&offset=-1',
      headers: octets,
      payload: 'x',
    },
    400,
    'REQUEST_INVALID',
  ],
  ['no body at all', { method: 'POST', url: '/api/v1/blobs' }, 415, 'REQUEST_INVALID'],
  [
    'a verb that does not exist',
    { method: 'POST', url: `/api/v1/blobs/${missing}:eat` },
    404,
    'REQUEST_INVALID',
  ],
  [
    'a wait that is too long',
    {
      method: 'POST',
      url: `/api/v1/blobs/${missing}:fetch`,
      headers: { 'content-type': 'application/json' },
      payload: '{"waitMs":1e9}',
    },
    400,
    'REQUEST_INVALID',
  ],
];

for (const [what, options, status, code] of refused) {
  test(`${what} returns ${status} ${code}`, async () => {
    const { request } = testServer();
    const answer = await request(options);
    assert.equal(answer.statusCode, status, answer.body);
    assert.equal(problemSchema.parse(answer.json()).code, code);
  });
}

test('the API can pin blobs, show why they are retained and preview garbage collection', async () => {
  const { request } = testServer();
  const { cid } = blobStoredSchema.parse(
    (
      await request({
        method: 'POST',
        url: '/api/v1/blobs',
        headers: octets,
        payload: Buffer.from('to be pinned'),
      })
    ).json(),
  );
  const listed = async (query: string): Promise<unknown> => {
    const found = blobListSchema
      .parse((await request({ url: `/api/v1/blobs${query}` })).json())
      .blobs.find((blob) => blob.cid === cid);
    return [found?.pinned, found?.standing];
  };
  assert.deepEqual(await listed('?standing=true'), [false, 'kept']);
  assert.deepEqual((await request({ method: 'POST', url: `/api/v1/blobs/${cid}:pin` })).json(), {
    cid,
    pinned: true,
  });
  assert.deepEqual(await listed(''), [true, null]);
  assert.deepEqual(await listed('?standing=true'), [true, 'pinned']);
  assert.deepEqual((await request({ method: 'POST', url: `/api/v1/blobs/${cid}:unpin` })).json(), {
    cid,
    pinned: false,
  });
  const json = { 'content-type': 'application/json' };
  const sweep = blobSweepSchema.parse(
    (
      await request({
        method: 'POST',
        url: '/api/v1/blobs:gc',
        headers: json,
        payload: '{"dryRun":true}',
      })
    ).json(),
  );
  assert.deepEqual([sweep.dryRun, sweep.count], [true, 0]);
  assert.equal((await request({ method: 'POST', url: '/api/v1/blobs:eat' })).statusCode, 404);
  assert.equal(
    (
      await request({
        method: 'POST',
        url: '/api/v1/blobs:gc',
        headers: json,
        payload: '{"dry":true}',
      })
    ).statusCode,
    400,
  );
  assert.equal((await request({ method: 'DELETE', url: `/api/v1/blobs/${cid}` })).statusCode, 204);
  assert.equal(
    (await request({ method: 'POST', url: `/api/v1/blobs/${cid}:pin` })).statusCode,
    404,
  );
});

test('a batch upload stores small files under the same CIDs as single uploads', async () => {
  const { request } = testServer();
  const files = ['', 'one', 'two', 'one', 'x'.repeat(PACKED_BYTES_MAX)].map((text) =>
    Buffer.from(text),
  );
  const put = await request({
    method: 'POST',
    url: '/api/v1/blobs:pack',
    headers: octets,
    payload: Buffer.from(encodePack(files)),
  });
  assert.equal(put.statusCode, 201);
  const { blobs } = blobPackSchema.parse(put.json());
  assert.deepEqual(
    blobs.map(({ size }) => size),
    files.map(({ byteLength }) => byteLength),
  );
  for (const [at, { cid }] of blobs.entries()) {
    assert.ok(
      files[at]!.equals((await request({ url: `/api/v1/blobs/${cid}/content` })).rawPayload),
    );
    const alone = await request({
      method: 'POST',
      url: '/api/v1/blobs',
      headers: octets,
      payload: files[at]!,
    });
    assert.equal(blobStoredSchema.parse(alone.json()).cid, cid);
  }
});

test('parses a batch upload regardless of chunk boundaries, and rejects truncated or oversized entries', async () => {
  const { request } = testServer();
  const whole = Buffer.from(encodePack([Buffer.from('first'), Buffer.from('second')]));
  const send = (payload: Buffer): ReturnType<typeof request> =>
    request({ method: 'POST', url: '/api/v1/blobs:pack', headers: octets, payload });
  assert.equal(
    problemSchema.parse((await send(whole.subarray(0, -1))).json()).code,
    'REQUEST_INVALID',
  );
  assert.equal(
    problemSchema.parse((await send(whole.subarray(0, 2))).json()).code,
    'REQUEST_INVALID',
  );
  assert.equal(
    problemSchema.parse(
      (await send(Buffer.from(encodePack([Buffer.alloc(PACKED_BYTES_MAX + 1)])))).json(),
    ).code,
    'REQUEST_TOO_LARGE',
  );
  assert.deepEqual(blobPackSchema.parse((await send(Buffer.alloc(0))).json()), { blobs: [] });
  const pieces = (async function* () {
    for (const byte of whole) yield Buffer.from([byte]);
  })();
  assert.deepEqual(
    (await sharedBlobs().putPack(pieces)).map(({ size }) => size),
    [5, 6],
  );
});

test('a batch download returns small files in order, and rejects large ones', async () => {
  const { request } = testServer();
  const files = ['three', '', 'one', 'three'].map((text) => Buffer.from(text));
  const { blobs } = blobPackSchema.parse(
    (
      await request({
        method: 'POST',
        url: '/api/v1/blobs:pack',
        headers: octets,
        payload: Buffer.from(encodePack(files)),
      })
    ).json(),
  );
  const read = (cids: readonly unknown[]): ReturnType<typeof request> =>
    request({
      method: 'POST',
      url: '/api/v1/blobs:read',
      headers: { 'content-type': 'application/json' },
      payload: JSON.stringify({ cids }),
    });
  const answer = await read(blobs.map(({ cid }) => cid));
  assert.deepEqual(
    [answer.statusCode, answer.headers['content-type']],
    [200, 'application/octet-stream'],
  );
  const back: Uint8Array[] = [];
  for await (const bytes of unpacked(Readable.from([answer.rawPayload]))) back.push(bytes);
  assert.deepEqual(
    back.map((bytes) => Buffer.from(bytes)),
    files,
  );
  const large = await request({
    method: 'POST',
    url: '/api/v1/blobs',
    headers: octets,
    payload: Buffer.alloc(PACKED_BYTES_MAX + 1),
  });
  const { cid } = blobStoredSchema.parse(large.json());
  const refused = await read([blobs[0]!.cid, cid]);
  assert.deepEqual(
    [refused.statusCode, problemSchema.parse(refused.json()).code],
    [413, 'REQUEST_TOO_LARGE'],
  );
  for (const wrong of [[], ['film'], [7], Array.from({ length: PACK_FILES_MAX + 1 }, () => cid)])
    assert.equal((await read(wrong)).statusCode, 400, JSON.stringify(wrong).slice(0, 80));
});

test('builds a file list from stored blobs, and rejects invalid paths', async () => {
  const { request, api } = testServer({ compile: compileTextWith(sharedBlobs()) });
  const put = async (text: string): Promise<string> =>
    (await request({ method: 'POST', url: '/api/v1/blobs', headers: octets, payload: text })).json<{
      cid: string;
    }>().cid;
  const [one, two] = [await put('one'), await put('more')];
  const list = (files: readonly object[]) =>
    request({ method: 'POST', url: '/api/v1/blobs:list', payload: { files } });
  const listed = await list([
    { path: 'b/two.txt', cid: two },
    { path: 'one.sh', cid: one, executable: true },
  ]);
  assert.equal(listed.statusCode, 201);
  const { cid } = listed.json<{ cid: string }>();
  const { files } = (await request({ url: `/api/v1/blobs/${cid}/files` })).json<{
    files: readonly { path: string; size: number; executable: boolean }[];
  }>();
  assert.deepEqual(
    files.map(({ path, size, executable }) => [path, size, executable]),
    [
      ['b/two.txt', 4, false],
      ['one.sh', 3, true],
    ],
  );
  const pipeline =
    "params: { photos: { type: files } }\nmodules: { a: { run: x, inputs: { IN: '${{ params.photos }}' } } }";
  const run = await request({
    method: 'POST',
    url: '/api/v1/runs',
    payload: { pipeline, params: { photos: { cid } } },
  });
  assert.equal(run.statusCode, 202, run.body);
  assert.equal((api.submitted[0]!.params['photos'] as { cid: string }).cid, cid);
  const sound = { path: 'a', cid: one };
  for (const [wrong, status] of [
    [[sound, sound], 400],
    [[sound, { path: 'a/b', cid: two }], 400],
    [[{ path: '../a', cid: one }], 400],
    [[{ path: 'a', cid: one.slice(0, -1) }], 400],
    [[], 400],
    [[{ path: 'a', cid: 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy' }], 404],
  ] as const)
    assert.equal((await list(wrong)).statusCode, status, JSON.stringify(wrong));
});

test('serves a download as an attachment with the requested name', async () => {
  const { request } = testServer();
  const put = await request({
    method: 'POST',
    url: '/api/v1/blobs',
    headers: octets,
    payload: '<script>alert(1)</script>',
  });
  const { cid } = blobStoredSchema.parse(put.json());
  const url = `/api/v1/blobs/${cid}/content`;
  for (const [name, expected] of [
    ['', 'attachment'],
    ['page.html', `attachment; filename="page.html"; filename*=UTF-8''page.html`],
    [
      'a "b"/ü%.txt',
      `attachment; filename="a _b____.txt"; filename*=UTF-8''a%20%22b%22_%C3%BC%25.txt`,
    ],
  ] as const) {
    const { headers } = await request({ url: `${url}?name=${encodeURIComponent(name)}` });
    assert.equal(headers['content-disposition'], expected);
    assert.equal(headers['content-type'], 'application/octet-stream');
    assert.equal(headers['x-content-type-options'], 'nosniff');
  }
  assert.equal((await request({ url: `${url}?name=a%0Db` })).statusCode, 400);
  assert.equal((await request({ url: `${url}?as=zip` })).statusCode, 400);
});

test('a set of stored files can be downloaded as a single archive', async () => {
  const { request } = testServer();
  const files = [];
  for (const [path, text] of [
    ['a/one.txt', 'one'],
    ['two.txt', 'two'],
  ] as const) {
    const put = await request({
      method: 'POST',
      url: '/api/v1/blobs',
      headers: octets,
      payload: text,
    });
    files.push({ path, cid: blobStoredSchema.parse(put.json()).cid });
  }
  const listed = await request({ method: 'POST', url: '/api/v1/blobs:list', payload: { files } });
  const { cid } = blobStoredSchema.parse(listed.json());
  const answer = await request({ url: `/api/v1/blobs/${cid}/content?as=zip&name=photos` });
  assert.equal(answer.statusCode, 200);
  assert.equal(answer.headers['content-length'], String(answer.rawPayload.length));
  assert.match(String(answer.headers['content-disposition']), /filename="photos\.zip"/);
  for (const part of ['photos/a/one.txt', 'photos/two.txt', 'PK\u0005\u0006'])
    assert.ok(answer.rawPayload.includes(part), part);
});

/**
 * A thread parses submissions exactly as the main thread would, including errors, and exceeding its
 * limits does not affect the node.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../../src/errors.ts';
import { compileTextWith } from '../../../src/io/submissions/compile-text.ts';
import { parseSubmission, specOfSubmission } from '../../../src/http/submissions/read.ts';
import { SubmissionThreads } from '../../../src/http/submissions/threads.ts';
import type { BlobPlace } from '../../../src/pipeline/files/params/param-files.ts';
import { decodeSpec } from '../../../src/protocol/spec-codec.ts';
import { fakeSpec } from '../../support/fake-node.ts';

const cid = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy';
const place = {
  fetch: async (name: string) => {
    if (name === cid) return { cid, size: 5 };
    throw new SkeinError('BLOB_NOT_FOUND', `nobody has ${name}`);
  },
} as unknown as BlobPlace;

const body = (value: unknown): Uint8Array<ArrayBuffer> =>
  new TextEncoder().encode(typeof value === 'string' ? value : JSON.stringify(value));

const readHere = async (bytes: Uint8Array): Promise<RunSpec> =>
  specOfSubmission(parseSubmission(bytes), compileTextWith(place));

const withFile =
  'params: { src: { type: file } }\nmodules: { a: { run: a, inputs: { SRC: "${{ params.src }}" } } }\n';

test('a worker thread parses a submission the same way as the main thread [full]', async () => {
  const threads = new SubmissionThreads({ place });
  const bodies: readonly unknown[] = [
    { spec: fakeSpec() },
    { pipeline: 'modules: { a: { run: "true" } }', priority: 9 },
    { pipeline: withFile, params: { src: { cid, name: 'a.txt' } } },
    // Errors must have the same message, code, positions and hints.
    { pipeline: 'modules:\n  a: { rnu: "true" }\n', file: 'x.yaml' },
    { pipeline: 'modules: [', params: {} },
    { pipeline: withFile, params: { src: 'blob:bafyother' } },
    { spec: { ...fakeSpec(), modules: [] } },
    '{"a":',
    '{"__proto__": {}}',
    '',
  ];
  try {
    for (const each of bodies) {
      const bytes = body(each);
      const here = await readHere(bytes).catch((error: unknown) => error);
      const there = await threads.read(bytes).catch((error: unknown) => error);
      if (isSkeinError(here)) {
        assert.ok(isSkeinError(there), JSON.stringify(each));
        assert.deepEqual(
          [there.code, there.message, there.data],
          [here.code, here.message, JSON.parse(JSON.stringify(here.data))],
        );
      } else {
        assert.ok(!(there instanceof Error), String(there));
        const spec = decodeSpec((there as { bytes: Uint8Array }).bytes);
        assert.deepEqual(spec, here);
        assert.equal('src' in (there as { params: object }).params, 'src' in spec.params);
      }
    }
  } finally {
    threads.close();
  }
});

const large = {
  pipeline: `modules:\n${Array.from({ length: 30_000 }, (_, i) => `  m${i}: { run: "true" }`).join('\n')}`,
};

test('the parser rejects a submission that exceeds the time or memory limit [full]', async () => {
  for (const [limits, why] of [
    [{ readMsMax: 300 }, /longer than 0\.3 s/],
    [{ memoryMibMax: 40 }, /more than 40 MiB of memory/],
  ] as const) {
    const threads = new SubmissionThreads({ place, ...limits });
    try {
      await assert.rejects(threads.read(body(large)), (error) => {
        assert.ok(isSkeinError(error, 'REQUEST_TOO_LARGE'), String(error));
        assert.match(error.message, why);
        return true;
      });
      if ('memoryMibMax' in limits)
        assert.ok((await threads.read(body({ spec: fakeSpec() }))).bytes.byteLength > 0);
    } finally {
      threads.close();
    }
  }
});

test('rejects pending submissions when the node stops', async () => {
  const threads = new SubmissionThreads({ place });
  const waiting = [1, 2, 3].map(() => threads.read(body({ spec: fakeSpec() })));
  threads.close();
  for (const each of waiting)
    await assert.rejects(each, (error) => isSkeinError(error, 'NODE_STOPPING'));
});

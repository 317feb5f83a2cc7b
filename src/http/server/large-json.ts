/**
 * Streams large JSON responses, which may list 100,000 modules, in slices and with backpressure.
 */
import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { jsonPieces } from '../../core/lib/json-pieces.ts';
import { Slice, STEPS_PER_SLICE } from '../../core/lib/slice.ts';
import { paced } from '../../io/pace.ts';

const CHUNK_LENGTH = 64 * 1024;

/** Yields `value` as JSON in chunks of about 64 KiB. */
export async function* jsonChunks(value: unknown): AsyncGenerator<Buffer, void, void> {
  const slice = new Slice(STEPS_PER_SLICE);
  let text = '';
  for (const piece of jsonPieces(value, slice)) {
    if (piece === undefined) {
      await paced(STEPS_PER_SLICE);
      slice.refill(STEPS_PER_SLICE);
    } else if ((text += piece).length >= CHUNK_LENGTH) {
      yield Buffer.from(text);
      text = '';
    }
  }
  if (text !== '') yield Buffer.from(text);
}

export function sendLarge(reply: FastifyReply, value: unknown): FastifyReply {
  return reply
    .type('application/json; charset=utf-8')
    .send(Readable.from(jsonChunks(value), { objectMode: false }));
}

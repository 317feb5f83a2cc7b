/** The request to measure a link and its result, as they appear in the API and between nodes. */
import * as z from 'zod';
import { BENCH_BYTES_MAX, BENCH_BYTES_MIN, BENCH_MS_MAX, BENCH_MS_MIN } from './limits.ts';

const node = z.string().min(1).max(128);

export const linkRequestSchema = z
  .strictObject({
    from: node.meta({ description: 'ID of the node that sends the data' }),
    to: node.meta({ description: 'ID of the node that receives it' }),
    durationMs: z.int().min(BENCH_MS_MIN).max(BENCH_MS_MAX).meta({
      description: 'How long to send data',
    }),
    bytesMax: z.int().min(BENCH_BYTES_MIN).max(BENCH_BYTES_MAX).meta({
      description: 'The most bytes to send',
    }),
  })
  .meta({
    examples: [{ from: '12D3KooWA', to: '12D3KooWB', durationMs: 1000, bytesMax: 2 ** 26 }],
  });

const amount = z.number().min(0);

export const linkResultSchema = z
  .strictObject({
    status: z.enum(['measured', 'unreachable', 'busy', 'failed']).meta({
      description:
        '`busy`: the receiver is measuring another link. `failed`: the transfer broke off or stalled',
    }),
    figures: z
      .strictObject({
        transport: z.enum(['tcp', 'websocket', 'relay']),
        roundTripMs: amount.meta({ description: 'The median on the idle link' }),
        bytesPerSecond: amount,
        bytes: amount.meta({ description: 'The number of bytes that were sent' }),
      })
      .exactOptional()
      .meta({ description: 'Present if the link was measured' }),
  })
  .meta({ id: 'LinkMeasurement' });

export type LinkRequest = z.infer<typeof linkRequestSchema>;
export type LinkResult = z.infer<typeof linkResultSchema>;
export type LinkFigures = NonNullable<LinkResult['figures']>;

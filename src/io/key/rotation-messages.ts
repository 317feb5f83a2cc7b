/** The messages of a key rotation. They travel on encrypted connections, and never in the log. */
import * as z from 'zod';
import { rotationSchema } from './keyring.ts';

/** Keys are named by their fingerprints, except for the new key in `prepare`. */
export const requestSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('state') }),
  z.object({ type: z.literal('prepare'), from: z.string(), rotation: rotationSchema }),
  z.object({ type: z.literal('commit'), to: z.string() }),
  z.object({ type: z.literal('abort'), to: z.string() }),
]);

export const answerSchema = z.object({
  /** Why the request was refused, or ''. */
  problem: z.string(),
  /** The fingerprint of the node's key, after the request. */
  current: z.string(),
  /** The fingerprint of the new key of a rotation that the node is coordinating, or ''. */
  coordinating: z.string(),
  /** The variable or file that still gives the node an earlier key, or ''. */
  staleSource: z.string(),
  /** The variable or file whose HTTP token stays valid, or ''. A node of level 10 replaces none. */
  keptToken: z.string().default('http.token or SKEIN_HTTP_TOKEN'),
});

export type RotationRequest = z.output<typeof requestSchema>;
export type RotationAnswer = z.output<typeof answerSchema>;

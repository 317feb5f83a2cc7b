/** The schema of the events in a client history. */
import { z } from 'zod';

const name = z.string().min(1).max(1000);

export const call = z.discriminatedUnion('type', [
  /**
   * `replaceable`: another run may cancel it, since both are of one `concurrency` group. `cleansUp`: it has conditions, and
   * may live on after a cancel.
   */
  z.strictObject({
    type: z.literal('submit'),
    key: name,
    replaceable: z.literal(true).exactOptional(),
    cleansUp: z.literal(true).exactOptional(),
  }),
  z.strictObject({ type: z.literal('cancel'), run: name }),
  /** `session`: one client at one process of one node. Stale (`local`) reads promise something within a session only. */
  z.strictObject({
    type: z.literal('read'),
    run: name,
    consistency: z.enum(['strong', 'local']),
    session: name,
  }),
  /** Returns when the run has ended. */
  z.strictObject({ type: z.literal('result'), run: name }),
]);

/** `modules`: in the order of the pipeline, '' while open, then `moduleResult`; empty when the answer does not tell. */
export const view = z.strictObject({
  type: z.literal('run'),
  phase: z.enum(['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled']),
  modules: z.array(z.string()),
  /** A merge cancelled it because of a run that another cell had made of the same request. */
  twin: z.literal(true).exactOptional(),
});

export const reply = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('accepted'), run: name, duplicate: z.boolean() }),
  z.strictObject({ type: z.literal('cancelled') }),
  /** RUN_FINAL: it had ended before. */
  z.strictObject({ type: z.literal('final') }),
  /** RUN_NOT_FOUND. */
  z.strictObject({ type: z.literal('unknownRun') }),
  view,
]);

const head = { at: z.number(), client: name, op: z.int().min(0) };
export const event = z.discriminatedUnion('event', [
  z.strictObject({ ...head, event: z.literal('invoke'), call }),
  z.strictObject({ ...head, event: z.literal('return'), reply }),
  /** No answer that says what happened: outcome unknown. An operation without an end is the same. */
  z.strictObject({ ...head, event: z.literal('lost'), why: z.string() }),
]);

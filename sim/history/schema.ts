/** The schema of the events in a client history. */
import { z } from 'zod';

const name = z.string().min(1).max(1000);

export const call = z.discriminatedUnion('type', [
  /**
   * `replaceable` means that another run of the same `concurrency` group may cancel the run.
   * `cleansUp` means that the run has conditions and may continue after a cancel.
   */
  z.strictObject({
    type: z.literal('submit'),
    key: name,
    replaceable: z.literal(true).exactOptional(),
    cleansUp: z.literal(true).exactOptional(),
  }),
  z.strictObject({ type: z.literal('cancel'), run: name }),
  /**
   * `session` identifies one process of one node. Stale (`local`) reads are ordered only within a
   * client's session.
   */
  z.strictObject({
    type: z.literal('read'),
    run: name,
    consistency: z.enum(['strong', 'local']),
    session: name,
  }),
  /** Waits until the run has ended. */
  z.strictObject({ type: z.literal('result'), run: name }),
]);

/**
 * A run as a client sees it. `modules` has one `moduleResult` per module in pipeline order ('' if
 * unfinished), and is empty if the reply omits modules.
 */
export const view = z.strictObject({
  type: z.literal('run'),
  phase: z.enum(['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled']),
  modules: z.array(z.string()),
  /** Set if a merge cancelled the run as a duplicate of another cell's run for the same request. */
  twin: z.literal(true).exactOptional(),
});

export const reply = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('accepted'), run: name, duplicate: z.boolean() }),
  z.strictObject({ type: z.literal('cancelled') }),
  /** The error RUN_FINAL: the run had already ended. */
  z.strictObject({ type: z.literal('final') }),
  /** The error RUN_NOT_FOUND. */
  z.strictObject({ type: z.literal('unknownRun') }),
  view,
]);

const head = { at: z.number(), client: name, op: z.int().min(0) };
export const event = z.discriminatedUnion('event', [
  z.strictObject({ ...head, event: z.literal('invoke'), call }),
  z.strictObject({ ...head, event: z.literal('return'), reply }),
  /** The outcome is unknown. An operation without any end event is treated the same way. */
  z.strictObject({ ...head, event: z.literal('lost'), why: z.string() }),
]);

/**
 * A client history: each request, its time and its reply. The simulator keeps it in memory. Real
 * clients write it as JSON lines, one event per line, in chronological order.
 *
 * ```text
 * {"at":12.5,"client":"c1","op":7,"event":"invoke","call":{"type":"submit","key":"0198…"}}
 * {"at":14.1,"client":"c1","op":7,"event":"return","reply":{"type":"accepted","run":"k3fd-…","duplicate":false}}
 * {"at":15.0,"client":"c2","op":8,"event":"invoke","call":{"type":"read","run":"k3fd-…","consistency":"strong","session":"n2.1"}}
 * {"at":99.0,"client":"c2","op":8,"event":"lost","why":"NO_LEADER"}
 * ```
 */
import type { z } from 'zod';
import type { call, reply, view } from './schema.ts';

export type Call = Readonly<z.infer<typeof call>>;
export type ObservedRun = Readonly<Omit<z.infer<typeof view>, 'modules'>> & {
  readonly modules: readonly string[];
};
export type Reply = Readonly<Exclude<z.infer<typeof reply>, { type: 'run' }>> | ObservedRun;
export type HistoryEvent =
  /** `at` is in ms, on any clock that all events of the history share. */
  | {
      readonly at: number;
      readonly client: string;
      readonly op: number;
      readonly event: 'invoke';
      readonly call: Call;
    }
  | {
      readonly at: number;
      readonly client: string;
      readonly op: number;
      readonly event: 'return';
      readonly reply: Reply;
    }
  | {
      readonly at: number;
      readonly client: string;
      readonly op: number;
      readonly event: 'lost';
      readonly why: string;
    };

/**
 * A call and its reply. Operations are ordered by their positions in the history, not by
 * timestamps.
 */
export interface ClientOperation {
  readonly client: string;
  readonly op: number;
  readonly call: Call;
  readonly invokedAt: number;
  readonly invokedMs: number;
  /** The reply, or undefined if the outcome is unknown. */
  readonly answer:
    | { readonly reply: Reply; readonly returnedAt: number; readonly returnedMs: number }
    | undefined;
}

/**
 * Merges the histories of several recorders that share a clock. At equal timestamps invocations
 * come first, so that the operations count as concurrent.
 */
export function mergeHistories(histories: readonly (readonly HistoryEvent[])[]): HistoryEvent[] {
  if (histories.length === 1) return [...histories[0]!];
  const all = histories.flatMap((events, recorder) =>
    events.map((one) => ({ ...one, client: `${one.client}/${recorder}` })),
  );
  return all.toSorted(
    (a, b) => a.at - b.at || Number(a.event !== 'invoke') - Number(b.event !== 'invoke'),
  );
}

/**
 * Pairs invocations with replies.
 * @throws SyntaxError if an operation ends without starting, or starts or ends twice.
 */
export function operationsOf(events: readonly HistoryEvent[]): ClientOperation[] {
  const begun = new Map<string, ClientOperation>();
  const ended = new Set<string>();
  for (const [position, one] of events.entries()) {
    const { at, client, op } = one;
    const id = `${client} ${op}`;
    const before = begun.get(id);
    const wrong = (what: string): SyntaxError =>
      new SyntaxError(`event ${position + 1}: operation ${op} of ${client} ${what}`);
    if (one.event === 'invoke') {
      if (before !== undefined) throw wrong('starts twice');
      begun.set(id, {
        client,
        op,
        call: one.call,
        invokedAt: position,
        invokedMs: at,
        answer: undefined,
      });
      continue;
    }
    if (before === undefined) throw wrong('ends without starting');
    if (ended.has(id)) throw wrong('ends twice');
    ended.add(id);
    if (one.event === 'return')
      begun.set(id, {
        ...before,
        answer: { reply: one.reply, returnedAt: position, returnedMs: at },
      });
  }
  return [...begun.values()];
}

/** Formats an operation, for example `c1 at 12.5–14.1 ms: submit 0198… → accepted k3fd-…`. */
export function describeOperation({
  client,
  call: asked,
  invokedMs,
  answer,
}: ClientOperation): string {
  const { type, ...rest } = asked;
  const words = Object.values(rest).join(' ');
  if (answer === undefined)
    return `${client} from ${invokedMs.toFixed(1)} ms: ${type} ${words} → outcome unknown`;
  const { type: kind, ...told } = answer.reply;
  const details =
    'modules' in told
      ? `${told.phase}${told.modules.length === 0 ? '' : ` [${told.modules.map((one) => one || '·').join(', ')}]`}`
      : Object.entries(told)
          .map(([key, value]) => `${key}=${value}`)
          .join(' ');
  return `${client} at ${invokedMs.toFixed(1)}–${answer.returnedMs.toFixed(1)} ms: ${type} ${words} → ${kind}${details === '' ? '' : ` ${details}`}`;
}

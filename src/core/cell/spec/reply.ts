/** What applying a command gives. */
import type { ErrorCode } from '../../../errors.ts';
import {
  choice,
  flag,
  prose,
  struct,
  text,
  union,
  values,
  whole,
  type Infer,
} from '../../../records/shape.ts';
import { CLAIMS_PER_BATCH_MAX, type RunId } from '../../lib/ids.ts';
import { ITEMS_PER_ENTRY_MAX, NAME_LENGTH_MAX } from './limits.ts';
import type { CellEvent } from './events.ts';

/** Characters of the message of an error that another node is told. */
const MESSAGE_LENGTH_MAX = 4096;

const count = whole(0, Number.MAX_SAFE_INTEGER);

/**
 * What became of a result. `accepted`: it is recorded. `duplicate`: one was recorded before, and stands. `stale`: it is
 * refused, since its claim or its generation has been followed by another. `unknown`: there is no such run. `needCopies`:
 * it is neither recorded nor refused, and is to be sent again when more nodes have its files.
 */
export const resultVerdict = choice('accepted', 'duplicate', 'stale', 'unknown', 'needCopies');

/** The stored answer to a command, returned to whoever proposed it. */
export const replyShape = union({
  ok: struct({}),
  session: struct({ session: count }),
  run: struct({ run: count, runId: text<RunId>(NAME_LENGTH_MAX), duplicate: flag }),
  /** One verdict for each item of a `results` command, in its order. */
  results: struct({ verdicts: values(resultVerdict, ITEMS_PER_ENTRY_MAX) }),
  /**
   * One fence for each claim, in its order; 0 for a claim that was refused, since the module is taken, the session
   * gone or the room used.
   */
  claims: struct({ fences: values(count, CLAIMS_PER_BATCH_MAX) }),
  error: struct({ code: text(NAME_LENGTH_MAX), message: prose(MESSAGE_LENGTH_MAX) }),
});

export type ResultVerdict = Infer<typeof resultVerdict>;
export type Reply = Infer<typeof replyShape>;

export interface Applied {
  readonly reply: Reply;
  readonly events: CellEvent[];
}

export const ok: Reply = { type: 'ok' };

export function refuse(code: ErrorCode, message: string): Reply {
  return { type: 'error', code, message };
}

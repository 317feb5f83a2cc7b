import type { CellState } from '../../core/cell/state/state.ts';
import type { SkeinError } from '../../errors.ts';
import type { LeaderHint, WriteRequest } from '../../protocol/messages.ts';
import type { Read } from '../client/queries.ts';
import type { NodeContext } from '../context.ts';

/** The parts of `NodeRuntime` that secrets need. */
export interface SecretsHost {
  readonly context: NodeContext;
  readonly cell: string;
  readonly hasQuorum: boolean;
  readonly replica: { readonly state: CellState } | undefined;
  leaderHint(): LeaderHint;
  readonly read: Read;
  write(request: WriteRequest, done: (error: SkeinError | undefined) => void): void;
}

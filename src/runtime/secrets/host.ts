import type { Json } from '../../core/cell/spec/types.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import type { SkeinError } from '../../errors.ts';
import type { LeaderHint, WriteRequest } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { IsAbandoned } from '../client/gateway.ts';

/** The parts of `NodeRuntime` that secrets need. */
export interface SecretsHost {
  readonly context: NodeContext;
  readonly cell: string;
  readonly hasQuorum: boolean;
  readonly replica: { readonly state: CellState } | undefined;
  leaderHint(): LeaderHint;
  read(
    query: string,
    argument: Json,
    strong: boolean,
    done: (error: SkeinError | undefined, value?: Json) => void,
  ): void;
  write(
    request: WriteRequest,
    done: (error: SkeinError | undefined) => void,
    isAbandoned?: IsAbandoned,
  ): void;
}

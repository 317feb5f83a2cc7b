/** The reducer's rules for the log commands of HTTP workers. */
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { Applied } from '../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { LogIndex } from '../../../core/lib/ids.ts';
import { workerClaim, workerLog, workerReturn } from './worker-claims.ts';

export const workerRules = {
  workerClaim: (state: CellState, command: CommandOf<'workerClaim'>, index: LogIndex): Applied =>
    workerClaim(state, index, command),
  workerReturn,
  workerLog,
};

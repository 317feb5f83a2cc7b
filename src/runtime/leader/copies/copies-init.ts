/** The dependencies shared by the leader's components that replicate files. */
import type { Command } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { CopyRequests } from '../../blobs/copy-requests.ts';
import type { RateTo } from '../../blobs/links/slow-nodes.ts';
import type { NodeContext } from '../../context.ts';

export interface CopiesInit {
  readonly context: NodeContext;
  readonly requests: Pick<CopyRequests, 'ask'>;
  readonly state: () => CellState;
  readonly rateTo?: RateTo;
  readonly propose: (command: Command) => void;
  readonly stamp: () => number;
}

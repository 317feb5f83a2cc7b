/** The dependencies shared by the leader's components that replicate files. */
import type { Command } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { CopyRequests } from '../../blobs/copy-requests.ts';
import type { RateTo } from '../../blobs/links/slow-nodes.ts';
import type { NodeContext } from '../../context.ts';
import type { SpreadCopies } from '../repair/spread-copies.ts';

export interface CopiesInit {
  readonly context: NodeContext;
  readonly requests: Pick<CopyRequests, 'ask' | 'recentKeepers'>;
  readonly state: () => CellState;
  /** Copies the lists that are spread over several nodes. Without it, no list is spread. */
  readonly spread?: Pick<SpreadCopies, 'begin' | 'covers'>;
  readonly rateTo?: RateTo;
  readonly propose: (command: Command) => void;
  readonly stamp: () => number;
}

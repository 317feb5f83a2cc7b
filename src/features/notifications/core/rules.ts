/** The reducer's rules for the log commands of notifications. */
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { Applied } from '../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { alert } from './causes.ts';
import { notified } from './outbox.ts';
import { runProgress } from './run-progress.ts';
import { statusNotified } from './statuses.ts';
import { closeBursts } from './summaries.ts';

export const notificationRules = {
  // Commit statuses and notifications share this command.
  notified: (state: CellState, command: CommandOf<'notified'>): Applied =>
    statusNotified(state, command) ?? notified(state, command),
  closeBursts,
  alert,
  runProgress,
};

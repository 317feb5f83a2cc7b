/**
 * Warns about a module that outlasts its nodes, such as one that is longer than a batch allocation.
 * A node that stops costs the module neither an attempt nor a loss, so it could restart forever.
 */
import { sentence } from '../../spec/sentences.ts';
import { isForWorkers } from '../../state/accessors.ts';
import { appendWarning } from '../../state/notes/note-warnings.ts';
import type { ModuleRecord, PastExecution } from '../../state/state.ts';

/** The first execution may just have started late in its node's life. */
const INTERRUPTIONS_MIN = 2;
/** A claim that was requeued sooner than this has lost little work, or never started. */
const INTERRUPTED_MS_MIN = 5000;

/** Adds the warning to a note if the module has repeatedly lost all of its progress. */
export function withInterruptionWarning(module: ModuleRecord, note: string): string {
  const warning = interruptionWarning(module);
  return warning === '' ? note : appendWarning(note, warning);
}

/** Returns the warning, or '' if the module does not need it. */
export function interruptionWarning(module: ModuleRecord): string {
  const { past, checkpoint, staleFence } = module;
  if (past.length < INTERRUPTIONS_MIN || checkpoint !== null || isForWorkers(module)) return '';
  const interrupted = past.filter((one) => one.fence > staleFence && wasInterrupted(one));
  if (interrupted.length < INTERRUPTIONS_MIN) return '';
  const longestMs = Math.max(...interrupted.map(({ claimedAt, endedAt }) => endedAt - claimedAt));
  return sentence('keepsRestarting', { seconds: Math.ceil(longestMs / 1000) });
}

/** A stopping node reports no code for an execution that has printed nothing. */
function wasInterrupted({ end, code, claimedAt, endedAt }: PastExecution): boolean {
  const isStop = end === 'returned' && (code === 'NODE_STOPPING' || code === '');
  return isStop && endedAt - claimedAt >= INTERRUPTED_MS_MIN;
}

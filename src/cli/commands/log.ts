/**
 * `skein log check|recover`: inspects and repairs the Raft log of a stopped node. The
 * implementation is imported on demand, because it depends on much of the node's code.
 */
import type { CheckFlags, RecoverFlags } from './log-recovery.ts';
import { outputOption } from '../output/output.ts';
import { action, type AddVerb } from '../verb.ts';

export const addLog: AddVerb = (program, context) => {
  const log = program
    .command('log')
    .description('the log on the disk of a node (what modules printed: skein logs)');
  log
    .command('check [dir]')
    .description(
      'what can be read of the log in a data directory, and of those that were set aside',
    )
    .addOption(outputOption())
    .action(
      action(context, async (dir: string | undefined, flags: CheckFlags) =>
        (await import('./log-recovery.ts')).check(context.io, dir, flags),
      ),
    );
  log
    .command('recover [dir]')
    .description(
      'make a stopped node start with what can be read; also puts back what was set aside',
    )
    .option('--yes', 'do not ask')
    .option('--force', 'also if other machines may have copies: it becomes a cluster of its own')
    .action(
      action(context, async (dir: string | undefined, flags: RecoverFlags) =>
        (await import('./log-recovery.ts')).recover(context.io, dir, flags),
      ),
    );
};

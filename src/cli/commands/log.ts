/**
 * `skein log check|recover|set-aside`: inspects and repairs the Raft log of a stopped node. The
 * implementation is imported on demand, because it depends on much of the node's code.
 */
import { outputOption } from '../options.ts';
import { defineCommand } from '../command.ts';
import { recoverOptions } from './log-flags.ts';

const DIR_ARGUMENT =
  "The node's data directory (default: `SKEIN_DATA_DIR`, or the user's only data directory)";

const actions = () => import('./log-recovery.ts');

const check = defineCommand({
  usage: 'check [dir]',
  summary: 'Check a Raft log for damage',
  details: [
    'The report shows how many runs and results are readable, what is lost, and which other nodes have copies. Logs that were set aside are checked too. Nothing is changed. The exit code is 1 if the log is damaged.',
  ],
  arguments: { dir: DIR_ARGUMENT },
  examples: [['Check the log in a data directory', 'skein log check /var/lib/skein']],
  options: outputOption,
  run: async ({ io, flags }, dir) => (await actions()).check(io, dir, flags),
});

const recover = defineCommand({
  usage: 'recover [dir]',
  summary: 'Rebuild a damaged Raft log from its readable entries',
  details: [
    'The node must be stopped. The command shows what is readable and asks for confirmation. The damaged log is kept. To restore a log that was set aside, pass its `log-set-aside-TIME` directory.',
    'If other nodes may have a copy of the log, the command exits with code 6: start those nodes and then this one, and they repair it.',
  ],
  arguments: { dir: DIR_ARGUMENT },
  reference: 'src/cli/commands/log-recover.md',
  examples: [
    ['Recover the log of a single node', 'skein log recover /var/lib/skein'],
    [
      'Recover after all other nodes were permanently lost',
      'skein log recover /var/lib/skein --force --yes',
    ],
  ],
  options: recoverOptions,
  run: async ({ io, flags }, dir) => (await actions()).recover(io, dir, flags),
});

const setAside = defineCommand({
  usage: 'set-aside [dir]',
  summary: "Set a node's Raft log aside, so that it gets the leader's",
  details: [
    'Use this on a node that reports `state-differs`. First run `skein backup FILE` there, which saves the state that it has in memory. Then stop the node, run this command and start the node again. Keep the other nodes running, and repair one node at a time.',
    'If no majority shows which state is right, repair a node that is not the leader. If the condition returns, repair the leader. Pause the queue before you stop a leader that differs, and check the runs before you resume it.',
    'The old log stays in the data directory as `log-set-aside-TIME`. The log of the only voter is refused; a leader hands over its vote when it is stopped normally.',
  ],
  arguments: { dir: DIR_ARGUMENT },
  examples: [['Replace the state of a stopped node', 'skein log set-aside /var/lib/skein']],
  run: async ({ io }, dir) => (await import('./log-set-aside.ts')).setAside(io, dir),
});

export const logCommand = defineCommand({
  usage: 'log',
  summary: "Check and recover a node's Raft log",
  details: [
    'The Raft log holds the state of the cluster. For the output of modules, use `skein logs`.',
  ],
  subcommands: [check, recover, setAside],
});

/** `skein backup` and `skein restore`. The implementation is imported on demand. */
import { defineCommand } from '../../command.ts';
import { backupOptions, restoreOptions } from './flags.ts';

const actions = () => import('./backup-actions.ts');

export const backupCommand = defineCommand({
  usage: 'backup <file>',
  summary: 'Write a backup of a running cluster',
  details: [
    'The backup contains all runs and tables, the artifacts and logs of those runs and the files of triggers, whichever node stores them. It does not contain the cluster key, the configuration or dependency caches.',
    'The exit code is 1 if the backup was saved but may be incomplete, because nodes were unreachable.',
  ],
  arguments: { file: 'The file to write, which only you can read' },
  reference: 'src/cli/commands/service/backup.md',
  examples: [['Back up the cluster', 'skein backup cluster.backup']],
  options: backupOptions,
  run: async ({ io, flags }, file) => (await actions()).backup(io, file, flags),
});

export const restoreCommand = defineCommand({
  usage: 'restore <file>',
  summary: 'Rebuild a cluster from a backup, in an empty data directory',
  details: [
    'Start a node on the directory afterwards. It leads a cluster with the runs, tables and files of the backup, and other nodes can join it.',
    'Unfinished runs continue. Effectful runs, waiting jobs, and the runs that triggers start for earlier times and files are paused, because they may have run after the backup.',
  ],
  arguments: { file: 'A file that `skein backup` wrote' },
  reference: 'src/cli/commands/service/restore.md',
  examples: [
    ['Restore a cluster on a new host', 'skein restore cluster.backup'],
    ['Rehearse a restore', 'skein restore --rehearse --data-dir rehearsal cluster.backup'],
    ['Verify a backup', 'skein restore --check cluster.backup'],
  ],
  options: restoreOptions,
  run: async ({ io, flags }, file) => (await actions()).restore(io, file, flags),
});

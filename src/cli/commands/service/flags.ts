/** The options of `skein service`, `skein backup` and `skein restore`. */
import type { FlagsOf } from '../../flags.ts';
import { outputOption, readOptions, wholeNumber } from '../../options.ts';
import { DATA_DIR_DEFAULT } from './local-node.ts';

const SYSTEM = "Use the system's service, even if this user has one too";
const LOG_LINES_MAX = 1_000_000;

export const installOptions = {
  '--system': 'Set up a system service, which requires root (the default for root)',
  '--run-as <user>': 'Run the system service as this user (default: the user who ran sudo)',
  '--data-dir <dir>': `Use this data directory (${DATA_DIR_DEFAULT})`,
  '--isolate': 'Run modules as another user, and enforce their limits',
  '--no-isolate': 'End the isolation of an installed service',
  '--module-user <user>':
    'Run modules as this user with --isolate. The user is created if missing (default: skein-module)',
  '--replace': 'Stop a node that is running outside the service',
  '--print': 'Print the unit and change nothing',
};

export type InstallFlags = FlagsOf<typeof installOptions>;

export const statusOptions = { '--system': SYSTEM, ...outputOption };

export type StatusFlags = FlagsOf<typeof statusOptions>;

export const logsOptions = {
  '--system': SYSTEM,
  '-f, --follow': 'Keep printing new lines',
  '-n, --lines <n>': {
    help: 'Start with this many lines',
    parse: wholeNumber(0, LOG_LINES_MAX),
    default: 100,
  },
};

export type LogsFlags = FlagsOf<typeof logsOptions>;

export const scopeOptions = { '--system': SYSTEM };

export type ScopeFlags = FlagsOf<typeof scopeOptions>;

export const backupOptions = {
  '--force': 'Overwrite an existing file, once the new backup is complete',
  ...readOptions,
};

export type BackupFlags = FlagsOf<typeof backupOptions>;

export const restoreOptions = {
  '--data-dir <dir>': `Use this data directory (${DATA_DIR_DEFAULT})`,
  '--check': 'Verify the file and change nothing',
  '--rehearse': 'Create an isolated node that fires no triggers and notifies nobody',
};

export type RestoreFlags = FlagsOf<typeof restoreOptions>;

/** `skein service`: runs the node under systemd or launchd. The implementation is imported on demand. */
import { action, wholeNumber, type AddCommand } from '../../command.ts';
import { outputOption } from '../../output/output.ts';
import { DATA_DIR_DEFAULT } from './local-node.ts';
import type { InstallFlags, LogsFlags, ScopeFlags, StatusFlags } from './service-actions.ts';

const SYSTEM = "Use the system's service, even if this user has one too";
const LOG_LINES_MAX = 1_000_000;

const actions = () => import('./service-actions.ts');

export const addService: AddCommand = (program, context) => {
  const { io } = context;
  const service = program.command('service').document({
    summary: 'Run the node as a service that starts at boot',
    details: ['Linux uses systemd. macOS uses a launchd agent, which starts at login.'],
  });
  service
    .command('install')
    .document({
      summary: 'Set up and start the service',
      details: [
        'The service runs this program with your cluster key, data directory and configuration file. It records your `PATH`, your proxy variables and your `SKEIN_*` options, but never a secret where other users can read it. Run the command again to update and restart the service.',
        'If a node is already running in a terminal, it is left alone and the service starts at the next boot. With `--replace`, that node is drained and the service takes over.',
      ],
      examples: [
        ['Install the service for this user', 'skein service install'],
        ['Print a system unit without installing it', 'skein service install --system --print'],
      ],
    })
    .option('--system', 'Set up a system service, which requires root (the default for root)')
    .option(
      '--run-as <user>',
      'Run the system service as this user (default: the user who ran sudo)',
    )
    .option('--data-dir <dir>', `Use this data directory (${DATA_DIR_DEFAULT})`)
    .option('--replace', 'Stop a node that is running outside the service')
    .option('--print', 'Print the unit and change nothing')
    .action(action(context, async (flags: InstallFlags) => (await actions()).install(io, flags)));
  service
    .command('status')
    .document({
      summary: 'Show whether the service is running and starts at boot',
      details: ['The exit code is 1 if the service is not running or not installed.'],
      examples: [['Check the service', 'skein service status']],
    })
    .option('--system', SYSTEM)
    .addOption(outputOption())
    .action(action(context, async (flags: StatusFlags) => (await actions()).status(io, flags)));
  service
    .command('logs')
    .document({
      summary: "Print the node's log",
      details: ['For the output of modules, use `skein logs`.'],
      examples: [['Follow the log', 'skein service logs --follow']],
    })
    .option('--system', SYSTEM)
    .option('-f, --follow', 'Keep printing new lines')
    .option('-n, --lines <n>', 'Start with this many lines', wholeNumber(0, LOG_LINES_MAX), 100)
    .action(action(context, async (flags: LogsFlags) => (await actions()).logs(io, flags)));
  service
    .command('uninstall')
    .document({
      summary: 'Stop and remove the service',
      details: ['The data directory, the cluster key and the configuration file are kept.'],
      examples: [['Remove the service', 'skein service uninstall']],
    })
    .option('--system', SYSTEM)
    .action(action(context, async (flags: ScopeFlags) => (await actions()).uninstall(io, flags)));
};

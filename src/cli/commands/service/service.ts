/** `skein service`: runs the node under systemd or launchd. The implementation is imported on demand. */
import { defineCommand } from '../../command.ts';
import { installOptions, statusOptions, logsOptions, scopeOptions } from './flags.ts';

const actions = () => import('./service-actions.ts');

const install = defineCommand({
  usage: 'install',
  summary: 'Set up and start the service',
  details: [
    'The service runs this program with your cluster key, data directory and configuration file. It records your `PATH`, your proxy variables and your `SKEIN_*` options, but never a secret where other users can read it. Run the command again to update and restart the service.',
    '`--isolate` sets up a system service whose modules cannot read the cluster key or control the node. A reinstall keeps it.',
    'If a node is already running in a terminal, it is left alone and the service starts at the next boot. With `--replace`, that node is drained and the service takes over.',
  ],
  reference: 'src/cli/commands/service/service-install.md',
  examples: [
    ['Install the service for this user', 'skein service install'],
    ['Set up a node that a team shares', 'skein service install --system --isolate'],
    ['Print a system unit without installing it', 'skein service install --system --print'],
  ],
  options: installOptions,
  run: async ({ io, flags }) => (await actions()).install(io, flags),
});

const status = defineCommand({
  usage: 'status',
  summary: 'Show whether the service is running and starts at boot',
  details: ['The exit code is 1 if the service is not running or not installed.'],
  examples: [['Check the service', 'skein service status']],
  options: statusOptions,
  run: async ({ io, flags }) => (await actions()).status(io, flags),
});

const logs = defineCommand({
  usage: 'logs',
  summary: "Print the node's log",
  details: ['For the output of modules, use `skein logs`.'],
  examples: [['Follow the log', 'skein service logs --follow']],
  options: logsOptions,
  run: async ({ io, flags }) => (await actions()).logs(io, flags),
});

const uninstall = defineCommand({
  usage: 'uninstall',
  summary: 'Stop and remove the service',
  details: [
    'The data directory, the cluster key, the configuration file and the module user are kept.',
  ],
  examples: [['Remove the service', 'skein service uninstall']],
  options: scopeOptions,
  run: async ({ io, flags }) => (await actions()).uninstall(io, flags),
});

export const serviceCommand = defineCommand({
  usage: 'service',
  summary: 'Run the node as a service that starts at boot',
  details: ['Linux uses systemd. macOS uses a launchd agent, which starts at login.'],
  reference: 'src/cli/commands/service/service.md',
  subcommands: [install, status, logs, uninstall],
});

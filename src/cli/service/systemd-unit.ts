/** Writes the text of a systemd unit. */
import { basename } from 'node:path/posix';
import { MODULES_CGROUP, NODE_CGROUP } from '../../io/process-limits.ts';
import {
  CLONE_EXIT_CODES,
  GENERATED_MARK,
  RESTART_DELAY_S,
  SCRATCH_DIR,
  STOP_TIMEOUT_S,
  type ServiceDefinition,
} from './definition.ts';
import { withNotifyConnection } from './notify.ts';

const NOTIFY_FROM_CHILD = [
  '# The node reports that it is ready through a child process, systemd-notify.',
  'NotifyAccess=all',
];

const NOTIFY_FROM_NODE = [
  '# A notification can stop the service, so modules must not send any. Perl opens the socket',
  '# through which the node reports that it is ready, and then becomes the node.',
  'NotifyAccess=main',
];

/** systemd runs this script in the child group `.control` of a delegated unit. */
const KILL_GROUPS = [
  'own=$(sed -n s/^0:://p /proc/self/cgroup)',
  `for group in ${NODE_CGROUP} ${MODULES_CGROUP}`,
  'do file=/sys/fs/cgroup${own%/.control}/$group/cgroup.kill',
  '[ ! -e "$file" ] || echo 1 > "$file"',
  'done',
].join('; ');

const USER_CLEANUP = [
  "# A user's systemd cannot signal a process that was started with sudo, and cannot start the unit",
  '# again while that process lives. The kernel can kill it.',
  `ExecStopPost=-${commandLine(['/bin/sh', '-c', KILL_GROUPS])}`,
];

const ISOLATION = [
  '# The node switches to the module user, and manages the processes and files of that user.',
  '# Modules get none of these capabilities.',
  'AmbientCapabilities=CAP_SETUID CAP_SETGID CAP_KILL CAP_SYS_PTRACE CAP_CHOWN CAP_FOWNER CAP_DAC_OVERRIDE',
  '# Modules cannot gain rights through programs such as sudo.',
  'NoNewPrivileges=yes',
  `StateDirectory=${basename(SCRATCH_DIR)}`,
  'StateDirectoryMode=0755',
];

export function systemdUnit(
  { command, environment, secrets, user, isolates }: ServiceDefinition,
  secretsFile: string,
): string {
  const start = isolates === true ? withNotifyConnection(command, environment['PATH']) : command;
  const isSystem = user !== undefined;
  return [
    `# ${GENERATED_MARK}, which overwrites this file.`,
    `# To change a setting, run: systemctl ${isSystem ? '' : '--user '}edit skein`,
    '[Unit]',
    'Description=Skein node',
    // A user's service manager has no network target. The node keeps dialling until the network is up.
    ...(isSystem ? ['Wants=network-online.target', 'After=network-online.target'] : []),
    'StartLimitIntervalSec=0',
    '',
    '[Service]',
    'Type=notify',
    ...(isolates === true ? NOTIFY_FROM_NODE : NOTIFY_FROM_CHILD),
    ...(isSystem ? [`User=${user}`] : []),
    `ExecStart=${commandLine(start)}`,
    ...Object.entries(environment).map(
      ([name, value]) => `Environment=${quoted(`${name}=${value}`)}`,
    ),
    ...(secrets === undefined ? [] : [`EnvironmentFile=-${secretsFile.replaceAll('%', '%%')}`]),
    'SyslogIdentifier=skein',
    'Restart=on-failure',
    '# A node that is a copy of a running one stays stopped.',
    `RestartPreventExitStatus=${CLONE_EXIT_CODES.systemd}`,
    `RestartSec=${RESTART_DELAY_S}`,
    '# Only the node receives SIGTERM, so that it can drain its modules.',
    'KillMode=mixed',
    `TimeoutStopSec=${STOP_TIMEOUT_S}`,
    '# A module that runs out of memory must not stop the node.',
    'OOMPolicy=continue',
    '# The node gives each module a cgroup.',
    'Delegate=yes',
    ...(isSystem ? [] : USER_CLEANUP),
    ...(isolates === true ? ISOLATION : []),
    '',
    '[Install]',
    `WantedBy=${isSystem ? 'multi-user' : 'default'}.target`,
    '',
  ].join('\n');
}

/** Returns a drop-in that lets a host start the unit. If a unit has any, other hosts do not start it. */
export function hostDropIn(host: string): string {
  return `# ${GENERATED_MARK}.\n[Unit]\nConditionHost=|${host}\n`;
}

/** Returns the text of an `EnvironmentFile`, which is quoted as in a shell. */
export function environmentFile(variables: Readonly<Record<string, string>>): string {
  return Object.entries(variables)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\`$]/g, String.raw`\$&`)}"\n`)
    .join('');
}

function commandLine(command: readonly string[]): string {
  // systemd expands `$NAME` in the arguments, but not in the path of the program.
  return command.map((word, at) => quoted(at === 0 ? word : word.split('$').join('$$'))).join(' ');
}

/** Quotes a word as systemd.syntax(7) describes, and keeps `%` from starting a specifier. */
function quoted(word: string): string {
  if (/^[\w./=:,@+-]+$/.test(word)) return word;
  const escaped = word
    .replaceAll(/["\\]/g, String.raw`\$&`)
    .replaceAll('%', '%%')
    .replaceAll(/[^ -~\u0080-\uFFFF]/g, (control) => `\\x${Buffer.from(control).toString('hex')}`);
  return `"${escaped}"`;
}

/** Reports to systemd that the node has started, as a unit with `Type=notify` requires. */
import { closeSync, writeSync } from 'node:fs';
import { findPerl } from '../../executor/process/start-program.ts';
import { control, type Environment } from './manager.ts';

/** Connects to the socket, puts the descriptor into NOTIFY_SOCKET, and becomes the node. */
const CONNECT = [
  // Descriptors up to this number stay open in the next program.
  '$^F = 255',
  // AF_UNIX is 1, and SOCK_DGRAM is 2. An abstract address is written with @ for its NUL byte.
  'socket(S, 1, 2, 0) && connect(S, pack(q(Sa*), 1, $ENV{NOTIFY_SOCKET} =~ s/^@/chr 0/er)) or die qq(Cannot connect to systemd: $!)',
  '$ENV{NOTIFY_SOCKET} = q(fd:) . fileno S',
  'exec { $ARGV[0] } @ARGV or die qq(Cannot execute $ARGV[0]: $!)',
].join('; ');

/**
 * Returns a command that starts the node with a connection to systemd. The node then reports from
 * its own process, so the unit can refuse the notifications of all others.
 * @param path The service's PATH.
 */
export function withNotifyConnection(command: readonly string[], path = ''): readonly string[] {
  return [findPerl(path) ?? 'perl', '-e', CONNECT, '--', ...command];
}

/**
 * With `NotifyAccess=all`, a module may send notifications too. From version 254, this makes systemd
 * ignore those of all but the node. Earlier versions ignore the assignment.
 */
const LAST_MESSAGE = 'NOTIFYACCESS=main';

/**
 * Does nothing outside systemd. Without a connection from `withNotifyConnection`, it runs
 * `systemd-notify`, because Node.js cannot open a Unix datagram socket.
 * @param isolates Whether the node has a module user.
 * @throws If the report cannot be sent.
 */
export async function notifyReady(env: Environment, isolates = false): Promise<void> {
  const socket = env['NOTIFY_SOCKET'];
  if (socket === undefined || socket === '') return;
  const descriptor = /^fd:(\d+)$/.exec(socket)?.[1];
  if (descriptor !== undefined) {
    writeSync(Number(descriptor), 'READY=1');
    closeSync(Number(descriptor));
    return;
  }
  const path = ['/usr/bin', '/bin', env['PATH']].filter(Boolean).join(':');
  await control(['systemd-notify', '--ready', ...(isolates ? [LAST_MESSAGE] : [])], {
    NOTIFY_SOCKET: socket,
    PATH: path,
  });
}

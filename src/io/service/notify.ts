/** Reports to systemd that the node has started, as a unit with `Type=notify` requires. */
import { control, type Environment } from './manager.ts';

/**
 * Any process of the service may send notifications, including a module. From version 254, this
 * makes systemd ignore those of all but the node. Earlier versions ignore the assignment.
 */
const LAST_MESSAGE = 'NOTIFYACCESS=main';

/**
 * Does nothing outside systemd. It runs `systemd-notify`, because Node.js cannot write to a Unix
 * datagram socket.
 * @param isolates Whether the node has a module user.
 * @throws SkeinError SERVICE_FAILED
 */
export async function notifyReady(env: Environment, isolates = false): Promise<void> {
  const socket = env['NOTIFY_SOCKET'];
  if (socket === undefined || socket === '') return;
  const path = ['/usr/bin', '/bin', env['PATH']].filter(Boolean).join(':');
  await control(['systemd-notify', '--ready', ...(isolates ? [LAST_MESSAGE] : [])], {
    NOTIFY_SOCKET: socket,
    PATH: path,
  });
}

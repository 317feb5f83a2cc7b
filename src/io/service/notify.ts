/** Reports to systemd that the node has started, as a unit with `Type=notify` requires. */
import { control, type Environment } from './manager.ts';

/**
 * Does nothing outside systemd. It runs `systemd-notify`, because Node.js cannot write to a Unix
 * datagram socket.
 * @throws SkeinError SERVICE_FAILED
 */
export async function notifyReady(env: Environment): Promise<void> {
  const socket = env['NOTIFY_SOCKET'];
  if (socket === undefined || socket === '') return;
  const path = ['/usr/bin', '/bin', env['PATH']].filter(Boolean).join(':');
  await control(['systemd-notify', '--ready'], { NOTIFY_SOCKET: socket, PATH: path });
}

/** Reads the command of a log entry. Everything that replays or checks a log uses this reading. */
import type { Command } from '../core/cell/spec/types.ts';
import type { Entry } from '../core/raft/types.ts';
import { isSkeinError, SkeinError } from '../errors.ts';
import { decodeCommand } from './command-codec.ts';

/** @throws SkeinError LOG_DAMAGED */
export function commandOfEntry({ index, data }: Pick<Entry, 'index' | 'data'>): Command {
  try {
    return decodeCommand(data);
  } catch (cause) {
    if (!isSkeinError(cause, 'FRAME_INVALID')) throw cause;
    throw new SkeinError(
      'LOG_DAMAGED',
      `entry ${index} cannot be read: ${cause.message}`,
      { hint: 'Start the node again. To see what can be recovered, run `skein log check`.' },
      { cause },
    );
  }
}

/** Like `commandOfEntry`, but returns undefined for an entry that cannot be read. */
export function commandIfReadable(entry: Pick<Entry, 'index' | 'data'>): Command | undefined {
  try {
    return commandOfEntry(entry);
  } catch (error) {
    if (!isSkeinError(error, 'LOG_DAMAGED')) throw error;
    return undefined;
  }
}

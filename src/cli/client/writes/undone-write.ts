/**
 * Checks the result of a write that was sent with `--request-key`. The cluster answers a repeated
 * key with success and changes nothing, even if a later write has undone the first one.
 */
import { isSkeinError } from '../../../errors.ts';
import { hasColour, line, type CliIo } from '../../io.ts';
import { oneLine, painter } from '../../output/format.ts';
import type { Client } from '../../../client/client.ts';

interface KeyedSession {
  readonly io: CliIo;
  readonly flags: { readonly requestKey?: string | undefined };
}

/**
 * Warns if a write has been undone. The command still succeeds, so that a script can safely repeat it.
 * @param state What is true if it has been undone, such as "the queue is paused".
 * @returns `state` in that case, to print instead of the usual confirmation.
 */
export async function warnIfUndone(
  { io, flags }: KeyedSession,
  state: string,
  isUndone: () => boolean | Promise<boolean>,
): Promise<string | undefined> {
  // A generated key cannot be an old one.
  if (flags.requestKey === undefined) return undefined;
  const paint = painter(hasColour(io, io.stderr));
  const warn = (text: string): void => line(io.stderr, `${paint('yellow', 'warning')}: ${text}`);
  try {
    if (!(await isUndone())) return undefined;
  } catch (error) {
    // The write has succeeded, even if the node is now offline or the token has revoked itself.
    if (!isSkeinError(error)) throw error;
    warn('could not check the result; if the request key was used before, nothing has changed');
    return undefined;
  }
  warn(
    'the change made with this request key has since been undone; to make it again, use a new request key',
  );
  return oneLine(state);
}

/** Checks a drain or undrain in the table, because the state in the response may lag behind. */
export function warnIfDrainUndone(
  session: KeyedSession & { readonly client: Client },
  { nodeId, name }: { readonly nodeId: string; readonly name: string },
  isDrained: boolean,
): Promise<string | undefined> {
  return warnIfUndone(session, `${name} is ${isDrained ? 'not ' : ''}draining`, async () => {
    const { rows } = await session.client.call('GET /api/v1/tables/{table}', { table: 'drains' });
    return rows.some(({ key }) => key === nodeId) !== isDrained;
  });
}

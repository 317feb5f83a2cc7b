/**
 * Checks the result of a write that was sent with `--request-key`. The cluster answers a repeated
 * key with success and changes nothing, even if a later write has undone the first one.
 */
import { isSkeinError, SkeinError } from '../../errors.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { oneLine, painter } from '../output/format.ts';
import type { Client } from './client.ts';

interface KeyFlags {
  readonly requestKey?: string | undefined;
}

/**
 * Fails the command if the user chose its request key. A generated key cannot be an old one.
 * @param state What is true instead of the requested change, such as "the queue is paused".
 * @throws SkeinError REQUEST_KEY_USED
 */
export function failIfKeyGiven({ requestKey }: KeyFlags, state: string): void {
  if (requestKey === undefined) return;
  throw new SkeinError(
    'REQUEST_KEY_USED',
    `${state}: the change made with this request key has been undone since`,
    { hint: 'To make the change again, use a new request key or omit --request-key.' },
  );
}

/** Whether the target of a removal exists again. It is looked up only if the user chose the key. */
export async function existsAgain(
  io: CliIo,
  { requestKey }: KeyFlags,
  exists: () => Promise<boolean>,
): Promise<boolean> {
  try {
    return requestKey !== undefined && (await exists());
  } catch (error) {
    // The caller's token may have just revoked itself, or have a role that cannot list.
    if (!isSkeinError(error, 'UNAUTHORISED')) throw error;
    const paint = painter(hasColour(io, io.stderr));
    line(
      io.stderr,
      `${paint('yellow', 'warning')}: could not check the result with this token; if the request key was used before, nothing has changed`,
    );
    return false;
  }
}

/**
 * Fails if a drain or undrain has been undone. It reads the table, because the state in the response
 * may lag behind the write.
 */
export async function checkDrain(
  { client, flags }: { readonly client: Client; readonly flags: KeyFlags },
  { nodeId, name }: { readonly nodeId: string; readonly name: string },
  isDrained: boolean,
): Promise<void> {
  if (flags.requestKey === undefined) return;
  const drains = await client
    .call('GET /api/v1/tables/{table}', { table: 'drains' })
    .catch((error: unknown) => {
      // A cluster that is too old for tables also ignores the request key of a drain.
      if (isSkeinError(error, 'VERSION_MISMATCH') || isSkeinError(error, 'REQUEST_INVALID'))
        return undefined;
      throw error;
    });
  if (drains !== undefined && drains.rows.some(({ key }) => key === nodeId) !== isDrained)
    failIfKeyGiven(flags, `${oneLine(name)} is ${isDrained ? 'not ' : ''}draining`);
}

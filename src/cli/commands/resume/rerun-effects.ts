/** Warns about the side effects that a partial rerun may repeat. */
import { isSkeinError } from '../../../errors.ts';
import type { Client } from '../../../client/client.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';

export async function warnOfEffects(io: CliIo, client: Client, rerun: string): Promise<void> {
  try {
    // This read makes sure that the node has the rerun.
    await client.call('GET /api/v1/runs/{run}', {
      run: rerun,
      query: { consistency: 'strong' },
    });
    const spec = await client.call('GET /api/v1/runs/{run}/spec', { run: rerun });
    for (const { module } of spec.resumes?.modules ?? [])
      line(
        io.stderr,
        `warning: ${oneLine(spec.modules[module]!.name)} is effectful and has succeeded, but runs again unless its dependencies give the same results`,
      );
  } catch (error) {
    // The rerun has been accepted, so the command must still report it.
    if (!isSkeinError(error)) throw error;
    line(io.stderr, oneLine(`warning: cannot check the reused results: ${error.message}`));
  }
}

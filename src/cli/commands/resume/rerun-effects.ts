/** Warns about the side effects that a partial rerun may repeat. */
import { isSkeinError } from '../../../errors.ts';
import { availableRun } from '../../client/available.ts';
import type { Client } from '../../../client/client.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { cancelledEffectsWarning } from './cancelled-effects.ts';

export async function warnOfEffects(io: CliIo, client: Client, rerun: string): Promise<void> {
  try {
    const view = await client.call('GET /api/v1/runs/{run}', {
      run: rerun,
      query: { consistency: 'strong' },
    });
    const spec = await client.call('GET /api/v1/runs/{run}/spec', { run: rerun });
    for (const { module } of spec.resumes?.modules ?? [])
      line(
        io.stderr,
        `warning: ${oneLine(spec.modules[module]!.name)} is effectful and has succeeded, but runs again unless its dependencies give the same results`,
      );
    if (view.rerunOf !== '' && spec.modules.some(({ effectful }) => effectful)) {
      // The rerun may continue from a newer run than the one that the user named.
      const earlier = await availableRun(client, view.rerunOf, {
        query: { consistency: 'strong' },
      });
      const warning = cancelledEffectsWarning(earlier, spec, spec);
      if (warning !== undefined) line(io.stderr, oneLine(warning));
    }
  } catch (error) {
    // The rerun has been accepted, so the command must still report it.
    if (!isSkeinError(error)) throw error;
    line(io.stderr, oneLine(`warning: cannot check the reused results: ${error.message}`));
  }
}

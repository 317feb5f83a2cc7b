/** Saves the final artifacts of `skein run --local`, which would be deleted with the private node. */
import type { LeftoverAction } from '../../core/cell/spec/shares/result-identity.ts';
import path from 'node:path';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { finalArtifacts } from '../../io/results/layout.ts';
import type { Client } from '../../client/client.ts';
import type { Prefetch } from '../download/prefetch.ts';
import { downloadResults } from '../download/results.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { CliIo } from '../io.ts';

interface LocalRun {
  readonly run: string;
  readonly spec: RunSpec;
  /** The absolute path of `--out`. */
  readonly folder: string | undefined;
  readonly prefetch?: Prefetch | undefined;
  readonly leftovers?: LeftoverAction | undefined;
}

/**
 * Downloads the final artifacts that exist, even if the run was interrupted.
 * @param ending The exit code of following the run.
 */
export async function downloadBeforeExit(
  io: CliIo,
  client: Client,
  ending: ExitCode,
  { run, spec, folder, ...options }: LocalRun,
): Promise<ExitCode> {
  const { shortId, moduleList } = await client.call('GET /api/v1/runs/{run}', { run });
  if (folder === undefined && finalArtifacts(spec, moduleList).every(({ ref }) => ref.count === 0))
    return ending;
  const target = folder ?? path.join(io.cwd, `skein-${shortId}`);
  const downloaded = await downloadResults(io, client, { run, spec, folder: target, ...options });
  return ending === exitCodes.ok ? downloaded : ending;
}

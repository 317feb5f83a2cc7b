/** Keeps the `--packages` of a resumed batch as they were for its finished items. */
import { usageError } from '../../../../errors.ts';
import type { RunJson } from '../../../../http/views/runs.ts';
import { withVersions } from '../../../../pipeline/fields/module/action/packages.ts';
import type { Batch } from './batch.ts';
import type { Plan } from '../compile.ts';

/** Records the versions of a run, which may be gone by the time of `--resume`. */
export function recordPins(batch: Batch, { runId, packages }: RunJson): void {
  if (packages !== undefined) batch.add({ type: 'pins', runId, pins: packages });
}

function runsWithResults(batch: Batch): string[] {
  const done = [...batch.ended.values()].filter(({ hasSucceeded }) => hasSucceeded);
  return [...new Set(done.map(({ runId }) => runId))];
}

/**
 * Adds the versions that the listed packages had for the finished items. Builds and indirect
 * dependencies stay open, because the remaining items may run on another platform.
 * @throws SkeinError OPTION_INVALID if the environment file has changed
 */
export function withEarlierVersions(batch: Batch, plan: Plan): Plan {
  const { packages: listed, pipeline } = plan;
  if (listed === undefined) return plan;
  const runs = runsWithResults(batch);
  const text = ({ specs, channels } = listed): string =>
    JSON.stringify([specs.toSorted(), channels]);
  if (runs.some((runId) => text(batch.runs.get(runId)?.packages) !== text()))
    throw usageError(
      'The file of --packages has changed since the finished items ran',
      'Restore it to continue. To run all items, omit --resume.',
    );
  const pins = runs.flatMap((runId) => batch.pins.get(runId) ?? []);
  const packages = withVersions(
    listed,
    pins.flatMap(({ versions }) => versions),
  );
  const modules = pipeline.modules.map((module) => ({ ...module, packages }));
  return { ...plan, pipeline: { ...pipeline, modules } };
}

/** Returns a warning unless all finished items of a platform are known to have had the same builds. */
export function mixedBuildsWarning(batch: Batch): string | undefined {
  const runs = runsWithResults(batch);
  if (batch.command?.flags.packages === undefined || runs.length < 2) return undefined;
  const pins = runs.flatMap((runId) => batch.pins.get(runId) ?? []);
  const isMixed = pins.some((a) => pins.some((b) => a.platform === b.platform && a.id !== b.id));
  if (!isMixed && runs.every((runId) => batch.pins.has(runId))) return undefined;
  return `warning: the items that finished earlier ${isMixed ? 'had' : 'may have had'} other builds of the packages or their dependencies. To run all items with the same builds, omit --resume`;
}

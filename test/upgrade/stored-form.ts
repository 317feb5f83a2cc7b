/** Derives the form in which a cell of an earlier level has stored a run. */
import { needsIndexes } from '../../src/core/cell/spec/lists/foreach-spec.ts';
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { withoutFields } from '../../src/records/level.ts';
import { moduleTemplate } from '../../src/records/module.ts';
import { requiresNpmPackages } from '../../src/records/npm-packages.ts';
import { runRest, specAtLevel } from '../../src/records/run.ts';
import type { FieldsShape } from '../../src/records/shape.ts';
import { addedFields } from '../records/sample-values.ts';
import {
  withoutLongTexts,
  withoutNumberTypesTool,
} from '../../src/upgrade/requests/dropped-parts.ts';

/** The fields that a cell has dropped below each level. */
const DROPPED: Readonly<Record<number, string>> = {
  6: `run.origin.authored run.git.event run.git.pullRequest run.git.ref run.resumes.stale.ignored
    run.resumes.isRerun run.trigger.backfill run.alignsValues run.given run.keepsTypes run.occasion
    run.repeats run.typedParams module.foreach.source.list.types module.foreach.source.list.indexes
    module.legacyName module.legacyItemNames module.invocation`,
  7: 'run.resumes.repeated run.tableWarnings run.readerNode module.cacheHints.readsCpus',
  8: 'run.watched module.requires.programs module.npmPackages',
  9: `run.delivers run.jobLimits module.wait.isDelay module.invocation.umask
    module.invocation.shareResults`,
  10: 'run.occasion.code run.repairs module.wait.dueAt module.invocation.shareResults.markers',
};

/**
 * Removes what a cell of level 5 or higher has dropped. A field for which it refused the run stays,
 * so that the result is what some release could have stored.
 */
export function storedAt(level: number, given: RunSpec): RunSpec {
  const dropped = Object.entries(DROPPED).flatMap(([since, paths]) =>
    Number(since) > level ? paths.split(/\s+/) : [],
  );
  const reduce = <T>(shape: FieldsShape, root: string, value: T, kept: readonly unknown[]): T => {
    const fields = addedFields(shape, root, (one) => one)
      .filter(({ path }) => dropped.includes(path) && !kept.includes(path))
      .map((field) => field.shape);
    return withoutFields(shape, (field) => fields.includes(field))(value);
  };
  const spec = specAtLevel(
    level < 6 ? withoutLongTexts(withoutNumberTypesTool(given)) : given,
    level,
  );
  const modules = spec.modules.map((one) => reduce(moduleTemplate, 'module', one, neededBy(one)));
  return { ...reduce(runRest, 'run', spec, neededByRun(spec)), modules };
}

function neededByRun({ repeats = [], modules, typedParams = {}, params }: RunSpec): unknown[] {
  return [
    repeats.some(({ module }) => modules[module]!.cache) && 'run.repeats',
    Object.keys(typedParams).some((name) => typeof params[name] === 'string') && 'run.typedParams',
  ];
}

function neededBy(module: ModuleSpec): unknown[] {
  return [
    needsIndexes(module) && 'module.foreach.source.list.indexes',
    requiresNpmPackages(module) && 'module.npmPackages',
  ];
}

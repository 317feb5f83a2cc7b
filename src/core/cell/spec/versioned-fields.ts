/**
 * The pipeline features that the previous release would not run correctly. A cell at its level
 * refuses the run instead of dropping the feature. Two specs that differ in such a feature therefore
 * count as different requests.
 *
 * A feature is a field that is declared with `refuse(…)` (`records/spec-field.ts`), or a value beyond
 * an earlier limit.
 */
import { SkeinError } from '../../../errors.ts';
import { moduleTemplate } from '../../../records/module.ts';
import { runRest } from '../../../records/run.ts';
import { declaredRefusals } from './declared-refusals.ts';
import { jsonText } from '../../lib/json-text.ts';
import type { ModuleSpec, RunSpec } from './types.ts';
import { DURATION_MS_MAX } from '../../../records/limits.ts';

interface VersionedFeature {
  /** The first level that supports the feature. */
  readonly since: number;
  /** The name of the feature in error messages. */
  readonly name: string;
  /** Returns how a spec uses the feature, or undefined if it does not. */
  readonly usage: (spec: RunSpec) => unknown;
}

const features: readonly VersionedFeature[] = [
  ...declaredRefusals(runRest, 'run'),
  ...declaredRefusals(moduleTemplate, 'module').map((refusal) => ({
    ...refusal,
    usage: ofModules(refusal.usage),
  })),
  {
    since: 11,
    name: 'A delay or wait of more than 30 days',
    usage: ofModules(({ wait }) => ((wait?.durationMs ?? 0) > DURATION_MS_MAX ? true : undefined)),
  },
];

/**
 * Extends a per-module `usage` function to a whole spec. The new function returns the name and
 * value of each module that uses the feature, or undefined if none does.
 */
function ofModules(usage: (module: ModuleSpec) => unknown): VersionedFeature['usage'] {
  return ({ modules }) => {
    const all = modules.flatMap((module) => {
      const value = usage(module);
      return value === undefined ? [] : [[module.name, value] as const];
    });
    return all.length === 0 ? undefined : all;
  };
}

/**
 * Returns the name of the first feature that a spec uses and `level` does not support, or
 * undefined.
 */
export function unknownAt(level: number, spec: RunSpec): string | undefined {
  return features.find(({ since, usage }) => since > level && usage(spec) !== undefined)?.name;
}

/**
 * Returns the error for a feature that some node does not support.
 * @param word The result of `unknownAt`.
 */
export function needsNewer(word: string): SkeinError {
  return new SkeinError(
    'VERSION_MISMATCH',
    `${word} needs a newer version on every node; upgrade Skein on all nodes`,
  );
}

/**
 * Returns a fingerprint of the versioned features that a spec uses. It does not depend on the
 * cell's level at the time of submission.
 */
export function versionedFingerprint(spec: RunSpec): string {
  // Unused features are left out, so that a new one does not change stored fingerprints.
  const usages = features.map(({ name, usage }) => [name, usage(spec) as never]);
  return jsonText(usages.filter(([, usage]) => usage !== undefined));
}

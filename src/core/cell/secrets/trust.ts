/**
 * Decides which runs get limited secrets. A run is trusted if the reducer made it from a trigger that
 * an admin wrote and that a limit names. The mark is in the run's `occasion`, which the reducer removes
 * from every submitted spec. A trusted run shares no processes and no caches with other runs.
 */
import { mutant } from '../../lib/mutants.ts';
import { triggerRow, triggerValueOf } from '../occasions/rows.ts';
import { LIMITED_SECRETS_TOOL } from '../spec/builtin-tools.ts';
import { withTools } from '../spec/python-number-types.ts';
import type { RunSpec } from '../spec/types.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import type { Row } from '../tables/table.ts';
import { withBuildOfRerun, withForkLimits } from './builds.ts';
import { withForkIsolation } from './fork-isolation.ts';
import { secretLimitedTo } from './limits.ts';

/** Returns the name of the trigger whose limited secrets a run may use, if any. */
export function trustedTriggerOf({ trigger, occasion }: RunSpec): string | undefined {
  return occasion?.trustedVersion === undefined ? undefined : trigger?.name;
}

/** Returns the name of a trigger if an admin wrote its current version. */
export function trustedName(state: CellState, name: string, row: Row): string | undefined {
  const isTrusted = triggerValueOf(row.versions[0]).byAdmin === true;
  return isTrusted || mutant(state.hooks, 'runner-trigger-trusted') ? name : undefined;
}

/**
 * Names the runs with which this one shares caches and processes, or undefined for all ordinary runs.
 * The builds of a repository share them only if they have the same secrets. Otherwise one branch
 * could leave code there that reads the secrets of another.
 */
export function trustScopeOf(spec: RunSpec): string | undefined {
  const trusted = trustedTriggerOf(spec);
  if (spec.occasion?.build === undefined) return trusted;
  const { secrets } = spec.occasion.build;
  if (secrets.length === 0) return `${spec.trigger?.name} (no secrets)`;
  return `${spec.trigger?.name} (${trusted === undefined ? '' : 'limited '}secrets ${secrets.join(' ')})`;
}

/** Marks a run that the reducer has made from this trigger if it can be trusted, and limits a fork's. */
export function withTrust(state: CellState, given: RunSpec, row: Row): RunSpec {
  const spec = withForkIsolation(state, withForkLimits(given));
  const { trigger, occasion } = spec;
  const name = trigger && trustedName(state, trigger.name, row);
  const own = occasion?.build?.role === 'pipeline' ? withOwnProcesses(spec) : spec;
  return name === undefined ? own : withTrustOfVersion(state, own, row.versions[0].id);
}

/** Marks a run that has the code of a version that an admin wrote, if a limit names its trigger. */
export function withTrustOfVersion(state: CellState, spec: RunSpec, version: string): RunSpec {
  const { trigger, occasion } = spec;
  if (trigger === undefined || occasion === undefined) return spec;
  return secretLimitedTo(state, trigger.name) === undefined ? spec : markedTrusted(spec, version);
}

/** @param spec A run of a trigger that has been found to be trusted. */
export function markedTrusted(spec: RunSpec, trustedVersion: string): RunSpec {
  return { ...withOwnProcesses(spec), occasion: { ...spec.occasion!, trustedVersion } };
}

/** A node without this tool would let the modules share processes and caches with other runs. */
function withOwnProcesses(spec: RunSpec): RunSpec {
  const modules = spec.modules.map((module) =>
    module.action.type === 'worker' || module.wait !== undefined
      ? module
      : withTools(module, (tools) => ({ ...tools, [LIMITED_SECRETS_TOOL]: '*' })),
  );
  return { ...spec, modules };
}

/**
 * Marks the rerun of a trusted run, unless an admin has replaced or removed that pipeline since. A
 * rerun that keeps its working directories is not trusted, because they may contain the secrets.
 * @param stored The spec that the cell has stored for `before`.
 */
export function withTrustOfRerun(state: CellState, stored: RunSpec, before: RunRecord): RunSpec {
  const spec = withForkIsolation(state, withBuildOfRerun(state, stored, before.spec));
  const { trigger, occasion, keepFailed } = spec;
  const { trustedVersion } = before.spec.occasion ?? {};
  if (trigger === undefined || occasion === undefined || trustedVersion === undefined) return spec;
  const current = triggerRow(state, trigger.name, occasion.trigger)?.versions[0].id;
  if (current !== trustedVersion || keepFailed !== before.spec.keepFailed) return spec;
  return { ...spec, occasion: { ...occasion, trustedVersion } };
}

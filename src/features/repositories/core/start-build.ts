/** Starts the run for a revision: its pipeline, a request for approval, or the report of a problem. */
import {
  BUILD_PROBLEM_LENGTH_MAX,
  type Build,
  type BuildEvent,
} from '../../../records/automation/repository.ts';
import type { TriggerKind } from '../../../records/automation/trigger.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import {
  owePassedStatus,
  withdrawPassedStatus,
} from '../../notifications/core/filtered-statuses.ts';
import { repositoryOf } from './known-refs.ts';
import { overlapOf, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import {
  approvalRun,
  namesOf,
  standInRun,
  withGitFacts,
} from '../../triggers/core/occasions/stand-ins.ts';
import { encodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import { failProblemRun } from '../../triggers/core/problem-runs.ts';
import { grantedSecrets } from '../../../core/cell/secrets/builds.ts';
import { isolatesForks } from '../../../core/cell/secrets/fork-isolation.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { NAME_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { Applied } from '../../../core/cell/spec/reply.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { cancelApprovals } from '../../triggers/core/approvals.ts';
import { skip, start, type Fire } from '../../triggers/core/fire.ts';
import { precedingBuilds } from './overtaken.ts';

type Settle = CommandOf<'build'>;

interface BuildOccasion {
  readonly kind: TriggerKind;
  readonly id: string;
  readonly event: BuildEvent;
  readonly since: number;
}

/** A problem run must not count as a duplicate of the real run that another cell has made. */
export function problemOccasion(id: string): string {
  return `${id}/problem`;
}

export function fireOf(command: Settle, kind: TriggerKind, occasion: string): Fire {
  const { now, wall, name, row, version, spec, legacyKeys, by, revision } = command;
  const { commit, pullRequest } = revision;
  const { branch, tag } = namesOf(revision);
  const push = {
    branch: clip(branch, NAME_LENGTH_MAX),
    tag: clip(tag, NAME_LENGTH_MAX),
    commit,
    ...(pullRequest && { pullRequest: pullRequest.number }),
  };
  const fire = { type: 'fire', now, wall, name, row, version, kind, occasion, spec } as const;
  return { ...fire, push, ...(legacyKeys && { legacyKeys }), ...(by && { by }) };
}

export function startBuild(
  state: CellState,
  row: Row,
  command: Settle,
  { kind, id, event, since }: BuildOccasion,
): Applied {
  const { name, revision, outcome, detail } = command;
  const settings = repositoryOf(row)!;
  const fire = fireOf(command, kind, id);
  const facts = { event, revision, ...(command.manual?.hasOwnParams && { hasOwnParams: true }) };
  const startStandIn = (spec: RunSpec, role: Build['role'], problem = ''): Applied => {
    const build = { ...facts, role, problem, secrets: [] };
    return start(state, row, {
      ...fire,
      occasion: role === 'problem' && kind === 'webhook' ? problemOccasion(id) : id,
      spec: encodeStoredRun(withGitFacts(spec, build)),
      repository: { build, overlap: 'allow', since },
    });
  };
  const fail = (code: string, message: string): Applied => {
    const problem = clip(message, BUILD_PROBLEM_LENGTH_MAX);
    return failProblemRun(state, startStandIn(standInRun(name), 'problem', problem), code, problem);
  };
  const unbuilt = { name, trigger: row.id, build: facts, manualId: command.manual?.id };
  switch (outcome) {
    case 'ignored':
      if (command.isPassed === true) owePassedStatus(state, unbuilt, detail);
      else withdrawPassedStatus(state, unbuilt, detail);
      return skip(state, fire, 'ignored', { detail });
    case 'problem':
      return fail(command.head ? 'PIPELINE_INVALID' : 'SOURCE_FETCH_FAILED', detail);
    case 'listed': {
      const cancelled = cancelApprovals(state, row.id, 'approvalReplaced', revision.ref);
      const question = approvalRun(name, settings, revision, isolatesForks(state, row));
      const { reply, events } = startStandIn(question, 'approval');
      return { reply, events: [...cancelled, ...events] };
    }
    case 'run': {
      const secrets =
        mutant(state.hooks, 'fork-gets-secrets') && revision.pullRequest?.isFork
          ? settings.grants.map(({ secret }) => secret)
          : grantedSecrets(settings, revision);
      const after = precedingBuilds(state, row.id, revision.ref);
      const build = {
        ...facts,
        role: 'pipeline',
        problem: '',
        secrets,
        ...(after.length > 0 && { after }),
      } as const;
      const overlap =
        command.overlap === 'default'
          ? overlapOf(triggerValueOf(row.versions[0]).on, kind)
          : command.overlap;
      const applied = start(state, row, { ...fire, repository: { build, overlap, since } });
      const { reply } = applied;
      if (reply.type === 'skipped') withdrawPassedStatus(state, unbuilt, reply.reason);
      const isRefused = reply.type === 'skipped' && reply.reason === 'refused';
      return isRefused ? fail('REQUEST_INVALID', reply.detail) : applied;
    }
  }
}

/**
 * Translates the `on` of a workflow. `skein run` ignores triggers, so the refs for which GitHub would
 * start the workflow become a condition.
 */
import type { InputEntry, InputNode } from '../../../text/input.ts';
import { quote } from '../../../text/problems.ts';
import type { Notes } from '../../notes.ts';
import { at, markRead, readEntries, textOf, textsOf, type YamlMap } from '../../yaml-access.ts';
import type { Scope } from '../scope.ts';
import { leaveOut, mapAt, scalarsAt, shown } from '../typed-values.ts';
import { readInputs } from './inputs.ts';
import { readRefFilters, selection, type RefFilters } from './ref-filters.ts';

const DISPATCH = 'workflow_dispatch';
const CALL = 'workflow_call';
const REVIEWS = ['pull_request', 'pull_request_target', 'merge_group'];
/** The activities of a review event that check new code. */
const CHECKING_TYPES = ['opened', 'synchronize', 'checks_requested'];

export interface Events {
  readonly schedule: InputNode | undefined;
  /** Comments that show how to start the pipeline for each push. */
  readonly comments: readonly string[];
  readonly inputs: Readonly<Record<string, YamlMap>>;
  /** The condition that GitHub would start the workflow, or undefined if any branch will do. */
  readonly gate: string | undefined;
  /** The default of `github.event_name`, if it depends on the branch or tag. */
  readonly eventName: string | undefined;
}

/** Translates the events of a workflow that another one calls. Only `workflow_call` applies. */
export function readCallEvent(root: InputNode, scope: Scope): Events {
  const events = eventsOf(root, scope.notes);
  for (const [name, node] of events) if (name !== CALL) markRead(node);
  if (!events.has(CALL))
    scope.notes.attention(root, `the workflow has no \`${CALL}\``, 'GitHub cannot call it either');
  markRead(mapAt(events.get(CALL), 'secrets', scope.notes));
  const inputs = readInputs(events.get(CALL), true, scope);
  return { schedule: undefined, comments: [], inputs, gate: undefined, eventName: undefined };
}

export function readEvents(root: InputNode, scope: Scope): Events {
  const { notes } = scope;
  const events = eventsOf(root, notes);
  const on = at(root, 'on') ?? root;
  const filters = readRefFilters(events.get('push'), notes);
  const review = REVIEWS.find((name) => events.has(name) && checksCode(events.get(name), notes));
  const everyBranch = events.has('push') && filters === undefined ? 'push' : review;
  const manual = [DISPATCH, CALL].find((name) => events.has(name));
  // Only these events have inputs, so a run that can be given inputs stands for one of them.
  const isManual = manual === DISPATCH || events.size === 1;
  const inputs = readInputs(events.get(manual ?? DISPATCH), isManual, scope);
  const isOpen = everyBranch !== undefined || manual !== undefined || events.size === 0;
  const gate = isOpen ? undefined : gateOf(events, filters, on, scope);
  const eventName =
    isManual && Object.keys(inputs).length > 0
      ? undefined
      : eventNameOf(events, filters, everyBranch ?? (manual && DISPATCH));
  reportEvents(events, notes);
  if (events.size > 0)
    notes.info(
      on,
      `the events (${[...events.keys()].join(', ')}) do not start the pipeline by themselves`,
      gate === undefined
        ? '`skein run` starts it from any branch'
        : '`skein run` skips the jobs unless GitHub would run them for that branch or tag; -p github_ref=REF overrides the checkout',
    );
  return {
    schedule: events.get('schedule'),
    comments: events.has('push') ? webhookComments(filters) : [],
    inputs,
    gate,
    eventName,
  };
}

/** Returns the settings of each event by its name. */
function eventsOf(root: InputNode, notes: Notes): ReadonlyMap<string, InputNode | undefined> {
  const on = at(root, 'on');
  if (on?.kind !== 'map')
    return new Map(scalarsAt(root, 'on', notes).map((name) => [textOf(name)!, undefined]));
  const settingsOf = ({ key }: InputEntry): InputNode | undefined =>
    key === 'schedule' ? at(on, key) : mapAt(on, key, notes);
  return new Map(readEntries(on).map((entry) => [entry.key, settingsOf(entry)]));
}

function checksCode(review: InputNode | undefined, notes: Notes): boolean {
  const types = scalarsAt(review, 'types', notes).map((type) => textOf(type)!);
  return types.length === 0 || types.some((type) => CHECKING_TYPES.includes(type));
}

function gateOf(
  events: ReadonlyMap<string, unknown>,
  filters: RefFilters | undefined,
  on: InputNode,
  scope: Scope,
): string | undefined {
  const valueOf = (name: string): string =>
    scope.template(on, {}, `\${{ github.${name} }}`)?.slice(3, -2).trim() ?? 'null';
  if (filters === undefined && !events.has('release') && !events.has('schedule')) {
    scope.notes.attention(
      on,
      `the workflow runs only for ${[...events.keys()].join(', ')}, and a plain run is no such event`,
      'make sure that the jobs may run whenever someone starts the pipeline',
    );
    return undefined;
  }
  const ref = valueOf('ref');
  const conditions = [
    selection(ref, 'refs/heads/', filters?.branches ?? []),
    selection(ref, 'refs/tags/', events.has('release') ? ['**'] : (filters?.tags ?? [])),
    events.has('schedule')
      ? `equals(${ref}, format('refs/heads/{0}', ${valueOf('event.repository.default_branch')}))`
      : undefined,
  ].filter((condition) => condition !== undefined);
  return conditions.length === 0 ? 'false' : conditions.join(' || ');
}

/** @param fallback The event that can start the workflow for any branch. */
function eventNameOf(
  events: ReadonlyMap<string, unknown>,
  filters: RefFilters | undefined,
  fallback: string | undefined,
): string | undefined {
  const pushed = [
    selection('git.branch', '', filters?.branches ?? []),
    selection('git.tag', '', filters?.tags ?? []),
  ].filter((condition) => condition !== undefined);
  const cases = [
    ...(pushed.length > 0 ? [[pushed.join(' || '), 'push']] : []),
    ...(events.has('release') && fallback === undefined ? [["git.tag != ''", 'release']] : []),
  ];
  const last = fallback ?? (events.has('schedule') ? 'schedule' : cases.pop()?.[1]);
  if (last === undefined || cases.length === 0) return undefined;
  const choices = cases.map(([test, name]) => `${test}, '${name}'`);
  return `\${{ case(${choices.join(', ')}, '${last}') }}`;
}

const NEW_RELEASE: ReadonlySet<string> = new Set(['created', 'published', 'released']);

/** Reports the settings of events that a pipeline cannot check. */
function reportEvents(events: ReadonlyMap<string, InputNode | undefined>, notes: Notes): void {
  for (const key of ['paths', 'paths-ignore'])
    leaveOut(events.get('push'), key, 'the jobs run whichever files have changed', notes);
  const call = events.get(CALL);
  leaveOut(call, 'secrets', 'the modules read the secrets of these names', notes);
  if (events.has(DISPATCH)) leaveOut(call, 'inputs', `those of \`${DISPATCH}\` are used`, notes);
  for (const [name, node] of events)
    if (node !== undefined && !['push', 'schedule', DISPATCH, CALL].includes(name))
      for (const { key, value } of readEntries(node)) {
        const what = `${quote(key)} of ${quote(name)} is left out (${shown(value)})`;
        if (name === 'release' && !textsOf(value).some((type) => NEW_RELEASE.has(type)))
          notes.attention(value, what, 'a run for a tag stands for a new release; add a condition');
        else notes.info(value, what, 'a run has no such event to filter');
      }
}

/**
 * A webhook must fetch the pushed commit, which would keep `skein run` from using the local files.
 * It is therefore only suggested.
 */
function webhookComments(filters: RefFilters | undefined): string[] {
  const lists = Object.entries(filters ?? {}).filter(([, list]) => list.length > 0);
  if (lists.some(([, list]) => /[?+[\\]|\$\{\{/.test(list.join('')))) return [];
  const keys = lists.map(([key, list]) => `, ${key}: ${JSON.stringify(list)}`).join('');
  return [
    'To run each pushed commit instead of your local files, use these keys and `skein trigger add`:',
    '  source: { git: URL }',
    `  on: { webhook: { provider: github, secret: HOOK_SECRET, events: push${keys} } }`,
  ];
}

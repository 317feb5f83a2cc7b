/**
 * Translates the `on` of a workflow. `skein run` ignores triggers, so the refs for which GitHub would
 * start the workflow become a condition.
 */
import type { InputEntry, InputNode } from '../../../pipeline/text/input.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { allOf } from '../../expression-text.ts';
import type { Notes } from '../../notes.ts';
import { at, markRead, readEntries, textOf, textsOf, type YamlMap } from '../../yaml-access.ts';
import { eventsOf as eventNames, FOLLOWED } from '../expressions/events.ts';
import type { Scope } from '../expressions/expression-scope.ts';
import { leaveOut, mapAt, scalarsAt, shown } from '../typed-values.ts';
import { readCommitEvents } from './commits.ts';
import { readInputs } from './inputs.ts';
import { isPathFilter, readPathFilters } from './path-filters.ts';
import { readRefFilters, refSelection, type RefFilters } from './ref-filters.ts';

const DISPATCH = 'workflow_dispatch';
const CALL = 'workflow_call';
const REVIEWS = ['pull_request', 'pull_request_target', 'merge_group'];
/** The activities of a review event that check new code. */
const CHECKING_TYPES = ['opened', 'synchronize', 'checks_requested'];
/** A stored pipeline runs on its schedule, whichever branch or tag it was registered from. */
const IS_STORED = "trigger.name != '' && git.event == ''";

export interface Events {
  readonly schedule: InputNode | undefined;
  /** The keys `push` and `pull-request` of the pipeline's `on`. */
  readonly commits: YamlMap;
  readonly inputs: Readonly<Record<string, YamlMap>>;
  /** The condition that GitHub would start the workflow, or undefined if any branch will do. */
  readonly gate: string | undefined;
  /** The parameter that stands for the filters by `paths`, if there are any. */
  readonly pathParams: Readonly<Record<string, YamlMap>>;
  /** Whether the event depends on the branch or tag, and not only on a pull request's ref. */
  readonly needsRef: boolean;
  /** Returns the template for the event, given the expression for the ref if it can be chosen. */
  readonly eventFor: (ref: string | undefined, ignoresRef?: boolean) => string;
}

/** Translates the events of a workflow that another one calls. Only `workflow_call` applies. */
export function readCallEvent(root: InputNode, scope: Scope): Events {
  const events = eventsOf(root, scope.notes);
  for (const [name, node] of events) if (name !== CALL) markRead(node);
  if (!events.has(CALL))
    scope.notes.attention(root, `the workflow has no \`${CALL}\``, 'GitHub cannot call it either');
  markRead(mapAt(events.get(CALL), 'secrets', scope.notes));
  const inputs = readInputs(events.get(CALL), true, scope);
  const [usual] = eventNames(root);
  const none = { schedule: undefined, commits: {}, gate: undefined, pathParams: {} };
  return { ...none, inputs, needsRef: false, eventFor: () => usual! };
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
  const isDispatch = isManual && Object.keys(inputs).length > 0;
  const fallback = everyBranch ?? (manual && DISPATCH);
  const choices = isDispatch ? [] : choicesOf(events, filters, fallback);
  const usual = [{ name: eventNames(root)[0]! }];
  const paths = readPathFilters(events, filters, on, scope);
  const followed = [...events].filter(
    ([name]) => name === 'push' || (name === 'pull_request' && name === review),
  );
  const commits = readCommitEvents(new Map(followed), scope);
  const conditions = [gate ?? [], paths?.condition ?? [], commits.conditions].flat();
  reportEvents(events, notes);
  if (events.size > 0)
    notes.info(
      on,
      `the events (${[...events.keys()].join(', ')}) do not start the pipeline by themselves${followed.length > 0 ? ', but `skein trigger add --repo` follows pushes and pull requests' : ''}`,
      gate === undefined
        ? '`skein run` starts it from any branch'
        : '`skein run` skips the jobs unless GitHub would run them for that branch or tag; -p github_ref=REF overrides the checkout',
    );
  return {
    schedule: events.get('schedule'),
    commits: commits.on,
    inputs,
    gate: conditions.length === 0 ? undefined : allOf(conditions),
    pathParams: paths?.params ?? {},
    needsRef: choices.length > 1,
    eventFor: (ref, ignoresRef = false) =>
      eventTemplate(ignoresRef || choices.length === 0 ? usual : choices, events, ref),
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
  if (filters === undefined && !events.has('release') && !events.has('schedule')) {
    scope.notes.attention(
      on,
      `the workflow runs only for ${[...events.keys()].join(', ')}, and a plain run is no such event`,
      'make sure that the jobs may run whenever someone starts the pipeline',
    );
    return undefined;
  }
  const ref = scope.github('ref', on);
  const pushed = refSelection(ref, { ...filters, ...(events.has('release') && { tags: ['**'] }) });
  const main = events.has('schedule') && scope.github('event.repository.default_branch', on);
  const scheduled = main && `equals(${ref}, format('refs/heads/{0}', ${main})) || ${IS_STORED}`;
  return [pushed, scheduled].filter(Boolean).join(' || ') || 'false';
}

/** An event, and the test that a ref belongs to it. The last choice needs no test. */
interface Choice {
  readonly name: string;
  readonly test?: (ref: string) => string;
}

/** @param fallback The event that can start the workflow for any branch. */
function choicesOf(
  events: ReadonlyMap<string, unknown>,
  filters: RefFilters | undefined,
  fallback: string | undefined,
): Choice[] {
  const isPushed = (ref: string): string => refSelection(ref, filters);
  const choices: Choice[] = isPushed('ref') === '' ? [] : [{ name: 'push', test: isPushed }];
  if (events.has('release') && fallback !== 'push' && fallback !== DISPATCH)
    choices.push({ name: 'release', test: (ref) => `startsWith(${ref}, 'refs/tags/')` });
  const last = fallback ?? (events.has('schedule') ? 'schedule' : undefined);
  return choices.length === 0 || last === undefined ? choices : [...choices, { name: last }];
}

function eventTemplate(
  choices: readonly Choice[],
  events: ReadonlyMap<string, unknown>,
  ref: string | undefined,
): string {
  const last = choices.at(-1)!.name;
  const cases = ref ? choices.slice(0, -1).map(({ name, test }) => `${test!(ref)}, '${name}'`) : [];
  if (ref && events.has('pull_request') && last !== 'pull_request')
    cases.push(`startsWith(${ref}, 'refs/pull/'), 'pull_request'`);
  for (const [name, test] of Object.entries(FOLLOWED))
    if ((events.has(name) || name === 'schedule') && (name !== last || choices.length > 1))
      cases.unshift(`${test}, '${name}'`);
  return cases.length === 0 ? last : `\${{ case(${cases.join(', ')}, '${last}') }}`;
}

const NEW_RELEASE: ReadonlySet<string> = new Set(['created', 'published', 'released']);

/** Reports the settings of events that a pipeline cannot check. */
function reportEvents(events: ReadonlyMap<string, InputNode | undefined>, notes: Notes): void {
  const call = events.get(CALL);
  leaveOut(call, 'secrets', 'the modules read the secrets of these names', notes);
  if (events.has(DISPATCH)) leaveOut(call, 'inputs', `those of \`${DISPATCH}\` are used`, notes);
  for (const [name, node] of events)
    if (node !== undefined && !['push', 'schedule', DISPATCH, CALL].includes(name))
      for (const { key, value } of readEntries(node)) {
        if (isPathFilter(name, key)) continue;
        if (name === 'pull_request' && /^branches(?:-ignore)?$/.test(key)) continue;
        const what = `${quote(key)} of ${quote(name)} is left out (${shown(value)})`;
        if (name === 'release' && !textsOf(value).some((type) => NEW_RELEASE.has(type)))
          notes.attention(value, what, 'a run for a tag stands for a new release; add a condition');
        else notes.info(value, what, 'a run has no such event to filter');
      }
}

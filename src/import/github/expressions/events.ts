/** What is known about the events that start a workflow, and about their payloads. */
import type { InputNode } from '../../../pipeline/text/input.ts';
import { entriesOf, peek, textsOf } from '../../yaml-access.ts';

/** The test for each event in a followed repository, which can give any workflow a schedule. */
export const FOLLOWED = {
  workflow_dispatch: "git.event == 'manual'",
  schedule: "git.event == 'schedule'",
  pull_request: "git.event == 'pull-request'",
  push: "git.event == 'push' || git.event == 'tag'",
};

export function declaredEvents(root: InputNode): readonly string[] {
  const on = peek(root, 'on');
  return on?.kind === 'map' ? entriesOf(on).map(({ key }) => key) : textsOf(on);
}

/** Returns the workflow's events. The first is the one that a plain `skein run` stands for. */
export function eventsOf(root: InputNode): readonly string[] {
  // A called workflow has the event of its caller.
  const own = declaredEvents(root).filter((name) => name !== 'workflow_call');
  // Inputs take effect only on a dispatch, so a run that can be given inputs is one.
  const hasInputs = entriesOf(peek(root, 'on', 'workflow_dispatch', 'inputs')).length > 0;
  const preferred = [...(hasInputs ? [] : ['push']), 'workflow_dispatch', 'pull_request'];
  const usual = preferred.find((name) => own.includes(name));
  return [...new Set([usual ?? own[0] ?? 'push', ...own])];
}

/** Whether the workflow's usual event is about a tag. */
export function isForTags(root: InputNode, event: string): boolean {
  const has = (key: string): boolean => peek(root, 'on', 'push', key) !== undefined;
  return event === 'release' || (has('tags') && !has('branches') && !has('branches-ignore'));
}

const IN_EVERY_PAYLOAD = ['enterprise', 'installation', 'organization', 'repository', 'sender'];
const PAYLOAD_KEYS: Readonly<Record<string, string>> = {
  push: 'after base_ref before commits compare created deleted forced head_commit pusher ref',
  workflow_dispatch: 'inputs ref workflow',
  schedule: 'schedule workflow',
  release: 'action changes release',
  merge_group: 'action merge_group reason',
};

/** Whether the payload of an event can have a top-level key. If in doubt, it can. */
export function mayHave(event: string, key: string): boolean {
  if (IN_EVERY_PAYLOAD.includes(key)) return true;
  if (Object.hasOwn(PAYLOAD_KEYS, event)) return PAYLOAD_KEYS[event]!.split(' ').includes(key);
  if (key === 'pull_request') return event.startsWith('pull_request');
  return !['commits', 'head_commit', 'inputs', 'schedule'].includes(key);
}

/** Returns the parameter type of a payload field, by its last name. */
export function fieldType(name: string): 'boolean' | 'integer' | 'string' {
  const flags =
    /^(?:archived|created|deleted|draft|forced|fork|is_template|locked|maintainer_can_modify|mergeable|merged|prerelease|private)$/;
  const counts = /^(?:additions|changed_files|deletions|number|run_attempt|run_number)$/;
  return flags.test(name) ? 'boolean' : counts.test(name) ? 'integer' : 'string';
}

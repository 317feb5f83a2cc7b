/**
 * Encodes a story as a URL fragment, so that a link replays the same simulation:
 * `seed=7&machines=anser:4,branta:2&do=500ms+submit+film;4800ms+kill+1`. The `do` part holds fault
 * script lines (own-pipeline/script.ts), with `+` for spaces, `/` between groups and `~` for an
 * arrow.
 */
import { parseScriptLine, type ScriptAction, type Target } from '../own-pipeline/script.ts';
import type { Action, TimedAction, Machine, Story } from './story.ts';

/** Maximum length of the URL fragment, so that mail and chat programs do not truncate the link. */
export const LINK_LENGTH_MAX = 8000;
/** Maximum number of simulated nodes. They all run in one thread. */
export const MACHINES_MAX = 25;
const SLOTS_MAX = 1024;
const SEED_LENGTH_MAX = 64;
const NAME_LENGTH_MAX = 64;
/**
 * Maximum duration of a shared simulation in virtual ms. It is limited because showing the end
 * requires replaying everything before it.
 */
export const STORY_MS_MAX = 3_600_000;

/** Returns the URL fragment, or undefined if the story has too many actions or lasts too long. */
export function encodeStory({
  seed,
  machines,
  first = [],
  away = [],
  deeds,
}: Story): string | undefined {
  const address = [
    `seed=${encodeURIComponent(seed)}`,
    `machines=${machines.map(({ name, slots }) => `${encodeURIComponent(name)}:${slots}`).join(',')}`,
    ...(first.length === 0 ? [] : [`first=${listText(first)}`]),
    ...(away.length === 0 ? [] : [`away=${listText(away)}`]),
    ...(deeds.length === 0 ? [] : [`do=${deeds.map(deedText).join(';')}`]),
  ].join('&');
  const isLate = (deeds.at(-1)?.atMs ?? 0) > STORY_MS_MAX;
  return isLate || address.length > LINK_LENGTH_MAX ? undefined : address;
}

/**
 * Rejects actions that cannot be encoded in a link.
 * @throws Error if the action names no node or an unknown node.
 */
export function checkAction(action: Action, machines: number): void {
  deedOf(deedText({ atMs: 0, action }), machines);
}

/** @throws Error that describes the invalid part of the fragment and the expected form. */
export function decodeStory(address: string): Story {
  if (address.length > LINK_LENGTH_MAX)
    throw new Error(`the link is longer than ${LINK_LENGTH_MAX} characters`);
  const parts = new Map(
    address
      .replace(/^#/, '')
      .split('&')
      .map((part) => [part.slice(0, part.indexOf('=')), part.slice(part.indexOf('=') + 1)]),
  );
  const seed = decoded(parts.get('seed') ?? '1');
  if (seed === '' || seed.length > SEED_LENGTH_MAX)
    throw new Error(`seed: expected 1 to ${SEED_LENGTH_MAX} characters`);
  const machines = (parts.get('machines') ?? 'n1:4,n2:4,n3:4').split(',').map(machineOf);
  const [first, away] = [
    positionsIn(parts.get('first') ?? '', 'first'),
    positionsIn(parts.get('away') ?? '', 'away'),
  ];
  const script = parts.get('do') ?? '';
  const deeds = script === '' ? [] : script.split(';').map((text) => deedOf(text, machines.length));
  for (const [at, { atMs }] of deeds.entries())
    if (atMs < (deeds[at - 1]?.atMs ?? 0) || atMs > STORY_MS_MAX)
      throw new Error(
        `do: ${atMs} ms is ${atMs > STORY_MS_MAX ? `more than ${STORY_MS_MAX} ms` : 'earlier than the previous action'}`,
      );
  const story = {
    seed,
    machines,
    ...(first.length === 0 ? {} : { first }),
    ...(away.length === 0 ? {} : { away }),
    deeds,
  };
  checkMachines(story);
  return story;
}

function positionsIn(text: string, what: string): number[] {
  if (text === '') return [];
  return text.split(',').map((number) => {
    if (!/^\d{1,4}$/.test(number)) throw new Error(`${what}: expected node numbers, such as 1,3`);
    return Number(number) - 1;
  });
}

/** @throws Error if the story's nodes, or its `first` and `away` lists, are invalid. */
export function checkMachines({ machines, first = [], away = [] }: Story): void {
  if (machines.length < 1 || machines.length > MACHINES_MAX)
    throw new Error(`machines: expected 1 to ${MACHINES_MAX} nodes, found ${machines.length}`);
  const names = new Set<string>();
  for (const { name, slots } of machines) {
    if (name === '' || name.length > NAME_LENGTH_MAX)
      throw new Error(`machines: a node name must have 1 to ${NAME_LENGTH_MAX} characters`);
    if (names.has(name)) throw new Error(`machines: duplicate node name ${JSON.stringify(name)}`);
    names.add(name);
    if (!Number.isInteger(slots) || slots < 0 || slots > SLOTS_MAX)
      throw new Error(`machines: ${name} has ${slots} slots; expected 0 to ${SLOTS_MAX}`);
  }
  const places = [...first, ...away];
  const wrong = places.find((at, position) => !(at in machines) || places.indexOf(at) !== position);
  if (wrong !== undefined)
    throw new Error(
      `first, away: expected distinct node numbers from 1 to ${machines.length}, found ${wrong + 1}`,
    );
  if (away.length === machines.length) throw new Error('away: at least one node must be up');
}

function machineOf(text: string): Machine {
  const [, name = '', slots = ''] = /^(.*):(\d+)$/.exec(text) ?? [];
  if (slots === '')
    throw new Error(`machines: ${JSON.stringify(decoded(text))} has no slots; expected name:slots`);
  return { name: decoded(name), slots: Number(slots) };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new Error(`the link has invalid URL encoding at ${JSON.stringify(text.slice(0, 40))}`);
  }
}

function deedText({ atMs, action }: TimedAction): string {
  return `${atMs}ms+${actionText(action)}`;
}

function actionText(action: Action): string {
  if (action.type === 'submit') return `submit+${encodeURIComponent(action.work)}`;
  return faultText(action);
}

function faultText(action: ScriptAction): string {
  switch (action.type) {
    case 'cut':
    case 'heal':
      return [action.type, ...(action.groups.length === 0 ? [] : [groupsText(action.groups)])].join(
        '+',
      );
    case 'cutOneWay':
      return `cut+${listText(action.from)}~${listText(action.to)}`;
    case 'slow':
      return `slow+${listText(action.nodes)}+${action.turnMs}ms`;
    default:
      return `${action.type}+${listText(action.nodes)}`;
  }
}

function groupsText(groups: readonly (readonly Target[])[]): string {
  return groups.map(listText).join('/');
}

function listText(targets: readonly Target[]): string {
  return targets.map((target) => (typeof target === 'number' ? target + 1 : target)).join(',');
}

function deedOf(text: string, machines: number): TimedAction {
  const [time = '', word = '', work = ''] = text.split('+').map(decoded);
  if (word === 'submit') {
    const { atMs } = parseScriptLine(`${time} heal`, 'do', machines);
    return { atMs, action: { type: 'submit', work } };
  }
  const line = decoded(text).replaceAll('+', ' ').replaceAll('/', '|').replaceAll('~', '->');
  const { atMs, action } = parseScriptLine(line, 'do', machines);
  return { atMs, action };
}

/** Decides whether a verified delivery starts a run, and extracts what the run receives. */
import { fitWidth } from '../../../../core/text/phrase.ts';
import { SkeinError, tryOr } from '../../../../errors.ts';
import { isObjectId, isRefName, splitRef } from '../../../../pipeline/text/ref-names.ts';
import type { WebhookProvider, WebhookSettings } from '../../../../records/automation/webhook.ts';
import type { PushedRef } from '../../../../records/automation/trigger.ts';
import type { Json } from '../../../../records/json.ts';
import { NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import { giteaHeaderOf, headerOf, payloadOf, type Delivery } from './delivery.ts';
import { isSelected } from '../../../../core/patterns/ref-patterns.ts';
import { parseAsWritten } from '../../../../core/lib/spelled-numbers.ts';

export interface Push {
  /** The full name of the branch or tag. */
  readonly ref: string;
  /** The ID of the pushed commit, or of an annotated tag. */
  readonly commit: string;
  /** The sender's name for the repository. It is absent if the trigger fetches its own `source`. */
  readonly repository?: string;
}

export interface WantedDelivery {
  /** The body, without the form encoding that some senders add. */
  readonly payload: Uint8Array;
  readonly params: Readonly<Record<string, Json>>;
  /** The parameters without the spelling of their numbers, if there are any numbers. */
  readonly plainParams?: Readonly<Record<string, Json>>;
  readonly push: Push | undefined;
}

/** A reason quotes at most this many characters from a delivery. */
const QUOTED_LENGTH_MAX = 100;

/**
 * Returns what the run receives, or the reason why the delivery is ignored.
 * @throws SkeinError REQUEST_INVALID, PARAM_INVALID
 */
export function readDelivery(
  settings: WebhookSettings,
  delivery: Delivery,
): WantedDelivery | string {
  const payload = payloadOf(delivery);
  const json = parse(payload);
  const event = eventOf(settings.provider, delivery, json);
  if (event === 'ping') return 'a ping starts no run';
  if (settings.events.length > 0 && !settings.events.includes(event))
    return `the event ${quoted(event)} is not in \`events\` (${settings.events.join(', ')})`;
  const push = event === 'push' ? pushOf(json, settings) : undefined;
  const ignored = push && whyIgnored(push, settings);
  if (ignored !== undefined) return ignored;
  const params = mapped(settings, json);
  if (!Object.values(params).some((value) => typeof value === 'number'))
    return { payload, push, params };
  // Only the payload's text tells `1.0` from `1`, and `3.10` from `3.1`.
  const written = mapped(settings, parse(payload, parseAsWritten) ?? json);
  return { payload, push, params: written, plainParams: params };
}

/** Returns undefined if the payload is not JSON, which matters only if a field is needed. */
export function parse(
  payload: Uint8Array,
  read: (text: string) => Json = JSON.parse,
): Json | undefined {
  return tryOr(() => read(new TextDecoder().decode(payload)), undefined);
}

export function eventOf(
  provider: WebhookProvider,
  delivery: Delivery,
  json: Json | undefined,
): string {
  const named = (path: string): string => {
    const value = fieldOf(json, path);
    return typeof value === 'string' ? value : '';
  };
  switch (provider) {
    case 'github':
      return headerOf(delivery, 'x-github-event');
    case 'gitea':
    case 'forgejo':
      return giteaHeaderOf(delivery, 'event');
    case 'gitlab':
      return named('object_kind').replace(/^tag_push$/, 'push');
    case 'standard':
      return named('type');
  }
}

function pushOf(json: Json | undefined, { provider, fetches }: WebhookSettings): Push {
  const ref = fieldOf(json, 'ref');
  const commit = fieldOf(json, 'after');
  if (typeof ref !== 'string' || !ref.startsWith('refs/') || !isRefName(ref))
    throw new SkeinError(
      'REQUEST_INVALID',
      'the `ref` of a push must be a valid full ref, such as refs/heads/main',
    );
  if (typeof commit !== 'string' || !isObjectId(commit))
    throw new SkeinError('REQUEST_INVALID', 'the `after` of a push must be a full commit ID');
  const path = provider === 'gitlab' ? 'project.path_with_namespace' : 'repository.full_name';
  const repository = fetches ? undefined : fieldOf(json, path);
  return { ref, commit, ...(typeof repository === 'string' && { repository }) };
}

/** Returns a push as the history of a trigger records it. */
export function pushedRefOf({ ref, commit, repository }: Push): PushedRef {
  const { branch, tag } = splitRef(ref);
  return {
    branch: fitWidth(branch, NAME_LENGTH_MAX),
    tag: fitWidth(tag, NAME_LENGTH_MAX),
    commit,
    ...(repository && { repository: fitWidth(repository.toWellFormed(), NAME_LENGTH_MAX) }),
  };
}

function whyIgnored({ ref, commit }: Push, settings: WebhookSettings): string | undefined {
  const { branches, tags } = settings;
  const { branch, tag } = splitRef(ref);
  if (branch === '' && tag === '') return `${quoted(ref)} is neither a branch nor a tag`;
  const [what, key, patterns] =
    tag === ''
      ? [`the branch ${quoted(branch)}`, 'branches', branches]
      : [`the tag ${quoted(tag)}`, 'tags', tags];
  if (/^0+$/.test(commit)) return `${what} was deleted`;
  if (branches.length + tags.length === 0 || isSelected(patterns, branch || tag)) return undefined;
  return `${what} is not in \`${key}\``;
}

/** A field that is null leaves its parameter as it was registered. A missing one is an error. */
function mapped({ params }: WebhookSettings, json: Json | undefined): Record<string, Json> {
  const entries = Object.entries(params).flatMap(([param, path]) => {
    const value = fieldOf(json, path);
    if (value === null) return [];
    const fault =
      json === undefined ? 'cannot be read, because the payload is not JSON' : faultOf(value);
    if (fault === undefined) return [[param, value!] as const];
    throw new SkeinError('PARAM_INVALID', `parameter \`${param}\`: the field \`${path}\` ${fault}`);
  });
  return Object.fromEntries(entries);
}

function faultOf(value: Json | undefined): string | undefined {
  if (value === undefined) return 'is not in the payload';
  if (typeof value === 'object') return 'is a list or a map; read it from the payload file';
  if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER)
    return 'is a number that would be rounded; read it from the payload file';
  return undefined;
}

/** Follows a path such as `commits.0.id`. A null on the way makes the result null. */
export function fieldOf(json: Json | undefined, path: string): Json | undefined {
  let value = json;
  for (const key of path.split('.')) {
    if (value === null) return null;
    if (typeof value !== 'object' || !Object.hasOwn(value, key)) return undefined;
    value = (value as Readonly<Record<string, Json>>)[key];
  }
  return value;
}

export function quoted(text: string): string {
  return JSON.stringify(text.slice(0, QUOTED_LENGTH_MAX));
}

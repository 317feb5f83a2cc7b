/** Reads `on.webhook`, which starts a run for each signed HTTP request. */
import { SECRET_NAME } from '../../../../records/automation/secret.ts';
import { LIVE_RUNS_PER_TRIGGER_MAX } from '../../../../records/automation/trigger-limits.ts';
import {
  WEBHOOK_ENTRIES_MAX,
  webhookProviders,
  type WebhookProvider,
  type WebhookSettings,
} from '../../../../records/automation/webhook.ts';
import type { Json } from '../../../../records/json.ts';
import { NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import { isFileType } from '../../../params/given-files.ts';
import type { ParamSpecs } from '../../../params/spec.ts';
import { Fields } from '../../../text/map-reader.ts';
import { didYouMean, quote, type Problems } from '../../../text/problems.ts';
import { suggest } from '../../../text/suggest.ts';
import * as types from '../../value-types.ts';
import { readSecretName } from '../remote-source.ts';
import { defineTriggerKind, type TriggerReading } from './kind.ts';
import { knownEvents } from './webhook-events.ts';

export interface WebhookTrigger {
  readonly webhook?: WebhookSettings;
}

/** What the entries of a list must look like. */
export interface Form {
  readonly pattern: RegExp;
  readonly allowed: string;
}

const eventForm: Form = { pattern: /^[\w.:/-]+$/, allowed: 'event names, such as push' };
export const refForm: Form = {
  pattern: /^(?!!?refs\/|!$)[^\p{Cc} ~^:?[\\]+$/u,
  allowed: 'names without refs/, in which `*` and `**` are wildcards and a leading `!` excludes',
};
const fieldPath = /^[\w@-]+(?:\.[\w@-]+)*$/;
/** The events whose code is not that of the pipeline's `ref`. */
const reviewEvent = /^(?:pull_request|merge_request|merge_group)/;

export const names = types.oneOrList(types.nonEmptyText(NAME_LENGTH_MAX), {
  maxItems: WEBHOOK_ENTRIES_MAX,
});

const webhookType = types.map({
  provider: {
    type: types.choice(webhookProviders),
    description: 'Who sends the deliveries. `standard` is any sender of Standard Webhooks.',
    required: true,
  },
  secret: {
    type: types.matching(SECRET_NAME),
    description: 'The name of the secret that deliveries are verified with.',
    required: true,
  },
  events: {
    type: names,
    description: 'The events that start a run.',
    default: '`push` with `branches`, `tags` or a remote `source`; otherwise all',
  },
  branches: {
    type: names,
    description: 'Patterns for the branches whose pushes start a run.',
    default: 'all, unless `tags` is set',
  },
  tags: {
    type: names,
    description: 'Patterns for the tags whose pushes start a run.',
    default: 'all, unless `branches` is set',
  },
  payload: {
    type: types.nonEmptyText(NAME_LENGTH_MAX),
    description: 'The `file` parameter that receives the body of the delivery.',
  },
  params: {
    type: types.mapOf(types.text(), types.matching(fieldPath), {
      maxProperties: WEBHOOK_ENTRIES_MAX,
    }),
    description: 'Sets parameters from fields of the JSON payload, as in `author: pusher.name`.',
  },
  'max-runs': {
    type: types.integer(1, LIVE_RUNS_PER_TRIGGER_MAX),
    description: 'Refuses deliveries while the trigger has this many unfinished runs.',
    default: `\`${LIVE_RUNS_PER_TRIGGER_MAX}\``,
  },
});

export const webhookKind = defineTriggerKind<WebhookTrigger>({
  keys: {
    webhook: {
      type: webhookType,
      description: 'Starts a run for each signed request to `/hooks/NAME` on any node.',
      reference: 'src/pipeline/fields/pipeline/on/webhook.md',
    },
  },
  read(on, problems, pipeline): WebhookTrigger {
    const node = on.map('webhook');
    if (node === undefined) return {};
    const known = types.keyNames(webhookType);
    const foreign = {
      'branches-ignore': 'write `branches: ["**", "!NAME"]`',
      'tags-ignore': 'write `tags: ["**", "!NAME"]`',
    };
    const map = new Fields(node, on.label('webhook'), { known, foreign }, problems);
    for (const key of ['provider', 'secret'])
      if (map.get(key) === undefined)
        problems.add(on.keySpan('webhook'), `${map.label(key)} is missing`, {
          hint: 'for example, write `webhook: { provider: github, secret: HOOK_SECRET }`',
        });
    return { webhook: readWebhook(map, problems, pipeline) };
  },
  toJson({ webhook }): Record<string, Json> {
    if (webhook === undefined) return {};
    const { runsMax, fetches: _fetches, ...rest } = webhook;
    const written = Object.entries(rest).filter(([, value]) => Object.keys(value).length > 0);
    return { webhook: { ...Object.fromEntries(written), 'max-runs': runsMax } };
  },
  suppliedParams,
  recompiles: (settings) =>
    settings.webhook?.fetches === true || suppliedParams(settings).length > 0,
});

function suppliedParams({ webhook }: WebhookTrigger): string[] {
  if (webhook === undefined) return [];
  return [webhook.payload, ...Object.keys(webhook.params)].filter((name) => name !== '');
}

function readWebhook(
  map: Fields,
  problems: Problems,
  { params, hasRemoteSource }: TriggerReading,
): WebhookSettings {
  const branches = readList(map, 'branches', refForm, problems);
  const tags = readList(map, 'tags', refForm, problems);
  const listed = readList(map, 'events', eventForm, problems);
  const filtersRefs = branches.length + tags.length > 0;
  const events = listed.length === 0 && (filtersRefs || hasRemoteSource) ? ['push'] : listed;
  const refuseEvents = (says: string, hint: string): void =>
    problems.add(map.keySpan('events'), `${map.label('events')} ${says}`, { hint });
  const review = events.find((event) => reviewEvent.test(event));
  if (review !== undefined && (hasRemoteSource || filtersRefs))
    refuseEvents(
      `has ${quote(review)}, but ${hasRemoteSource ? 'a remote `source` fetches only pushed commits' : '`branches` and `tags` filter only pushes'}`,
      'use `push`, which is also sent for the branch of a pull request',
    );
  else if (filtersRefs && !events.includes('push'))
    refuseEvents('lacks `push`', '`branches` and `tags` filter only pushes');
  if (events.includes('tag_push')) refuseEvents('has `tag_push`', 'use `push` with `tags`');
  const provider = readProvider(map) ?? 'standard';
  warnOfUnknownEvents(map, provider, listed, problems);
  return {
    provider,
    secret: readSecretName(map, problems) ?? '',
    events,
    branches,
    tags,
    fetches: hasRemoteSource,
    payload: readPayload(map, params),
    params: readMapping(map, params, problems),
    runsMax:
      map.integer('max-runs', { min: 1, max: LIVE_RUNS_PER_TRIGGER_MAX }) ??
      LIVE_RUNS_PER_TRIGGER_MAX,
  };
}

/** An unknown event is no error, because forges add events. */
function warnOfUnknownEvents(
  map: Fields,
  provider: WebhookProvider,
  events: readonly string[],
  problems: Problems,
): void {
  const known = knownEvents[provider];
  if (known === undefined) return;
  for (const event of events.filter((one) => !known.includes(one))) {
    const hint = didYouMean(suggest(event, known)) ?? 'it may never start a run';
    const says = `${quote(event)} is not a known event of ${provider}; ${hint}`;
    problems.warn(map.keySpan('events'), `${map.label('events')}: ${says}`);
  }
}

function readProvider(map: Fields): WebhookProvider | undefined {
  const written = map.text('provider');
  if (written === undefined) return undefined;
  return (
    webhookProviders.find((provider) => provider === written) ??
    map.wrong(map.get('provider')!, 'provider', 'has an unknown value', {
      allowed: webhookProviders.join(', '),
      hint: didYouMean(suggest(written, webhookProviders)),
    })
  );
}

export function readList(map: Fields, key: string, form: Form, problems: Problems): string[] {
  const entries = map.texts(key, WEBHOOK_ENTRIES_MAX);
  if (entries === undefined) return [];
  for (const { text, span } of entries)
    if (text.length > NAME_LENGTH_MAX || !form.pattern.test(text))
      problems.add(span, `${map.label(key)} has an invalid entry`, {
        found: quote(text),
        allowed: form.allowed,
      });
  if (entries.every(({ text }) => text.startsWith('!')))
    problems.add(map.keySpan(key), `${map.label(key)} selects nothing`, {
      hint: 'list what to accept, or remove the key',
    });
  return entries.map(({ text }) => text);
}

function readPayload(map: Fields, params: ParamSpecs): string {
  const name = map.text('payload');
  if (name !== undefined && (!Object.hasOwn(params, name) || params[name]!.type !== 'file'))
    map.wrong(map.get('payload')!, 'payload', 'must name a parameter of type `file`', {
      hint: `declare \`params: { ${name.slice(0, NAME_LENGTH_MAX)}: { type: file } }\``,
    });
  return name ?? '';
}

function readMapping(map: Fields, params: ParamSpecs, problems: Problems): Record<string, string> {
  const node = map.map('params');
  if (node === undefined) return {};
  if (node.entries.length > WEBHOOK_ENTRIES_MAX)
    map.wrong(node, 'params', `has more than ${WEBHOOK_ENTRIES_MAX} entries`);
  // A sender must not be able to name files, so file parameters cannot be mapped.
  const known = Object.keys(params).filter((name) => !isFileType(params[name]!.type));
  const foreign = Object.fromEntries(
    Object.keys(params).map((name) => [name, 'only `payload` can set a file parameter']),
  );
  const mapping = new Fields(node, map.label('params'), { known, foreign }, problems);
  return Object.fromEntries(
    mapping.keys.flatMap((name) => {
      const path = mapping.text(name);
      if (path === undefined) return [];
      if (path.length > NAME_LENGTH_MAX || !fieldPath.test(path))
        mapping.wrong(mapping.get(name)!, name, 'must be the path of a payload field', {
          allowed: 'keys and indexes separated by dots, such as commits.0.author.name',
        });
      return [[name, path]];
    }),
  );
}

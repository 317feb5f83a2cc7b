/** Declares the settings under `on.webhook`, as they are stored with a trigger. */
import { NAME_LENGTH_MAX } from '../limits.ts';
import { choice, flag, struct, text, textMap, values, whole, type Infer } from '../shape.ts';
import { LIVE_RUNS_PER_TRIGGER_MAX } from './trigger-limits.ts';

/** Entries in each of `events`, `branches`, `tags` and `params` of a webhook. @limit triggers */
export const WEBHOOK_ENTRIES_MAX = 64;

export const webhookProviders = ['github', 'gitlab', 'gitea', 'forgejo', 'standard'] as const;

const name = text(NAME_LENGTH_MAX, 1);

export const webhookSettings = struct({
  /** The kind of sender, which decides how a delivery is verified and read. */
  provider: choice(...webhookProviders),
  /** The name of the secret that deliveries are verified with. */
  secret: name,
  /** The events that start a run. An empty list accepts all. */
  events: values(name, WEBHOOK_ENTRIES_MAX),
  /** Patterns for pushed branches and tags. If both lists are empty, every push is accepted. */
  branches: values(name, WEBHOOK_ENTRIES_MAX),
  tags: values(name, WEBHOOK_ENTRIES_MAX),
  /** The file parameter that receives the payload, or ''. */
  payload: text(NAME_LENGTH_MAX),
  /** The path of a payload field, such as `pusher.name`, by the parameter that receives it. */
  params: textMap(name, WEBHOOK_ENTRIES_MAX),
  /** Deliveries are refused while the trigger has this many unfinished runs. */
  runsMax: whole(1, LIVE_RUNS_PER_TRIGGER_MAX),
  /** Whether each run fetches a remote `source`. */
  fetches: flag,
});

export type WebhookSettings = Infer<typeof webhookSettings>;
export type WebhookProvider = WebhookSettings['provider'];

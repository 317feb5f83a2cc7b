/** Declares the settings under `on.webhook`, as they are stored with a trigger. */
import { NAME_LENGTH_MAX } from '../limits.ts';
import { choice, struct, text, textMap, values, whole, type Infer } from '../shape.ts';

/** Entries in each of `events`, `branches`, `tags` and `params` of a webhook. @limit pipeline */
export const WEBHOOK_ENTRIES_MAX = 64;
/** Unfinished runs of one webhook, unless it sets `max-runs`. @limit pipeline */
export const WEBHOOK_RUNS_DEFAULT = 100;
/** The `max-runs` of a webhook. @limit pipeline */
export const WEBHOOK_RUNS_MAX = 1000;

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
  runsMax: whole(1, WEBHOOK_RUNS_MAX),
});

export type WebhookSettings = Infer<typeof webhookSettings>;
export type WebhookProvider = WebhookSettings['provider'];

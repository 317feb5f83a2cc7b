/** The details that the generated reference gives on `on.webhook`. */

export const webhookReference: readonly string[] = [
  [
    '```yaml',
    'params:',
    '  who: { default: nobody }',
    'on:',
    '  webhook:',
    '    provider: github',
    '    secret: HOOK_SECRET',
    '    params: { who: sender.login }',
    '```',
  ].join('\n'),
  '[The guide](docs/guides/files-and-webhooks.md#start-a-run-for-a-webhook) shows how to send a delivery.',
  'The secret must exist before `skein trigger add`. The body may be JSON or form-encoded. The [route](docs/reference/api/webhooks.md) describes signatures, redeliveries and responses.',
  'A pushed tag is a `push` for every provider, and an event that the forge is not known to send causes a warning. `branches` and `tags` take the same patterns as [`on.push`](#onpush).',
  'A field in `params` is a path, such as `commits.0.author.name`. A sender can set only the parameters in `params`. Their values are checked like those of `-p`, and are never evaluated as expressions or shell code. A field that is `null` leaves the parameter at its default. A field that is missing, a list or a map refuses the delivery.',
  '#### Running the pushed commit',
  'With a remote `source`, such as `source: { git: URL, ref: main }`, a push supplies the files but cannot change the pipeline.',
  'The receiving node needs git. It [fetches](docs/reference/pipeline/top-level.md#remote-repositories) the pushed commit once, even if the branch has moved on, and sets `git.*` from it. The URL always comes from the pipeline, never from the payload. Other events and `skein trigger run` fetch `ref`.',
  [
    '- A deleted branch or tag starts nothing. Pull request events need a [followed repository](docs/guides/ci.md).',
    '- Each node starts the runs of a trigger in the order of their deliveries.',
    '- The delivery is recorded before the fetch starts. If the fetch takes more than 4 seconds, the sender gets `pending` and the node continues. A failed fetch, and one whose node stopped, is [notified](docs/reference/cli/notify.md#runs-that-did-not-happen) and shown by `skein trigger view`. Neither is retried: redeliver it from the forge.',
  ].join('\n'),
];

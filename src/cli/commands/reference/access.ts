/** The details that the generated reference gives on `skein token` and `skein audit`. */

export const tokenReference: readonly string[] = [
  'The cluster stores only the SHA-256 digest of a token. A login link from `skein open` has the role and the limits of its creator.',
  "The owner of a node is always an admin: anyone who uses its Unix socket, its own token in `http.token`, or, by default, [a local program of its user](docs/reference/api/README.md#authentication). Over TCP, a request with a token from `token create` has only that token's role, even on the node's host. A node refuses to start with such a token in `SKEIN_HTTP_TOKEN`.",
  "`skein runs view` shows who started a run, and the API has it as `startedBy`. It is the name of a token, `USER@NODE` for the node's own user or root, or `http.token@NODE` for the node's own token. It does not affect request keys or cache keys.",
  '## Tokens during a partition',
  'If both sides of a partition created the same name, both tokens work after the merge. `token revoke NAME` revokes both, and `--id` selects one. Until only one remains, neither counts as a [named approver](docs/reference/pipeline/commands.md#named-approvers). If the two sides stored the same token with different limits, it may afterwards do only what both allowed.',
  'A node without a copy of the log checks tokens with the leader. While it has no leader, it accepts only the tokens that were used on it in the last ten minutes.',
];

export const createReference: readonly string[] = [
  'To change the limits of a token, revoke it and create another. Limits survive merges and backups. `--start` works even while the trigger is paused, and `--approve` covers reruns too.',
  '### Scope',
  '`--start` and `--approve` give a token a *scope*, and can be repeated and combined. Such a token has the role `runner`, but **reads everything that a viewer reads and changes nothing else**. It cannot submit, upload, rerun, cancel, send events, start backfills or edit triggers, even through the [compatible APIs](docs/reference/api/job-queue.md). `skein trigger run` follows its run to the end, and the web UI enables Approve and Reject, and Run now in the list of triggers.',
  'The token sets no parameter unless `--param` names it, because a parameter can choose a command, an image or a condition. Name only parameters that are safe with any value of their type, and prefer those with an `enum`. A file parameter can only be given a blob that is already stored.',
  'A scope lists trigger names, and those triggers need not exist yet. `token create` warns about an unknown trigger or parameter. A scope applies to whichever trigger has the name now, even if a runner has edited or replaced it. While a merge has left several triggers with that name, it applies to none.',
  '### Expiry',
  'Each node compares the expiry with its own clock. From then on the token, its browser sessions and its login links get 401, and its streams and downloads are closed within about a second. Its runs continue, and it stays listed until you revoke it.',
  "Expiry does not undo what the holder has set up: a runner's triggers remain, and an admin can create other tokens.",
  '### Request rate',
  "The rate is counted per token and per node, so a client that uses three nodes gets three times the rate. Browser sessions count for their token, and a stream counts as one request. A token may use a whole minute's requests at once, and regains them evenly. A restart of the node resets the count.",
  'A request above the rate gets 429 with `Retry-After` and `X-Skein-Rate-Limit`, and has no effect. The CLI, the web UI and the Python client wait and send it again, for up to five minutes. The CLI says so once, on standard error. An upload from standard input cannot be sent again, and fails.',
];

export const auditReference: readonly string[] = [
  "Each entry has the time, the caller, an action such as `runs.cancel` or `tokens.create`, its target, the client's address and the node that received the request. The log covers all successful API requests that change something, except file uploads. It records neither reads, refused writes, request bodies nor calls through the library.",
  "An entry also keeps the name of a run's pipeline, and the first 200 characters of the reason for pausing, cancelling or keeping. Both stay after the run is deleted. The command of a `skein exec` run is shown only while the run is retained.",
  'The log is cluster-wide, and survives restarts and merges. Only a new node without runs or tokens discards its log when it joins a cluster. To keep more entries, export them regularly with `skein audit --limit 10000 -o jsonl`.',
  'A change and its entry commit together, so a crash or a 503 never leaves one without the other. A request that is resent with its request key has one entry, and one that writes nothing has none.',
  '## Actions outside the replicated log',
  "These actions are not a single write, so a node records them before it acts, once it has checked the caller's role and the form of the request:",
  [
    '- deleting, pinning, unpinning, verifying and collecting blobs, and deleting dependency caches',
    '- testing a receiver, stopping or waking a node, moving it to another cluster, making a backup and rotating the key',
    '- `cluster recover`, with or without `--vouch`',
  ].join('\n'),
  'A second entry records the outcome, and is listed in place of the first. Both count towards the 5,000.',
  [
    '| Listed action | Meaning |',
    '|---|---|',
    '| `key.rotate` | The request succeeded. For a backup or a stop, this means that the download or the shutdown began |',
    '| `key.rotate.failed` | The request ended with an error, and may have taken effect in part |',
    '| `key.rotate.started` | The action is in progress, or its node went down before it reported the outcome |',
  ].join('\n'),
  "Recording needs no quorum. If there is none, or the commit takes more than a second, the node syncs the entry to `pending-audit.json` in its data directory, logs `audit-postponed`, and continues. It commits the entry as soon as it can, also after a restart. The audit log then shows the time of that commit, and the node's own log has the time of the request.",
  'If the disk is full too, or 1,000 entries are already waiting, the action still runs, so that you can repair the cluster. The node first writes the entry to its own log as an error.',
];

/** The details that the generated reference gives on `skein key`. */

export const keyReference: readonly string[] = [
  'The first start creates the key. To use another source than the default file, set either `--key-file` or `SKEIN_KEY`, but not both.',
  'To run separate clusters on one network, give them different keys or different values of `--cluster-name`.',
  '## Replace the key',
  'To set a key of your own, stop all nodes, replace the key on each, and start them again. They keep their runs, and use the old key to encrypt the [secrets](docs/guides/secrets-and-approvals.md) again with the new one. The secrets in an earlier backup still need the old key.',
  "A key is 32 random bytes in base64url without padding (43 characters). Generate one, and put it in each node's key file or in `SKEIN_KEY`:",
  ['```text', 'node -p "crypto.randomBytes(32).toString(\'base64url\')"', '```'].join('\n'),
  "Without Node.js, use `openssl rand -base64 32 | tr '+/' '-_' | tr -d =`.",
  '## The key of a data directory',
  'A node records its key in `keyring.json` in its data directory, so it needs `SKEIN_KEY` only once. If it is later started with another key, the first matching row applies:',
  [
    '| The other key | The node |',
    '|---|---|',
    '| Was saved by `skein join`, or allowed with `skein key accept` | Switches to it |',
    '| Was rotated out | Uses the recorded key, and warns |',
    '| Is in the default key file, and the recorded key came from elsewhere | Uses the recorded key, and warns |',
    '| Is given to a node that has never been connected to another | Switches to it |',
    '| Any other case | Switches to it, and [waits for a member](docs/reference/cli/key.md#waiting-for-a-member-with-the-new-key) that has it too |',
  ].join('\n'),
  'A node that switches keeps its runs, and merges them into the cluster that has the new key. To join another cluster without them, use a new `--data-dir`.',
];

export const rotateReference: readonly string[] = [
  'The new key is sent over the encrypted connections, and is never written to the Raft log. Each node updates its key file, and keeps its earlier keys in `keyring.json`.',
  'The secrets in earlier backups need the old key, so each node also saves it beside its key file, as `cluster.key.retired-FINGERPRINT`. With `SKEIN_KEY` or a read-only directory, it is only under `earlier` in `keyring.json`. The command names the file.',
  'Every connected node gets the new key. To lock out a node, stop or disconnect it first, and check `skein node list`. Clusters that differ only in `--cluster-name` need separate key files before one of them rotates.',
  [
    '| Situation | Result |',
    '|---|---|',
    '| A node is offline or partitioned | The command names it and changes nothing. With `--force`, the others rotate if they include a majority of the voters. The node must then be restarted with the new key, or join again with `skein join`. Until then, it behaves as it does in a partition, and `skein status` on it says that the others reject its connections. After a restart, it needs mDNS or `--bootstrap` to find that out. |',
    '| A node has the old key in `SKEIN_KEY` or a read-only file | The command names it. The node ignores the old key, also after a restart. Update it before you use it for a new node. |',
    '| A node crashes during the rotation | The rotation either takes effect or is undone. A node that missed the outcome accepts both keys until it reconnects and learns it. |',
    '| The request is repeated with its `--request-key` | The key changes once. |',
    '| Two rotations run at once | One is refused with `KEY_ROTATION_FAILED`. |',
  ].join('\n'),
];

export const acceptReference: readonly string[] = [
  '### Waiting for a member with the new key',
  'A node cannot tell a new key from a mistyped one. Unless it is the only member (voter or standby), it therefore waits until it meets a member that has the same key. Until then it does not lead, take over, or join or merge with another cluster, even with `--takeover always`. A restart does not end the wait. A member that was shut down or lost still counts until you remove it with `skein node remove`. An offline `--no-vote` node may count too.',
  [
    '| Situation | What to do |',
    '|---|---|',
    '| The key is right | Start another member with it. |',
    '| The key was a mistake | Restart the node with the old key. While the node is stopped, `skein key show --data-dir DIR` prints that key. |',
    '| The other members are gone, or the node is moving to another cluster | Run `skein key accept` on the node, whether it is running or not. With Docker Compose, run `docker compose run --rm node1 key accept`. |',
  ].join('\n'),
  [
    '- A waiting node has the condition `key-unconfirmed`. Its log and `skein status` name the members that it knows, and `skein doctor` shows the fingerprints of both keys.',
    '- `/readyz` returns 503, and writes and backups fail with `NO_QUORUM`. For `/livez` and systemd, the node has started.',
    '- Give the new key at every start until the wait has ended. Without it, the node returns to the old key, and waits for a member with that one.',
  ].join('\n'),
];

/** Describes the top-level key `priority` in the generated reference. */
export const priorityReference: readonly string[] = [
  [
    '```yaml',
    '# first.yaml',
    'priority: 8',
    'modules:',
    '  fetch: { run: fetch, duration: 5m }',
    '  report: { run: report, priority: 2 }',
    '```',
  ].join('\n'),
  '`skein run FILE --priority 9` overrides the file.',
  [
    '- Waiting work gains one level every 30 s, even beyond 10, so nothing starves.',
    '- At one priority, users [share the slots evenly](docs/reference/pipeline/top-level.md#even-shares), and so do the runs of one user.',
    '- Within a run, the module with the longest remaining path starts first. Path lengths use `duration` estimates or measured times. While several runs or priorities compete, or a module waits for a GPU, a module with other requirements or limits can go first because it has waited longer.',
    '- Running modules are never preempted.',
  ].join('\n'),
  '### Even shares',
  'When several users wait at one priority, each free slot goes to the user who holds the fewest. A user with 100 runs or a list of 100,000 items gets as many slots as a user with one run, and slots that a user does not need go to the others. Nothing is preempted, so a new user reaches its share as running modules end.',
  "A user is a token, a trigger, or the login name of a node's owner, so `anna@laptop` and `anna@server` are one user. Reruns and `skein trigger run` belong to the user who requests them. Embedding programs that pass no `by` share one anonymous user. `skein queue` lists the users if there are several, or if one has a slot limit.",
  [
    "- A user's share counts the `cpu` of its modules on all nodes and HTTP workers.",
    '- Against other users, waiting work gains levels only while its user holds no slot on a node that could run it. Work that needs a GPU, a mutex or a limit gains levels while its user holds none of the same.',
    '- Nodes [queue short modules](docs/reference/pipeline/scheduling.md#short-modules-are-queued-on-the-nodes) only while no other user waits for them at the same or a higher priority. Very short modules therefore have lower throughput while users compete.',
    '- Any user can choose a higher priority. To bound what a user can take, [limit its token](docs/reference/cli/token.md#skein-token-create).',
  ].join('\n'),
];

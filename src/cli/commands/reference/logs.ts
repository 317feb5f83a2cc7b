/** The details that the generated reference gives on `skein logs`. */

export const logsReference: readonly string[] = [
  "Python's output is unbuffered, so a module that is killed loses no lines. To turn that off, set `PYTHONUNBUFFERED: ''` in `env`. Other programs may still buffer their output, because it goes to a pipe.",
  '## Searching',
  'Patterns have the [RE2 syntax](https://github.com/google/re2/wiki/Syntax), and match in linear time. The search covers all retained attempts and the logs of services, without colours and overwritten progress bars. It stops after 1,000 lines unless you raise `--limit`, and shortens a line to the 1,000 characters around its match. There is no index: the command downloads the logs and searches them itself.',
  'Logs that were lost, were cut or are on offline nodes are named on stderr, and the other matches are still printed.',
  '## Timestamps and steps',
  "A timestamp is the time at which the node received the line, by that node's clock.",
  'Lines that begin with `---` are notes from Skein, and go to stderr. Times and step boundaries are stored apart from the output, so the plain log is exactly what the module printed, and a module cannot fake a boundary in the API.',
  [
    '- Times are accurate to 10 ms. That interval doubles after every 16,384 timestamps of one execution.',
    '- A log has no timestamps if it was written by a function that an embedding program registered. `skein logs` then prints the lines without them, and says so.',
    '- In the [HTTP API](docs/reference/api/README.md), add `timestamps=true` and `steps=true` to a log request.',
  ].join('\n'),
  '## Log retention',
  'When an execution ends, its log is [copied to a second node](docs/reference/cli/blob.md#replication). It is [kept as long as artifacts are](docs/reference/cli/blob.md#skein-blob-list). If the run is kept, is among the last runs of a trigger or has a longer retention, the log [lasts as long as the run](docs/reference/cli/retention.md#logs-and-artifacts).',
  [
    '| Log | Kept |',
    '|---|---|',
    '| One execution | Up to 64 MiB: the first and the last 32 MiB, with a line that marks the cut |',
    '| Earlier executions of a module that failed, were cancelled or were requeued | The last eight |',
    '| An execution on a node that crashed, or the slower of two hedged executions | Nothing; `skein logs` notes the gap |',
    '| A function [registered by an embedding program](docs/guides/other-languages.md#embed-a-node-in-your-program) | 2 KB |',
    '| Short logs | All are kept as long as the run |',
  ].join('\n'),
];

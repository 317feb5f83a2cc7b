/** Describes the module key `run` in the generated reference. */
export const runReference: readonly string[] = [
  [
    "- It runs as the node's user or its [module user](docs/cluster/isolation.md), with that user's home directory and resource limits. To run it in an image, give the module a [`container`](docs/reference/pipeline/environment.md#container).",
    "- It finds programs on the node's `PATH`. Use [`requires.tools`](docs/reference/pipeline/scheduling.md#requires) to select a node that has them.",
    "- Standard input is empty, and there is no terminal. Standard output and standard error go to the [module's log](docs/reference/cli/logs.md).",
    '- Exit code 0 means success. Background processes are stopped when the command exits.',
  ].join('\n'),
  'Quote an expression [as you would a variable](docs/reference/expressions.md#quoting-and-shell-injection).',
  '### Progress',
  'Append a fraction or a percentage, and optionally a message, to `$SKEIN_PROGRESS`. The last line counts.',
  [
    '```yaml',
    '# pack.yaml',
    'modules:',
    '  pack:',
    '    run: |',
    '      for i in 1 2 3 4; do',
    '        echo "$((i * 25))% part $i of 4" >> "$SKEIN_PROGRESS"',
    '      done',
    '```',
  ].join('\n'),
  '`0.25 part 1 of 4` means the same as `25% part 1 of 4`. Progress appears within two seconds in `skein run`, `runs view`, `module list` and `module explain`.',
  'Skein also understands the output of `ffmpeg -progress "$SKEIN_PROGRESS"`, and shows the time and frame. To get a percentage, write the total duration in seconds first:',
  ['```text', '{ echo duration=60; ffmpeg … -progress pipe:1; } >> "$SKEIN_PROGRESS"', '```'].join(
    '\n',
  ),
];

/** Describes the module key `shell` in the generated reference. */
export const shellReference: readonly string[] = [
  [
    '```yaml',
    '# sum.yaml',
    'modules:',
    '  sum:',
    '    shell: python',
    '    run: print(sum(range(100)))',
    '```',
  ].join('\n'),
  [
    '| `shell` | Runs the command with |',
    '|---|---|',
    '| `bash` (default) | `bash -eo pipefail`, so the first failing command fails the module, even in a pipe. Nodes without bash use `sh -e`, with `pipefail` if their `sh` has it, as on Alpine. |',
    '| `sh` | `sh -e` |',
    '| `python` | `python3` |',
    '| `pwsh` | PowerShell. An error stops the script, and the exit code is that of the last program it ran. |',
    '| `perl -w {0}` | Any command. `{0}` is replaced with the path of the script. |',
  ].join('\n'),
  'With `python`, `pwsh` or another interpreter, pass [expressions](docs/reference/expressions.md) through `env` instead of writing them in the script.',
  'Without `shell`, a command or step may start with a shebang line:',
  [
    '| The line names | The command is run by |',
    '|---|---|',
    "| `sh` or `bash`, as in `#!/bin/bash -ux` | The default shell, with the line's options added |",
    '| `zsh`, `ksh`, `mksh`, `dash` or `ash` | That shell, with `-e`, and with `pipefail` if it has it. It must be installed on the node. |',
    '| Anything else, as in `#!/usr/bin/env node` | That interpreter |',
  ].join('\n'),
  'The script runs from a file outside the working directory, which `$0` and `BASH_SOURCE` name. If a script for the default shell uses one of them, and anywhere takes the directory of a path, as with `dirname` or `${path%/*}`, both are `./skein-script` instead. `dirname "$0"` is then the working directory, and the script cannot read its own file.',
];

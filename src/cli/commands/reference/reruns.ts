/** The details that the generated reference gives on `skein runs rerun`. */

export const rerunReference: readonly string[] = [
  'With `--failed`, a module that succeeded although a dependency had failed, as `if: always()` allows, runs again too. If it is `effectful`, there is a warning, and it is reused instead if its dependencies give it the same outputs. Cleanup modules always run again.',
  '### Chains of reruns',
  'A run and its reruns and resumes form one chain. `--failed` and `--resume` never repeat an `effectful` module or item, or a module behind an [approval](docs/guides/secrets-and-approvals.md#wait-for-approval), that has succeeded in another run of the chain. The same applies to the web UI and the API.',
  "`skein runs rerun RUN --failed` continues from the newest finished run that has the same pipeline and all of `RUN`'s results, so you can repeat the command until nothing fails. The new run's `rerunOf` names the run that it continued from. `--resume` always continues from `RUN`.",
  'A module that has succeeded behind an approval in `RUN` itself is not repeated on the old approval either, even if its dependencies or its definition have changed. It may run again if the approval is [needed again](docs/reference/pipeline/commands.md#when-approval-is-needed-again), or if it is a cleanup module. Unless it is `effectful`, it also runs again to rebuild lost artifacts, or if an image has changed.',
  'If such a module could run again, the command is refused with exit code 6, and names the command to use instead:',
  [
    '| Situation | Error | Do this |',
    '|---|---|---|',
    '| Another run of the chain is in progress | `RUN_LIVE` | Wait for it |',
    "| A newer run with all of `RUN`'s unfinished modules has succeeded | `RUN_SUCCEEDED` | Nothing is left to rerun |",
    '| The module has succeeded in another run, and `RUN` lacks that result | `RUN_OUTDATED` | Continue from the run that the error names |',
    '| The module has succeeded in `RUN`, and it or a dependency might not be reused | `RUN_OUTDATED` | Resume with `--reuse MODULE`, or accept the repeat |',
    '| No run has all the results, for example after `--resume` with `--only` | `RUN_OUTDATED` | Accept the repeat that the error names, or run a copy of the pipeline without the finished work |',
    '| An item is missing from `RUN`, and its list would be computed again | `RUN_OUTDATED` | Keep the list with `--reuse MODULE`, or accept the repeat |',
    '| Another run has been deleted or has expired, and no later one has its results | `RUN_OUTDATED` | Check what it did, and run the rest with `skein run FILE --only` |',
    '| `RUN` finished before a [partition](docs/behaviour/partitions.md#after-a-partition), and this side has taken over | `RUN_OUTDATED` | Use the other side, wait for the merge, or confirm that the missing nodes are off |',
  ].join('\n'),
  'A pipeline without such modules is never refused. Neither is a rerun of the whole run or with `--module`, which consults only `RUN`: `--module` also runs every module that did not succeed there. With `--resume`, `--rerun MODULE` allows a repeat of that module. A rerun with other parameters starts a new chain.',
];

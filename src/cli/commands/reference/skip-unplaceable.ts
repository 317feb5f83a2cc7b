/** Describes `--skip-unplaceable` in the generated reference. */
export const skipUnplaceableReference: readonly string[] = [
  'A module waits until a node that meets its requirements joins. `skein run FILE --skip-unplaceable` skips such modules and matrix items instead, for example the Windows jobs of a workflow on a Linux cluster.',
  [
    "- It decides at submission, by `os`, `arch`, `node`, `labels`, `cpu`, `memory`, `gpu` and `tools`. Busy, drained and offline nodes count. The nodes first search for the run's tools. A tool causes a skip only if each node has reported its absence or another version, so an offline node or a failed probe can leave a module waiting. A missing container engine, sandbox, micromamba or share never causes a skip.",
    '- If no node can run any of the modules, the run is refused. If only their dependents remain, `skein run` warns, and the run succeeds without doing anything.',
    "- A skip never counts as a success. The modules that need a skipped module or matrix item are skipped too, unless they would also run after its failure: they have `if: always()` or `if: '!cancelled()'`, use `after`, or the skipped module has `continue-on-error`. A condition that reads the result or outputs of an affected module counts as false. `skein run` warns about the `effectful` modules that may still run.",
    '- `skein run` and `skein runs view` name what was skipped, and the JSON lists it in `unplaceable`. A rerun skips the same, unless it changes parameters.',
  ].join('\n'),
  '`skein trigger add` names such modules, and also takes `--skip-unplaceable`. The trigger records the requirements that no node meets at that moment, and skips only for those. A node that is offline later therefore makes its modules wait. `trigger view` lists the requirements, and adding the trigger again renews them. A [followed repository](docs/guides/ci.md) also stops skipping a module when a node that can run it joins, and fails a commit in which nothing would run.',
];

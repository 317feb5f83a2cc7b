/** Describes the top-level key `concurrency` in the generated reference. */
export const concurrencyReference: readonly string[] = [
  [
    '```yaml',
    '# rollout.yaml',
    'params: { target: { enum: [test, production], default: test } }',
    'concurrency: { group: "release-${{ params.target }}", cancel-in-progress: "${{ params.target == \'test\' }}" }',
    'modules:',
    '  publish: { run: "publish ${{ params.target }}", effectful: true }',
    '  unlock: { needs: publish, if: always(), run: unlock }',
    '```',
  ].join('\n'),
  "With `cancel-in-progress`, the new run starts when the old one's commands have stopped and its cleanup modules have finished.",
  [
    '- Group names are case-insensitive. A name that includes `run.id` is unique, so that run never waits.',
    '- `skein runs list` and `runs view` show which run a waiting run is queued behind.',
    '- A run that is cancelled while waiting runs no cleanup modules. A paused run keeps its place.',
    '- An unreachable node may still be running a command of a run that has ended. Use [`effectful`](docs/reference/pipeline/failures.md#effectful) to rule that out.',
    '- A [reusable pipeline](docs/reference/pipeline/commands.md#reusable-pipelines) has no group of its own. Set `concurrency` in the pipeline that includes it.',
    '- Each side of a partition orders its own runs. See [After a partition](docs/behaviour/partitions.md#after-a-partition) for how they are combined.',
  ].join('\n'),
  '### One group for each repository and ref',
  'Unlike in GitHub Actions, a group does not belong to a repository. To cancel only the outdated runs of one branch, tag or pull request, put `git.ref-key` into its name:',
  [
    '```yaml',
    '# checks.yaml',
    'concurrency: { group: "checks-${{ git.ref-key }}", cancel-in-progress: true }',
    'modules:',
    '  test: { run: make test }',
    '```',
  ].join('\n'),
  'The key identifies a [followed repository](docs/guides/ci.md) or a remote `source` by its URL, and a checkout by `git.repository`. A run from a checkout therefore never cancels CI, nor waits for it. If the repository or the ref is unknown, the run shares no group.',
  'In a followed repository:',
  [
    '- A manual run, a schedule or a rerun waits for a push of the same trigger and ref, instead of cancelling it.',
    '- If any other work cancels a build, the receivers of `failure` are [notified](docs/reference/cli/notify.md#runs-that-did-not-happen).',
    '- `trigger add` warns if the default branches of two triggers would cancel each other. For a deployment that they share on purpose, use `queue: max`.',
  ].join('\n'),
];

/** The details that the generated reference gives on `on.push`. */

export const pushReference: readonly string[] = [
  '`on.push` and `on.pull-request` choose which commits of a [followed repository](docs/guides/ci.md) run:',
  [
    '```yaml',
    'on:',
    '  push: { branches: [main, "release/**"], tags: ["v*"] }',
    '  pull-request: { paths: ["src/**", "!src/**/*.md"] }',
    '```',
  ].join('\n'),
  '`on: push` and `on: [push, pull-request]` select events without filters. If `on` names no event, all pushes, tags and pull requests run. Schedules and manual runs are never filtered.',
  'In a pattern, `*` matches any text without a slash, `**` any text, and `{a,b}` either word. The last pattern that matches decides, and one that starts with `!` excludes.',
  '#### Path filters',
  '`paths` names files from the top of the repository. For a directory, write `lib/**`.',
  'For `paths`, a push is compared with the last commit of its branch that has a *verdict*: its run succeeded, failed, or was cancelled by a person. An invalid file, a failed fetch or a replaced run is no verdict, so those changes count again at the next push. A run in progress covers its commit unless it is replaced.',
  'A pull request is compared with its merge base, and a new branch with its merge base on the default branch. A renamed file counts under both names. The commit runs if there is nothing to compare it with, or if a submodule has changed.',
  '#### Skipping a commit',
  'A commit is *marked* if its message has `[skip ci]`, `[ci skip]`, `[no ci]`, `[skip actions]` or `[actions skip]`, or ends with the line `skip-checks: true`. If the latest commit of a branch or pull request is marked, the commits since the last verdict decide:',
  [
    '| Those commits | Result |',
    '|---|---|',
    '| Are all marked | Nothing runs |',
    '| Include an unmarked one | The latest commit runs, unless a filter excludes it. On a branch, `paths` sees only the unmarked changes |',
    '| End with a single push that a webhook reports | Nothing runs now. The unmarked changes count at the next push |',
  ].join('\n'),
  'A new pull request runs unless all its commits are marked. A tag on a marked commit does not run, so set `skip-ci-tags: run` if your release tool writes such commits.',
];

/** The places in which the kernel imports a feature. The kernel is all of `src` but `features` and `web`. */

/** The lists in which a feature registers itself, and the files of features that each may import. */
export const registries: Readonly<Record<string, RegExp>> = {
  'src/core/cell/cell.ts': /\/core\/rules\.ts$/,
  'src/runtime/client/queries.ts': /\/runtime\/queries\.ts$/,
  'src/runtime/duties.ts': /\/runtime\//,
  'src/http/operations.ts': /\/http\//,
  'src/cli/command-groups.ts': /\/cli\//,
  'src/start/': /\/start\.ts$/,
};

/** The number of imports in `kernelImports`. Lower it when you remove one, and never raise it. */
export const KERNEL_IMPORTS = 85;

/**
 * All other imports, from a file below `src` to files below `src/features`. This list only shrinks. The reducer's calls
 * are direct on purpose: replaying a log depends on their order, and hooks would hide it.
 */
export const kernelImports: Readonly<Record<string, readonly string[]>> = {
  'client/submission/remote-shares.ts': ['shares/io/share-access.ts'],
  'cli/commands/runs.ts': ['history/cli/client.ts', 'history/cli/history.ts'],
  'cli/commands/runs/view.ts': ['history/cli/client.ts', 'history/cli/history.ts'],
  'cli/commands/setup/join.ts': ['elastic/io/power-source.ts'],
  'cli/doctor/examine.ts': ['shares/cli/share-checks.ts'],
  'core/cell/answers/advance.ts': ['notifications/core/causes.ts'],
  'core/cell/lost-history.ts': ['triggers/core/holds.ts'],
  'core/cell/merge/import.ts': [
    'history/core/rules.ts',
    'notifications/core/statuses.ts',
    'repositories/core/overtaken.ts',
    'triggers/core/occasions/ran-times.ts',
    'triggers/core/progress.ts',
    'triggers/core/withdrawals.ts',
  ],
  'core/cell/merge/removals.ts': ['history/core/deletions.ts'],
  'core/cell/merge/runs.ts': ['notifications/core/causes.ts', 'triggers/core/occasions/results.ts'],
  'core/cell/rules/partitions/carried-claims.ts': ['http-workers/core/registrations.ts'],
  'core/cell/rules/endings/end-run.ts': [
    'notifications/core/causes.ts',
    'notifications/core/statuses.ts',
    'triggers/core/occasions/results.ts',
  ],
  'core/cell/rules/pause.ts': ['notifications/core/statuses.ts'],
  'core/cell/rules/rerun/rerun.ts': [
    'triggers/core/occasions/results.ts',
    'triggers/core/occasions/stand-ins.ts',
  ],
  'core/cell/rules/retention.ts': ['history/core/deletions.ts'],
  'core/cell/rules/submit.ts': [
    'notifications/core/causes.ts',
    'notifications/core/statuses.ts',
    'triggers/core/occasions/results.ts',
    'triggers/core/occasions/stand-ins.ts',
  ],
  'core/cell/rules/table-rows.ts': ['notifications/core/outbox.ts'],
  'core/plan/explain/sleepers.ts': ['elastic/core/wake.ts'],
  'core/plan/explain/workers.ts': ['http-workers/core/registrations.ts'],
  'core/plan/placement-check.ts': ['elastic/core/wake.ts'],
  'http/automation/secrets.ts': ['triggers/io/secret-users.ts'],
  'http/compat/agents.ts': ['http-workers/runtime/api.ts'],
  'http/compat/job-views.ts': ['http-workers/runtime/api.ts', 'http-workers/runtime/views.ts'],
  'http/compat/jobs.ts': [
    'http-workers/http/claim.ts',
    'http-workers/http/outputs.ts',
    'triggers/io/fire-trigger.ts',
  ],
  'http/compat/pipelines.ts': ['triggers/io/recompile.ts'],
  'http/compat/worker-views.ts': ['http-workers/runtime/api.ts'],
  'http/routes/submit.ts': ['triggers/http/triggers.ts'],
  'http/server/schemas.ts': ['history/http/views.ts'],
  'http/server/server.ts': [
    'http-workers/http/caller-api.ts',
    'http-workers/http/known-claims.ts',
    'http-workers/http/polls.ts',
    'triggers/http/hooks.ts',
  ],
  'http/server/services.ts': [
    'http-workers/http/caller-api.ts',
    'http-workers/http/known-claims.ts',
    'http-workers/http/polls.ts',
    'http-workers/runtime/api.ts',
    'repositories/io/follow.ts',
    'shares/io/cluster-shares.ts',
    'triggers/io/webhooks/receiver.ts',
  ],
  'http/submissions/messages.ts': ['repositories/io/git/compile-commit.ts'],
  'http/submissions/submission-thread.ts': ['repositories/io/git/compile-commit.ts'],
  'http/submissions/threads.ts': ['repositories/io/git/compile-commit.ts'],
  'index.ts': ['repositories/io/follow-types.ts'],
  'io/backup/create.ts': ['history/core/segments.ts'],
  'io/backup/restore.ts': ['triggers/core/watchers.ts'],
  'io/submissions/store.ts': ['triggers/io/fire-trigger.ts'],
  'ports/elastic.ts': ['elastic/core/types.ts'],
  'runtime/blobs/needs.ts': ['history/core/segments.ts'],
  'runtime/blobs/roots.ts': ['history/core/segments.ts'],
  'runtime/client/reads.ts': ['http-workers/runtime/calls.ts', 'http-workers/runtime/desk.ts'],
  'runtime/client/views/cluster-status.ts': [
    'notifications/runtime/views.ts',
    'triggers/runtime/problem-views.ts',
  ],
  'runtime/client/views/health-view.ts': ['triggers/runtime/conflicts.ts'],
  'runtime/client/views/views.ts': ['triggers/core/occasions/stand-ins.ts'],
  'runtime/inbox.ts': ['elastic/runtime/elastic.ts'],
  'runtime/node-api.ts': [
    'history/runtime/history-api.ts',
    'notifications/runtime/receivers-api.ts',
    'triggers/runtime/backfill-api.ts',
    'triggers/runtime/trigger-api.ts',
  ],
  'runtime/node-runtime.ts': [
    'elastic/runtime/elastic.ts',
    'http-workers/runtime/http-workers.ts',
    'notifications/runtime/notifications.ts',
  ],
  'runtime/resources/nodes.ts': ['elastic/runtime/wake-request.ts'],
  'runtime/resources/run-writes.ts': ['history/runtime/history-api.ts'],
  'runtime/secrets/trigger-secrets.ts': ['triggers/core/outline.ts'],
  'runtime/takeover/cut-off.ts': ['http-workers/runtime/desk.ts'],
  'start/running-node.ts': ['repositories/io/follow-types.ts'],
};

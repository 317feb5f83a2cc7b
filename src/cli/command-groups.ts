/** The top-level commands. Each is imported on demand, so that a command starts without the others. */
import type { CommandRow } from './command.ts';

/** The loaders of commands by name. An alias follows the name after a `|`. */
type CommandGroup = Readonly<Record<string, () => Promise<CommandRow>>>;

/** The commands under their headings, in the order in which the help lists them. */
export const commandGroups: Readonly<Record<string, CommandGroup>> = {
  'Core commands': {
    up: async () => (await import('./commands/up.ts')).upCommand,
    init: async () => (await import('./commands/setup/init.ts')).initCommand,
    run: async () => (await import('./commands/run.ts')).runCommand,
    exec: async () => (await import('./commands/exec/exec.ts')).execCommand,
    logs: async () => (await import('./commands/logs.ts')).logsCommand,
    debug: async () => (await import('./commands/debug/debug.ts')).debugCommand,
    status: async () => (await import('./commands/status.ts')).statusCommand,
    open: async () => (await import('./commands/open.ts')).openCommand,
  },
  'Pipeline and run commands': {
    pipeline: async () => (await import('./commands/pipeline.ts')).pipelineCommand,
    runs: async () => (await import('./commands/runs.ts')).runsCommand,
    module: async () => (await import('./commands/module.ts')).moduleCommand,
    queue: async () => (await import('./commands/queue.ts')).queueCommand,
    'trigger|schedule': async () =>
      (await import('../features/triggers/cli/trigger.ts')).triggerCommand,
    ps: async () => (await import('./commands/runs.ts')).psCommand,
    cancel: async () => (await import('./commands/runs.ts')).cancelCommand,
  },
  'Cluster commands': {
    invite: async () => (await import('./commands/setup/invite.ts')).inviteCommand,
    join: async () => (await import('./commands/setup/join.ts')).joinCommand,
    node: async () => (await import('./commands/node.ts')).nodeCommand,
    worker: async () => (await import('../features/http-workers/cli/worker.ts')).workerCommand,
    key: async () => (await import('./commands/key.ts')).keyCommand,
    cluster: async () => (await import('./commands/cluster.ts')).clusterCommand,
    log: async () => (await import('./commands/log.ts')).logCommand,
    bench: async () => (await import('./commands/bench/bench.ts')).benchCommand,
  },
  'Configuration commands': {
    config: async () => (await import('./commands/setup/config.ts')).configCommand,
    doctor: async () => (await import('./commands/setup/doctor.ts')).doctorCommand,
    notify: async () => (await import('../features/notifications/cli/notify.ts')).notifyCommand,
  },
  'Access commands': {
    token: async () => (await import('./commands/access/token.ts')).tokenCommand,
    secret: async () => (await import('./commands/automation/secret.ts')).secretCommand,
    audit: async () => (await import('./commands/access/audit.ts')).auditCommand,
  },
  'Service commands': {
    service: async () => (await import('./commands/service/service.ts')).serviceCommand,
    stop: async () => (await import('./commands/service/stop.ts')).stopCommand,
  },
  'Storage commands': {
    blob: async () => (await import('./commands/blob.ts')).blobCommand,
    cache: async () => (await import('./commands/cache.ts')).cacheCommand,
    retention: async () => (await import('./commands/runs/retention.ts')).retentionCommand,
    backup: async () => (await import('./commands/service/backup.ts')).backupCommand,
    restore: async () => (await import('./commands/service/backup.ts')).restoreCommand,
  },
  'Other commands': {
    completion: async () => (await import('./commands/setup/completion.ts')).completionCommand,
    version: async () => (await import('./commands/version.ts')).versionCommand,
  },
};

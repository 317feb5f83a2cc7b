/** The top-level commands. Each is imported on demand, so that a command starts without the others. */
import type { UpContext } from './commands/up.ts';
import type { DocumentedCommand } from './help/documented-command.ts';

export interface CommandEntry {
  /** The names and aliases of the commands that the entry adds. */
  readonly names: readonly string[];
  readonly load: () => Promise<(program: DocumentedCommand, context: UpContext) => void>;
}

/** The commands under their headings, in the order in which the help lists them. */
export const commandGroups: Readonly<Record<string, readonly CommandEntry[]>> = {
  'Core commands': [
    { names: ['up'], load: async () => (await import('./commands/up.ts')).addUp },
    { names: ['init'], load: async () => (await import('./commands/setup/init.ts')).addInit },
    { names: ['run'], load: async () => (await import('./commands/run.ts')).addRun },
    { names: ['exec'], load: async () => (await import('./commands/exec/exec.ts')).addExec },
    { names: ['logs'], load: async () => (await import('./commands/logs.ts')).addLogs },
    { names: ['status'], load: async () => (await import('./commands/status.ts')).addStatus },
    { names: ['open'], load: async () => (await import('./commands/open.ts')).addOpen },
  ],
  'Pipeline and run commands': [
    { names: ['pipeline'], load: async () => (await import('./commands/pipeline.ts')).addPipeline },
    { names: ['runs'], load: async () => (await import('./commands/runs.ts')).addRuns },
    { names: ['module'], load: async () => (await import('./commands/module.ts')).addModule },
    { names: ['queue'], load: async () => (await import('./commands/queue.ts')).addQueue },
    {
      names: ['trigger', 'schedule'],
      load: async () => (await import('./commands/automation/trigger.ts')).addTrigger,
    },
    {
      names: ['ps', 'cancel'],
      load: async () => (await import('./commands/runs.ts')).addShortCuts,
    },
  ],
  'Cluster commands': [
    { names: ['invite'], load: async () => (await import('./commands/setup/invite.ts')).addInvite },
    { names: ['join'], load: async () => (await import('./commands/setup/join.ts')).addJoin },
    { names: ['node'], load: async () => (await import('./commands/node.ts')).addNode },
    {
      names: ['worker'],
      load: async () => (await import('./commands/automation/worker.ts')).addWorker,
    },
    { names: ['key'], load: async () => (await import('./commands/key.ts')).addKey },
    { names: ['cluster'], load: async () => (await import('./commands/cluster.ts')).addCluster },
    { names: ['log'], load: async () => (await import('./commands/log.ts')).addLog },
    { names: ['bench'], load: async () => (await import('./commands/bench/bench.ts')).addBench },
  ],
  'Configuration commands': [
    { names: ['config'], load: async () => (await import('./commands/setup/config.ts')).addConfig },
    { names: ['doctor'], load: async () => (await import('./commands/setup/doctor.ts')).addDoctor },
    {
      names: ['notify'],
      load: async () => (await import('./commands/automation/notify.ts')).addNotify,
    },
  ],
  'Access commands': [
    { names: ['token'], load: async () => (await import('./commands/access/token.ts')).addToken },
    {
      names: ['secret'],
      load: async () => (await import('./commands/automation/secret.ts')).addSecret,
    },
    { names: ['audit'], load: async () => (await import('./commands/access/audit.ts')).addAudit },
  ],
  'Service commands': [
    {
      names: ['service'],
      load: async () => (await import('./commands/service/service.ts')).addService,
    },
    { names: ['stop'], load: async () => (await import('./commands/service/stop.ts')).addStop },
  ],
  'Storage commands': [
    { names: ['blob'], load: async () => (await import('./commands/blob.ts')).addBlob },
    { names: ['cache'], load: async () => (await import('./commands/cache.ts')).addCache },
    {
      names: ['backup', 'restore'],
      load: async () => (await import('./commands/service/backup.ts')).addBackup,
    },
  ],
  'Other commands': [
    {
      names: ['completion'],
      load: async () => (await import('./commands/setup/completion.ts')).addCompletion,
    },
    { names: ['version'], load: async () => (await import('./commands/version.ts')).addVersion },
  ],
};

/**
 * `skein pipeline plan FILE`: shows how a pipeline would be scheduled, without running it.
 * `--cluster` uses the current nodes.
 */
import { InvalidArgumentError } from 'commander';
import type { Workers } from '../../core/plan/preview/schedule.ts';
import { SkeinError } from '../../errors.ts';
import { parseSize, SIZE_FORM } from '../../pipeline/text/units.ts';
import type { EndpointFlags } from '../client/endpoints.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { DocumentedCommand } from '../help/documented-command.ts';
import { line, type CliIo } from '../io.ts';
import { PLAN_SLOTS_MAX, PLAN_WORKERS_MAX } from '../limits.ts';
import { printData } from '../output/output.ts';
import type { ParamFlags } from '../params.ts';
import { compileFile, PIPELINE_ARGUMENT } from './run.ts';
import { action, clientFor, wholeNumber, withNode, type CommandContext } from '../command.ts';

interface PlanFlags extends ParamFlags, EndpointFlags {
  readonly cluster?: boolean;
  readonly all?: boolean;
  readonly json?: boolean;
  readonly workers?: number;
  readonly slots?: number;
  readonly memory?: number;
}

/**
 * Defines the `plan` command.
 * @param command The new command, to which the caller has already added the options for pipeline
 * parameters.
 */
export function addPlan(command: DocumentedCommand, context: CommandContext): void {
  withNode(command)
    .document({
      summary: 'Show how a pipeline would be scheduled, without running it',
      details: [
        'The plan lists the critical path and the waves of modules that can run in parallel. `--workers` estimates the duration on identical workers. `--cluster` predicts the placement on the current nodes, using durations and file sizes from the last successful run of the pipeline.',
      ],
      arguments: { file: PIPELINE_ARGUMENT },
      examples: [
        [
          'Estimate the duration on 4 workers with 8 slots each',
          'skein pipeline plan pipeline.yaml --workers 4 --slots 8',
        ],
        ['Predict where each module would run', 'skein pipeline plan pipeline.yaml --cluster'],
      ],
    })
    .option(
      '--workers <n>',
      'Simulate the run on this many workers',
      wholeNumber(1, PLAN_WORKERS_MAX),
    )
    .option(
      '--slots <n>',
      'Give each worker this many CPU slots (default: 1)',
      wholeNumber(1, PLAN_SLOTS_MAX),
    )
    .option('--memory <size>', 'Give each worker this much memory (default: unlimited)', size)
    .option('--cluster', 'Simulate the run on the nodes of the running cluster')
    .option('--all', 'List all modules instead of truncating long lists')
    .option('--json', 'Print the plan as JSON, including the start time of each module')
    .action(action(context, (file: string, flags: PlanFlags) => plan(context.io, file, flags)));
}

async function plan(io: CliIo, file: string, flags: PlanFlags): Promise<ExitCode> {
  const [{ formatPlan, planData }, spec] = await Promise.all([
    import('../../pipeline/print/plan-text.ts'),
    compileFile(io, file, flags),
  ]);
  const workers = workersOf(flags);
  if (flags.cluster === true) {
    if (workers !== undefined)
      throw new SkeinError(
        'OPTION_INVALID',
        '--cluster uses the current nodes, so it cannot be combined with --workers, --slots or --memory',
      );
    const { clusterPlan, clusterPlanLines } = await import('./plan-cluster.ts');
    const found = await clusterPlan(clientFor(io, flags), spec);
    if (flags.json === true) printData(io, 'json', { ...planData(spec), cluster: found });
    else
      line(
        io.stdout,
        [
          formatPlan(spec, { all: flags.all === true }),
          '',
          ...clusterPlanLines(found, flags.all === true),
        ].join('\n'),
      );
    return exitCodes.ok;
  }
  if (flags.json === true) printData(io, 'json', planData(spec, workers));
  else line(io.stdout, formatPlan(spec, { all: flags.all === true, workers }));
  return exitCodes.ok;
}

function workersOf({ workers, slots, memory }: PlanFlags): Workers | undefined {
  if (workers === undefined && slots === undefined && memory === undefined) return undefined;
  return { workers: workers ?? 1, slots: slots ?? 1, ...(memory === undefined ? {} : { memory }) };
}

function size(value: string): number {
  const bytes = parseSize(value);
  if (bytes === undefined) throw new InvalidArgumentError(`it must be ${SIZE_FORM}`);
  return bytes;
}

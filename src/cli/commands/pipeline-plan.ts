/**
 * `skein pipeline plan FILE`: shows how a pipeline would be scheduled, without running it.
 * `--cluster` uses the current nodes.
 */
import { InvalidArgumentError } from 'commander';
import type { Workers } from '../../core/plan/preview/schedule.ts';
import { SkeinError } from '../../errors.ts';
import { parseSize, SIZE_FORM } from '../../pipeline/text/units.ts';
import { line } from '../io.ts';
import { PLAN_SLOTS_MAX, PLAN_WORKERS_MAX } from '../limits.ts';
import { printData } from '../output/output.ts';
import { compileFile, PIPELINE_ARGUMENT } from './run.ts';
import { compileOptions, connectionOptions, wholeNumber } from '../options.ts';
import { defineCommand } from '../command.ts';
import type { FlagsOf } from '../flags.ts';

const options = {
  ...compileOptions,
  ...connectionOptions,
  '--workers <n>': {
    help: 'Simulate the run on this many workers',
    parse: wholeNumber(1, PLAN_WORKERS_MAX),
  },
  '--slots <n>': {
    help: 'Give each worker this many CPU slots (default: 1)',
    parse: wholeNumber(1, PLAN_SLOTS_MAX),
  },
  '--memory <size>': {
    help: 'Give each worker this much memory (default: unlimited)',
    parse: size,
  },
  '--cluster': 'Simulate the run on the nodes of the running cluster',
  '--all': 'List all modules instead of truncating long lists',
  '--json': 'Print the plan as JSON, including the start time of each module',
} as const;

export const plan = defineCommand({
  usage: 'plan <file>',
  summary: 'Show how a pipeline would be scheduled, without running it',
  details: [
    'The plan lists the critical path and the waves of modules that can run in parallel. `--workers` estimates the duration on identical workers. `--cluster` predicts the placement on the current nodes, using durations and file sizes from the last successful run of the pipeline.',
  ],
  arguments: { file: PIPELINE_ARGUMENT },
  reference: 'src/cli/commands/pipeline-plan.md',
  examples: [
    [
      'Estimate the duration on 4 workers with 8 slots each',
      'skein pipeline plan pipeline.yaml --workers 4 --slots 8',
    ],
    ['Predict where each module would run', 'skein pipeline plan pipeline.yaml --cluster'],
  ],
  options,
  async run(session, file) {
    const { io, flags } = session;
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
      const found = await clusterPlan(session.client, spec);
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
      return;
    }
    if (flags.json === true) printData(io, 'json', planData(spec, workers));
    else line(io.stdout, formatPlan(spec, { all: flags.all === true, workers }));
  },
});

function workersOf({ workers, slots, memory }: FlagsOf<typeof options>): Workers | undefined {
  if (workers === undefined && slots === undefined && memory === undefined) return undefined;
  return { workers: workers ?? 1, slots: slots ?? 1, ...(memory === undefined ? {} : { memory }) };
}

function size(value: string): number {
  const bytes = parseSize(value);
  if (bytes === undefined) throw new InvalidArgumentError(`it must be ${SIZE_FORM}`);
  return bytes;
}

/** The commands that a batch stands for. See DESIGN.md. */
import type { CommandOf } from '../spec/commands.ts';
import { withJobSettings } from '../spec/job-settings.ts';
import type { Command, RunSpec } from '../spec/types.ts';
import type { JobSettings } from '../../../records/automation/job-settings.ts';

export type Batch = CommandOf<'fireJobs' | 'submitJobs'>;

export function isBatch(command: Command): command is Batch {
  return command.type === 'fireJobs' || command.type === 'submitJobs';
}

export function firesOf(batch: CommandOf<'fireJobs'>): CommandOf<'fire'>[] {
  const { now, wall, name, row, version, by, agreedWall } = batch;
  return batch.jobs.map(
    ({ occasion, job, storeFrom }) =>
      ({
        type: 'fire',
        now,
        wall,
        name,
        row,
        version,
        kind: 'manual',
        occasion,
        spec: '',
        job,
        storeFrom,
        by,
        agreedWall,
      }) as CommandOf<'fire'>,
  );
}

export function submitsOf(batch: CommandOf<'submitJobs'>): CommandOf<'submit'>[] {
  const { now, spec, by, agreedWall } = batch;
  return batch.jobs.map(
    ({ requestKey, job }) =>
      ({
        type: 'submit',
        now,
        requestKey,
        spec: submittedJob(spec, job),
        by,
        agreedWall,
      }) as CommandOf<'submit'>,
  );
}

/** Returns the run that the job's client would have sent alone. That run has its own `given`. */
export function submittedJob(spec: RunSpec, { input, ...options }: JobSettings): RunSpec {
  const params = input === undefined ? spec.params : { ...spec.params, input };
  return withJobSettings({ ...spec, params }, options);
}

const CREATING_RUNS: ReadonlySet<Command['type']> = new Set([
  'adopt',
  'backfillStep',
  'build',
  'fire',
  'fireJobs',
  'rerun',
  'submit',
  'submitJobs',
  'submitPart',
] as const satisfies readonly Extract<Command, { shift?: number | undefined }>['type'][]);

/** States the shift in a command that may create a run. */
export function withShift(command: Command, shift: number): Command {
  return shift > 0 && CREATING_RUNS.has(command.type)
    ? ({ ...command, shift } as Command)
    : command;
}

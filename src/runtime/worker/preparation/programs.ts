/** Declines a command whose program is missing here, until the node has advertised the absence. */
import { absenceTool } from '../../../core/cell/spec/builtin-tools.ts';
import { wait, type Flow } from '../../flow.ts';
import type { PreparationStep, StepResult } from './step.ts';

/** The worker requeues a module with this code, and keeps offering its slots for other work. */
export const PROGRAM_MISSING = 'PROGRAM_MISSING';

export const programsStep: PreparationStep = {
  applies: ({ execution }, { context }) =>
    execution.spec.requires.programs !== undefined && context.ports.toolFinder !== undefined,

  *prepare(execution, { tools: { context } }): Flow<StepResult> {
    const programs = execution.spec.requires.programs!;
    const wanted = programs.map((program) => ({ name: absenceTool(program), withVersion: false }));
    const absences = yield* wait<ReadonlyMap<string, string>>((done) =>
      context.ports.toolFinder!.find(wanted, done),
    );
    const missing = programs.find((program) => absences.has(absenceTool(program)));
    if (missing === undefined) return { execution };
    return {
      error: { code: PROGRAM_MISSING, message: `${missing} is not installed on this node` },
    };
  },
};

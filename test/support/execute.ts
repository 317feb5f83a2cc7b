/** Starts the steps of a plan in their order. */
import type { Plan } from './plan.ts';
import type { Outcome, RunningStep, Step } from './step.ts';

export async function execute(
  { build, background, stages }: Plan,
  start: (step: Step) => Pick<RunningStep, 'show'>,
): Promise<Outcome[]> {
  const outcomes = build === undefined ? [] : [await start(build).show()];
  const isBuildBroken = outcomes.some(({ failed }) => failed);
  const inBackground = background.map((step) => start({ ...step, idle: true }));
  for (const stage of stages) {
    const steps = stage.filter(({ name }) => !(isBuildBroken && name === 'e2e'));
    for (const running of steps.map(start)) outcomes.push(await running.show());
  }
  for (const running of inBackground) outcomes.push(await running.show());
  return outcomes;
}

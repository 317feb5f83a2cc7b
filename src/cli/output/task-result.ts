/** Shows the result of a run of tasks, which is stored as readable text. */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { RunJson } from '../../http/views/runs.ts';
import { isTaskModule } from '../../core/cell/spec/task-modules.ts';
import { shortLine } from './format.ts';

const RESULT_WIDTH_MAX = 1000;

/** Returns undefined for other pipelines, and if the run shows no result. */
export function taskResultLine(
  { modules }: RunSpec,
  { name, phase, moduleList }: RunJson,
): string | undefined {
  // The run is named after its last task.
  const isTask = modules.some(isTaskModule);
  const final = moduleList.find((module) => module.name === name);
  if (!isTask || phase !== 'succeeded' || final === undefined || final.phase === 'skipped')
    return undefined;
  const calls = final.items === null ? [final] : moduleList.filter(({ item }) => item?.of === name);
  const texts = calls
    .filter((call) => call.phase !== 'failed')
    .map(({ values }) => values['value']);
  if (!texts.every((text) => typeof text === 'string')) return undefined;
  const result = final.items === null ? texts[0] : `[${texts.join(', ')}]`;
  return result && `result: ${shortLine(result, RESULT_WIDTH_MAX)}`;
}

/** Lets the client of `skein/tasks` start a pipeline, although it sends only the parameter `input`. */
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import { tryOr } from '../../../errors.ts';
import type { NodeBlobs } from '../../../io/blobs/node-blobs.ts';
import { isRecord } from '../../../records/json.ts';
import type { TriggerToStart } from '../../../runtime/api/triggers.ts';
import { loadRegistered } from './recompile.ts';

type Params = Readonly<Record<string, Json>>;

/** Whether `paramsInInput` may find any. It spares the jobs of tasks a promise. */
export function mayHaveParamsInInput({ spec, on }: TriggerToStart, given: Params): boolean {
  if (submittedTaskOf(spec) !== undefined || on.repository !== undefined) return false;
  return Object.keys(given).join() === 'input';
}

/** Returns the members of an `input` that is a JSON object, unless the pipeline has such a parameter. */
export async function paramsInInput(
  trigger: TriggerToStart,
  { input }: Params,
  blobs: NodeBlobs,
): Promise<Params | undefined> {
  const members = typeof input === 'string' && tryOr((): unknown => JSON.parse(input), undefined);
  if (!isRecord(members)) return undefined;
  const { pipeline } = await loadRegistered(trigger, blobs);
  return Object.hasOwn(pipeline.params, 'input') ? undefined : (members as Params);
}

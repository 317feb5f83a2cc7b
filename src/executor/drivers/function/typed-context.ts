/** Gives a Python function its parameters, item and dependencies' outputs with their types. */
import { typedJson, type OutputTypes } from '../../../core/lib/value-types.ts';
import type { Execution } from '../../../ports/executor.ts';
import type { Json } from '../../../records/json.ts';
import { stringify } from '../../../core/lib/values/output-values.ts';
import { typedOutputs } from '../../../core/lib/values/typed-outputs.ts';
import type { Needs } from '../driver.ts';

type Types = NonNullable<Execution['types']>;

/** Returns the JSON text of a function's context. */
export function typedContext(context: object, types: Types): string {
  const { params, needs, item, ...rest } = context as Readonly<Record<string, Json>>;
  const fields = [
    `"params":${typedJson(params!, types.params)}`,
    ...(needs === undefined ? [] : [`"needs":${typedNeeds(needs as unknown as Needs, types)}`]),
    ...(item === undefined ? [] : [`"item":${typedJson(item, types.item)}`]),
  ];
  return `{${fields.join()},${JSON.stringify(rest).slice(1)}`;
}

/** Returns the JSON text of the context's `needs`. */
export function typedNeeds(needs: Needs, types: Types): string {
  const members = Object.entries(needs).map(([name, need]) => {
    const outputs = types.needs[name] ?? 0;
    const text = outputs === 0 ? stringify(need) : typedNeed(need, outputs);
    return `${JSON.stringify(name)}:${text}`;
  });
  return `{${members.join()}}`;
}

function typedNeed({ outputs, ...end }: Needs[string], types: OutputTypes): string {
  return `{"outputs":${typedOutputs(outputs, types)},${typedJson(end, 0).slice(1)}`;
}

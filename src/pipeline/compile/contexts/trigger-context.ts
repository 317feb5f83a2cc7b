/**
 * Provides `trigger.*` to expressions. The run of a trigger and its repetitions keep their
 * references, which nodes evaluate. In any other run they are replaced at submission, so that nodes
 * of any version can run it.
 */
import { literal, type Rename } from '../../expressions/renaming.ts';
import { triggerValues } from '../../expressions/trigger-values.ts';
import type { Pipeline } from '../../model.ts';
import { rewritten } from './git-context.ts';

/** Returns the pipeline with empty values in place of its references to `trigger`. */
export function withEmptyTrigger(pipeline: Pipeline): Pipeline {
  const values = triggerValues(undefined);
  let isRead = false;
  const rename: Rename = (context, [name]) => {
    if (context !== 'trigger') return undefined;
    isRead = true;
    // The parentheses keep an index after the reference valid.
    return name !== undefined && Object.hasOwn(values, name)
      ? { text: `(${literal(values[name as keyof typeof values])})`, parts: 1 }
      : { text: `fromJSON(${literal(JSON.stringify(values))})`, parts: 0 };
  };
  const resolved = rewritten(pipeline, rename);
  return isRead ? resolved : pipeline;
}

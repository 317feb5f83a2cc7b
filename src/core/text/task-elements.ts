/** Shows the result of a task that another one fans out over. */

/** The output that holds such a result, as a list with the text of each element. */
export const ELEMENTS_OUTPUT = 'skein-elements';

/** Returns a module's output values with such a list joined into the task's ordinary `value`. */
export function withJoinedElements<T>(
  values: Readonly<Record<string, T>>,
): Readonly<Record<string, T | string>> {
  const elements = values[ELEMENTS_OUTPUT];
  if (elements === undefined) return values;
  // An item has only its own element.
  return { value: Array.isArray(elements) ? `[${elements.join(', ')}]` : elements };
}

/** Decides which parameters a manual run of a trigger replaces. */

/**
 * Returns the parameters that the user has changed. The others keep their registered values.
 * @param submitted The parameters that have a value, in the form that the API expects.
 * @param fields The contents of the form's fields, which began as `initial`.
 * @throws Error if a registered value was cleared, because the run would still get it.
 */
export function changedParams<T>(
  submitted: Readonly<Record<string, T>>,
  fields: Readonly<Record<string, unknown>>,
  initial: Readonly<Record<string, unknown>>,
): Record<string, T> {
  const isChanged = (name: string): boolean => fields[name] !== initial[name];
  const cleared = Object.keys(initial).find(
    (name) => isChanged(name) && !Object.hasOwn(submitted, name),
  );
  if (cleared !== undefined)
    throw new Error(
      `The trigger sets ${cleared}, so it needs a value. To remove it, edit the trigger.`,
    );
  return Object.fromEntries(Object.entries(submitted).filter(([name]) => isChanged(name)));
}

/**
 * Enforces the scope of a token. Such a token reads its triggers and their runs, and is refused every
 * other operation that does not declare `scoped`. The reducer checks approvals (`core/cell/answers`).
 */
import { SkeinError } from '../../errors.ts';
import type { TokenScope } from '../../records/access.ts';
import type { TriggerView } from '../../runtime/api.ts';
import type { Identity } from './roles.ts';

/** What an operation declares about its callers. */
interface Declaration {
  readonly method: string;
  readonly path: string;
  readonly operation: { readonly scoped?: 'start' | 'approve' | 'read' };
}

/** @throws SkeinError UNAUTHORISED */
export function checkScope({ name, limits }: Identity, declared: Declaration): void {
  const scope = limits?.scope;
  const { scoped } = declared.operation;
  if (scope === undefined || scoped === 'read' || subjectOf(declared) !== undefined) return;
  if (scoped === undefined || scope[scoped].length === 0) throw outOfScope(name, scope);
}

/** Returns what an operation reads, if that is the one run or trigger in its path. */
export function subjectOf({ method, path }: Declaration): 'run' | 'trigger' | undefined {
  if (method !== 'GET') return undefined;
  return (['run', 'trigger'] as const).find((name) => path.includes(`{${name}}`));
}

/** Returns the triggers whose runs the caller may read, or undefined if it may read all runs. */
export function readableTriggers({ limits }: Identity): readonly string[] | undefined {
  return limits?.scope && [...new Set([...limits.scope.start, ...limits.scope.approve])];
}

/** @param trigger The name of a trigger, or undefined for a run that has none. */
export function mayReadTrigger(caller: Identity, trigger: string | undefined): boolean {
  const readable = readableTriggers(caller);
  return readable === undefined || (trigger !== undefined && readable.includes(trigger));
}

/**
 * Checks the start of a trigger. A parameter can choose a command, an image or a condition, so the
 * token must name each one that it sets. A ref chooses the whole pipeline. The options of a job count
 * as parameters, because they can take any lock or cancel another caller's job.
 * @throws SkeinError UNAUTHORISED
 */
export function checkStart(
  { name, limits }: Identity,
  trigger: Pick<TriggerView, 'name' | 'sameName'>,
  params: object = {},
  ref?: string,
  options: object = {},
): void {
  const scope = limits?.scope;
  if (scope === undefined) return;
  if (!scope.start.includes(trigger.name)) throw outOfScope(name, scope);
  if (trigger.sameName.length > 0)
    throw new SkeinError(
      'UNAUTHORISED',
      `A merge has left several triggers named ${trigger.name}, so the token ${name} applies to none of them`,
      { hint: 'Ask an administrator to keep only one, with `skein trigger remove ID`.' },
    );
  if (ref !== undefined)
    throw new SkeinError('UNAUTHORISED', `The token ${name} may start only the default branch`, {
      hint: 'Omit --ref, or ask an administrator for a runner token without a scope.',
    });
  const option = Object.keys(options).find((one) => !scope.params.includes(one));
  if (option !== undefined)
    throw new SkeinError('UNAUTHORISED', `The token ${name} may not set \`${option}\``, {
      hint: `Ask an administrator for a token with \`--param ${option}\`.`,
    });
  const param = Object.keys(params).find((one) => !scope.params.includes(one));
  if (param !== undefined)
    throw new SkeinError(
      'UNAUTHORISED',
      `The token ${name} may not set the parameter ${JSON.stringify(param.slice(0, 100))}; it may set: ${scope.params.join(', ') || 'none'}`,
      { hint: 'Omit the parameter, or ask an administrator for a token with `--param NAME`.' },
    );
}

/**
 * Refuses a token with a slot limit an action whose runs would belong to a trigger.
 * @throws SkeinError UNAUTHORISED
 */
export function checkNoSlotLimit({ name, limits }: Identity, action: string): void {
  if ((limits?.slots ?? 0) === 0) return;
  throw new SkeinError(
    'UNAUTHORISED',
    `The token ${name} may not ${action}, because those runs would not count towards its slot limit`,
    { hint: 'Ask an administrator to do this, or for a token without `--slots`.' },
  );
}

export function outOfScope(name: string, { start, approve }: TokenScope): SkeinError {
  const rights = [
    'read its triggers and their runs',
    ...(start.length === 0 ? [] : [`start ${start.join(', ')}`]),
    ...(approve.length === 0 ? [] : [`approve the runs of ${approve.join(', ')}`]),
  ];
  return new SkeinError('UNAUTHORISED', `The token ${name} may only ${rights.join(', and ')}`, {
    hint: 'Ask an administrator for another token.',
  });
}

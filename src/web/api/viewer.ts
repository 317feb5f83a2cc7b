/** The name and role of the logged-in user. The node enforces roles; the UI only disables controls. */
import { signal } from '@preact/signals';
import { get, type AnswerOf } from './api.ts';

const roles = ['viewer', 'runner', 'admin'] as const;
export type Role = (typeof roles)[number];

export interface Right {
  readonly to: 'start' | 'approve';
  readonly trigger: string | undefined;
  readonly approvers?: readonly string[] | undefined;
}

export const viewer = signal<AnswerOf<'GET', 'session'> | undefined>(undefined);

export async function loadViewer(): Promise<void> {
  viewer.value = await get('session', {}).catch(() => undefined);
}

/** Whether the user's token reads only its triggers and their runs. */
export function hasScope(): boolean {
  return viewer.value?.limits?.start !== undefined;
}

/**
 * Whether the user has at least this role. It is true while the role is unknown. A token with a
 * scope counts as a viewer.
 */
export function can(role: Role): boolean {
  const own = viewer.value?.limits?.start ? 'viewer' : (viewer.value?.role ?? 'admin');
  return roles.findIndex((one) => one === own) >= roles.indexOf(role);
}

/**
 * Returns why a control that requires `role` is disabled, or '' if the user may use it.
 * @param right What the control does, if the scope of a token can allow it.
 */
export function whyNot(role: Role, right?: Right): string {
  if (viewer.value === undefined) return '';
  const { name, role: own, limits } = viewer.value;
  if (right?.approvers?.includes(name) === false)
    return `Only ${right.approvers.join(' or ')} may answer.`;
  if (can(role) || (own === role && right && limits?.[right.to]?.includes(right.trigger ?? '')))
    return '';
  return limits?.start
    ? `The token ${name} may only start or approve certain triggers.`
    : `Requires the ${role} role. You are logged in as a ${own}.`;
}

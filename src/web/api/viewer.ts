/** The name and role of the logged-in user. The node enforces roles; the UI only disables controls. */
import { signal } from '@preact/signals';
import { get, type AnswerOf } from './api.ts';

const roles = ['viewer', 'runner', 'admin'] as const;
export type Role = (typeof roles)[number];

export const viewer = signal<AnswerOf<'GET', 'session'> | undefined>(undefined);

export async function loadViewer(): Promise<void> {
  viewer.value = await get('session', {}).catch(() => undefined);
}

/** Whether the user has at least this role. It is true while the role is unknown. */
export function can(role: Role): boolean {
  const own = viewer.value?.role ?? 'admin';
  return roles.findIndex((one) => one === own) >= roles.indexOf(role);
}

/** Returns why a control that requires `role` is disabled, or '' if the user may use it. */
export function whyNot(role: Role): string {
  return can(role)
    ? ''
    : `Requires the ${role} role. You are logged in as a ${viewer.value!.role}.`;
}

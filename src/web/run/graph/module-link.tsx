/** A control that opens a module's drawer. */
import type { ComponentChildren } from 'preact';
import { setQuery } from '../../route.ts';

export function ModuleLink({
  name,
  class: look = 'link',
  children,
}: {
  name: string;
  class?: string;
  children: ComponentChildren;
}) {
  return (
    <button type="button" class={look} onClick={() => setQuery({ module: name }, true)}>
      {children}
    </button>
  );
}

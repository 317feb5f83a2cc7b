/** A drop-down menu of the simulator. It closes on Escape, and when the user moves elsewhere. */
import type { ComponentChildren, RefObject } from 'preact';
import { useEffect } from 'preact/hooks';

export function Menu({
  label,
  box,
  children,
}: {
  label: string;
  /** Lets the owner close the menu. */
  box: RefObject<HTMLDetailsElement | null>;
  children: ComponentChildren;
}) {
  useEffect(() => {
    const closeIfOutside = ({ target }: Event): void => {
      if (!box.current!.contains(target as Node)) box.current!.open = false;
    };
    document.addEventListener('pointerdown', closeIfOutside);
    return () => document.removeEventListener('pointerdown', closeIfOutside);
  }, [box]);
  const closeOnEscape = ({ key }: KeyboardEvent): void => {
    if (key !== 'Escape') return;
    box.current!.open = false;
    box.current!.querySelector('summary')!.focus();
  };
  // The browser closes the other menus, because they have the same name.
  return (
    <details ref={box} name="simulator-menu" onKeyDown={closeOnEscape}>
      <summary class="button">{label}</summary>
      {children}
    </details>
  );
}

/** A modal dialog, which keeps the keyboard focus until it is closed. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/** The control that opened the latest dialog. A dialog that replaces another one inherits it. */
let opener: HTMLElement | undefined;

/**
 * The dialog is open while it is rendered. Escape and a click on the backdrop call `onClose`, but ask
 * first if the user has typed into a form.
 * @param props `closeQuestion` is asked then even if nothing was typed.
 */
export function Dialog({
  title,
  onClose,
  closeQuestion = '',
  class: look = '',
  children,
}: {
  title: string;
  onClose: () => void;
  closeQuestion?: string;
  class?: string;
  children: ComponentChildren;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const hasInput = useRef(false);
  useLayoutEffect(() => {
    const focused = document.activeElement;
    if (focused instanceof HTMLElement && focused !== document.body) opener = focused;
    const own = opener;
    dialog.current!.showModal();
    // The opener can take the focus only after the dialog has left the document.
    return () => queueMicrotask(() => own?.focus());
  }, []);
  const mayClose = (): boolean => {
    const question = closeQuestion || (hasInput.current ? 'Discard what you have entered?' : '');
    return question === '' || confirm(question);
  };
  return (
    <dialog
      ref={dialog}
      class={`dialog ${look}`}
      aria-label={title}
      onClose={onClose}
      onInput={({ target }) => {
        hasInput.current ||= (target as Element).closest('form') !== null;
      }}
      onKeyDown={(event) => {
        // Browsers ignore the refusal of a second `cancel` event, but not that of its key.
        if (event.key === 'Escape' && !mayClose()) event.preventDefault();
      }}
      onMouseDown={(event) => {
        // A click on the backdrop has the dialog itself as its target.
        if (event.target === event.currentTarget && mayClose()) event.currentTarget.close();
      }}
    >
      <div class="dialog-body">
        <h2>{title}</h2>
        {children}
      </div>
    </dialog>
  );
}

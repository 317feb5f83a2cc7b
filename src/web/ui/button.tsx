/** A button that checks the user's role, can ask for confirmation, and reports its outcome. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { errorText } from '../api/api.ts';
import { whyNot, type Right, type Role } from '../api/viewer.ts';
import { follow } from '../route.ts';
import { Dialog } from './dialog.tsx';
import { Icon, type IconName } from './icon.tsx';
import { toast } from './toasts.tsx';

interface Question {
  readonly title: string;
  readonly text: ComponentChildren;
  /** The label of the confirming button. */
  readonly action: string;
}

interface ButtonProps {
  /** Any of `primary`, `danger`, `quiet`, `small` and `square`. */
  readonly class?: string;
  readonly icon?: IconName;
  /** The accessible name of a button that has only an icon. */
  readonly label?: string;
  /** The least role that may use the button. For other users it is disabled, with the reason. */
  readonly role?: Role;
  /** What the button does, if the scope of a token can allow it. */
  readonly right?: Right;
  readonly disabled?: boolean;
  readonly title?: string;
  readonly type?: 'button' | 'submit';
  /** Makes the button a link to this page. */
  readonly to?: string;
  /** The question to ask before `onClick` is called. */
  readonly confirm?: Question;
  /** The toast to show when `onClick` has succeeded. */
  readonly done?: string;
  /** Further clicks are ignored until the result settles. An error is shown as a toast. */
  readonly onClick?: () => unknown;
  readonly children?: ComponentChildren;
}

export function Button(props: ButtonProps) {
  const {
    class: look = '',
    icon,
    label,
    role = 'viewer',
    type = 'button',
    to,
    confirm,
    done,
  } = props;
  const isBusy = useSignal(false);
  const isAsking = useSignal(false);
  const refusal = whyNot(role, props.right);
  const isDisabled = refusal !== '' || props.disabled === true;
  const perform = async (): Promise<void> => {
    if (isBusy.value) return;
    isBusy.value = true;
    try {
      await props.onClick?.();
      if (done !== undefined) toast(done);
    } catch (error) {
      toast(errorText(error), 'failed');
    }
    isBusy.value = false;
  };
  const shared = {
    class: `button ${look}`,
    'aria-label': label,
    title: refusal || (props.title ?? label),
  };
  const content = (
    <>
      {icon && <Icon name={icon} />}
      {props.children}
    </>
  );
  if (to !== undefined && !isDisabled)
    return (
      <a {...shared} href={to} onClick={follow}>
        {content}
      </a>
    );
  return (
    <>
      <button
        {...shared}
        type={refusal === '' ? type : 'button'}
        disabled={refusal === '' && isDisabled}
        aria-disabled={refusal !== '' || undefined}
        aria-busy={isBusy.value}
        onClick={({ detail }) => {
          // A phone shows no tooltips, so a tap gives the reason.
          if (refusal !== '') return toast(refusal, 'warning');
          // The first half of a double click may have moved another item's button under the pointer.
          if (detail > 1 && props.role !== undefined) return;
          if (confirm) isAsking.value = true;
          else void perform();
        }}
      >
        {content}
      </button>
      {confirm && isAsking.value ? (
        <Confirmation
          {...confirm}
          isDangerous={look.includes('danger')}
          onClose={() => (isAsking.value = false)}
          onConfirm={perform}
        />
      ) : null}
    </>
  );
}

/** Asks before an action. The dialog closes when the action begins, and an error becomes a toast. */
export function Confirmation(
  props: Question & { isDangerous: boolean; onClose: () => void; onConfirm: () => Promise<void> },
) {
  const { title, text, action, isDangerous, onClose, onConfirm } = props;
  const confirm = (): void => {
    onClose();
    onConfirm().catch((error: unknown) => toast(errorText(error), 'failed'));
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <div class="soft">{text}</div>
      <div class="actions">
        <button type="button" class="button" onClick={onClose}>
          Go back
        </button>
        <button
          type="button"
          class={`button primary ${isDangerous ? 'danger' : ''}`}
          onClick={confirm}
        >
          {action}
        </button>
      </div>
    </Dialog>
  );
}

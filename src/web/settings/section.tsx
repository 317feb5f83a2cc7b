/** The parts that the sections of the Settings page share. */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { WarningJson } from '../../http/views/common.ts';
import { errorText } from '../api/api.ts';
import { can, type Role, whyNot } from '../api/viewer.ts';
import { query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { StatusIcon, type IconName } from '../ui/icon.tsx';
import { Empty } from '../ui/layout.tsx';
import { toast } from '../ui/toasts.tsx';

export const REFRESH_MS = 5000;

interface SectionProps {
  readonly title: string;
  readonly about: string;
  readonly icon: IconName;
  /** The least role that may list the rows. */
  readonly role: Role;
  /** The label of the button that calls `onAdd`. */
  readonly add: string;
  readonly onAdd: () => void;
  readonly columns: readonly [string, string, string];
  /** The table rows, or undefined until they are loaded. */
  readonly rows: readonly ComponentChildren[] | undefined;
  readonly error: string;
  readonly empty: string;
  /** Open dialogs. */
  readonly children: ComponentChildren;
}

export function Section(props: SectionProps) {
  const { title, about, add, onAdd, error, rows, children } = props;
  const section = useRef<HTMLElement>(null);
  const isNamed = query('section') === title;
  useEffect(() => {
    if (isNamed) section.current!.scrollIntoView();
  }, [isNamed]);
  return (
    <section ref={section} class="setting" aria-label={title}>
      <div>
        <h2>{title}</h2>
        <p>{about}</p>
        <Button class="small" icon="plus" role="admin" onClick={onAdd}>
          {add}
        </Button>
      </div>
      <div class="card">
        <Rows {...props} />
        {rows && error ? <div class="card-foot">This list may be out of date. {error}</div> : null}
      </div>
      {children}
    </section>
  );
}

function Rows({ title, icon, role, columns, rows, error, empty }: SectionProps) {
  if (!can(role))
    return (
      <Empty icon="lock" title="Hidden from your role">
        {whyNot(role)}
      </Empty>
    );
  if (rows === undefined)
    return error === '' ? (
      <Empty title="Loading…" />
    ) : (
      <Empty icon="info" title={`${title} could not be loaded`}>
        {error}
      </Empty>
    );
  if (rows.length === 0) return <Empty icon={icon} title={empty} />;
  return (
    <table class="table regular">
      <thead>
        <tr>
          {columns.map((column) => (
            <th key={column}>{column}</th>
          ))}
          <th class="num">
            <span class="hidden-label">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>{rows}</tbody>
    </table>
  );
}

export function Problem({
  state,
  children,
}: {
  state: 'warning' | 'failed';
  children: ComponentChildren;
}) {
  return (
    <span class={`row toned ${state === 'failed' ? 'bad' : 'warn'}`}>
      <StatusIcon state={state} label="" />
      <span>{children}</span>
    </span>
  );
}

/** Reports a change, with the node's warning if it has not reached every node. */
export function report(text: string, { warning }: WarningJson): void {
  if (warning) toast(`${text}. ${warning.message}`, 'warning');
  else toast(text);
}

/** Deletes a resource, after a confirmation that states the consequence. */
export function RemoveButton(props: {
  name: string;
  noun: string;
  remove: () => Promise<WarningJson>;
  consequence: string;
}) {
  const { name, noun, remove, consequence } = props;
  return (
    <Button
      class="small square quiet danger"
      icon="trash"
      role="admin"
      label={`Remove ${name}`}
      confirm={{ title: `Remove ${name}?`, text: consequence, action: `Remove ${noun}` }}
      onClick={async () => report(`Removed ${name}`, await remove())}
    />
  );
}

/** A dialog with a form. It stays open and shows the error if `onSubmit` fails. */
export function FormDialog({
  title,
  action,
  onSubmit,
  onClose,
  children,
}: {
  title: string;
  action: string;
  onSubmit: (fields: FormData) => Promise<void>;
  onClose: () => void;
  children: ComponentChildren;
}) {
  const failure = useSignal('');
  const isBusy = useSignal(false);
  const submit = async (form: HTMLFormElement): Promise<void> => {
    if (isBusy.value) return;
    isBusy.value = true;
    failure.value = '';
    try {
      await onSubmit(new FormData(form));
      onClose();
    } catch (error) {
      failure.value = errorText(error);
    }
    isBusy.value = false;
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form
        class="stack"
        autocomplete="off"
        onSubmit={(event) => {
          event.preventDefault();
          void submit(event.currentTarget);
        }}
      >
        {children}
        {failure.value === '' ? null : (
          <p class="reason" role="alert">
            <InlineCodeText text={failure.value} />
          </p>
        )}
        <div class="actions">
          <Button onClick={onClose}>Cancel</Button>
          <button type="submit" class="button primary" aria-busy={isBusy.value}>
            {action}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

export function TextField({
  label,
  name,
  hint,
  pattern,
  isOptional = false,
}: {
  label: string;
  name: string;
  hint: string;
  pattern?: string;
  isOptional?: boolean;
}) {
  return (
    <div class="form-row">
      <label for={`field-${name}`}>{label}</label>
      <span class="field">
        <input
          id={`field-${name}`}
          name={name}
          aria-describedby={`hint-${name}`}
          required={!isOptional}
          pattern={pattern}
          spellcheck={false}
          autocapitalize="off"
        />
      </span>
      <span id={`hint-${name}`} class="sub">
        {hint}
      </span>
    </div>
  );
}

/** The name of a token or a receiver. */
export function NameField() {
  return (
    <TextField
      label="Name"
      name="name"
      pattern="[A-Za-z0-9][\w.\-]{0,62}"
      hint="Letters, digits, dots, dashes and underscores"
    />
  );
}

/** The cluster's secrets. The node never returns their values. */
import { useSignal } from '@preact/signals';
import type { SecretListJson } from '../../http/automation/secrets.ts';
import { nodeNow } from '../api/api.ts';
import { useQuery } from '../api/use-query.ts';
import { can } from '../api/viewer.ts';
import { change } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { dayAndTime } from '../ui/day-and-time.ts';
import { Icon } from '../ui/icon.tsx';
import {
  FormDialog,
  Problem,
  REFRESH_MS,
  RemoveButton,
  report,
  Section,
  TextField,
} from './section.tsx';

const problems = {
  conflict: 'Changed on both sides of a partition. Replace it to settle the value.',
  duplicate: 'Another secret has this name. Replace it, or remove one.',
  unreadable: 'This node lacks its key. Replace it.',
};

export function Secrets() {
  const { value, error } = useQuery('secrets', can('runner') && {}, { everyMs: REFRESH_MS });
  // The name of the secret whose dialog is open, or '' for a new one.
  const edited = useSignal<string | undefined>(undefined);
  const save = async (fields: FormData): Promise<void> => {
    const name = edited.value || (fields.get('name') as string);
    if (edited.value === '' && value?.secrets.some((secret) => secret.name === name))
      throw new Error(`${name} already exists. Use Replace to change its value.`);
    // `skein secret set` drops a final newline too.
    const body = { value: (fields.get('value') as string).replace(/\r?\n$/, '') };
    report(`Saved ${name}`, await change('PUT', 'secrets/{secret}', { secret: name, body }));
  };
  return (
    <Section
      title="Secrets"
      about="Values are encrypted on disk and masked in logs. Anyone who can start a run can read them."
      icon="lock"
      role="runner"
      add="Add secret"
      onAdd={() => (edited.value = '')}
      columns={['Name', 'Used by triggers', 'Updated']}
      rows={value?.secrets.map((secret) => (
        <Row key={secret.id} secret={secret} onReplace={() => (edited.value = secret.name)} />
      ))}
      error={error}
      empty="No secrets yet"
    >
      {edited.value === undefined ? null : (
        <FormDialog
          title={edited.value === '' ? 'Add a secret' : `Replace ${edited.value}`}
          action="Save secret"
          onSubmit={save}
          onClose={() => (edited.value = undefined)}
        >
          {edited.value === '' ? (
            <TextField
              label="Name"
              name="name"
              pattern="[A-Za-z_]\w*"
              hint="Letters, digits and underscores, such as DATABASE_URL"
            />
          ) : null}
          <div class="form-row">
            <label for="secret-value">Value</label>
            <textarea
              id="secret-value"
              class="secret-value"
              name="value"
              rows={3}
              required
              spellcheck={false}
              autocapitalize="off"
            />
            <span class="sub">
              It cannot be shown again after you save it. A final newline is dropped.
            </span>
          </div>
        </FormDialog>
      )}
    </Section>
  );
}

function Row({
  secret,
  onReplace,
}: {
  secret: SecretListJson['secrets'][number];
  onReplace: () => void;
}) {
  const { name, id, state, updatedAt, updatedBy, usedBy, triggers } = secret;
  const users = usedBy?.join(', ');
  return (
    <tr>
      <td>
        <span class="row">
          <Icon name="lock" class="muted" />
          <code>{name}</code>
          {triggers && <span class="muted">only for {triggers.join(', ') || 'no trigger'}</span>}
        </span>
      </td>
      <td class={users ? 'used-by' : 'muted desktop-only'}>{users ?? '–'}</td>
      <td>
        {state === 'ok' ? (
          <span class="muted">
            {dayAndTime(updatedAt, nodeNow())} by {updatedBy}
          </span>
        ) : (
          <Problem state={state === 'conflict' ? 'warning' : 'failed'}>{problems[state]}</Problem>
        )}
      </td>
      <td class="num">
        <Button class="small" role="admin" label={`Replace ${name}`} onClick={onReplace}>
          Replace
        </Button>
        <RemoveButton
          name={name}
          noun="secret"
          remove={() => change('DELETE', 'secrets/{secret}', { secret: name, id })}
          consequence={`Modules that need it and have not started will fail.${users ? ` It is used by ${users}.` : ''}`}
        />
      </td>
    </tr>
  );
}

/** The cluster's API tokens. A new token is shown once. */
import { signal, useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { limitsText } from '../../api/token-limits.ts';
import type { TokenCreatedJson, TokenListJson } from '../../http/routes/access.ts';
import { nodeNow } from '../api/api.ts';
import { useQuery } from '../api/use-query.ts';
import { type Role, can, viewer } from '../api/viewer.ts';
import { change } from '../api/writes.tsx';
import { Button } from '../ui/button.tsx';
import { copyText } from '../ui/copy.ts';
import { Dialog } from '../ui/dialog.tsx';
import { dayAndTime } from '../ui/day-and-time.ts';
import { Icon } from '../ui/icon.tsx';
import { FormDialog, NameField, Problem, REFRESH_MS, report, Section } from './section.tsx';

type Token = TokenListJson['tokens'][number];

const access: Readonly<Record<Token['role'], string>> = {
  viewer: 'View only',
  runner: 'Start and view runs',
  worker: 'Take work over HTTP',
  metrics: 'Read metrics',
  admin: 'Full access',
};

/** The revocations in this tab that did not reach every node. */
const incomplete = signal<readonly { id: string; name: string; warning: string }[]>([]);

export function Tokens() {
  const { value, error } = useQuery('tokens', can('admin') && {}, { everyMs: REFRESH_MS });
  const isAdding = useSignal(false);
  const created = useSignal<TokenCreatedJson | undefined>(undefined);
  const create = async (fields: FormData): Promise<void> => {
    const body = { name: fields.get('name') as string, role: fields.get('role') as Role };
    created.value = await change('POST', 'tokens', { body });
  };
  return (
    <Section
      title="API tokens"
      about="For scripts, the CLI and other browsers. A token is shown only once, when you create it."
      icon="key"
      role="admin"
      add="Create token"
      onAdd={() => (isAdding.value = true)}
      columns={['Name', 'Access', 'Created']}
      rows={
        value && [
          ...value.tokens.map((token) => <Row key={token.id} token={token} />),
          ...incomplete.value.map(({ id, ...revoked }) => <Revoked key={`-${id}`} {...revoked} />),
        ]
      }
      error={error}
      empty="No tokens yet"
    >
      {isAdding.value ? (
        <FormDialog
          title="Create a token"
          action="Create"
          onSubmit={create}
          onClose={() => (isAdding.value = false)}
        >
          <NameField />
          <fieldset class="choices">
            <legend>Access</legend>
            {Object.entries(access).map(([role, text]) => (
              <label key={role}>
                <input type="radio" name="role" value={role} defaultChecked={role === 'viewer'} />
                {text} <span class="muted">{role}</span>
              </label>
            ))}
          </fieldset>
        </FormDialog>
      ) : (
        created.value && (
          <NewToken created={created.value} onClose={() => (created.value = undefined)} />
        )
      )}
    </Section>
  );
}

function Row({ token: { name, id, role, createdAt, createdBy, limits } }: { token: Token }) {
  const revoke = async (): Promise<void> => {
    const answer = await change('DELETE', 'tokens/{token}', { token: name, id });
    if (answer.warning)
      incomplete.value = [...incomplete.value, { id, name, warning: answer.warning.message }];
    report(`Revoked ${name}`, answer);
  };
  const own = viewer.value?.name === name ? ' You are logged in with it.' : '';
  return (
    <tr>
      <td>
        <span class="row">
          <Icon name="key" class="muted" />
          <b>{name}</b>
        </span>
      </td>
      <td>
        {limits?.start ? 'Named triggers only' : access[role]}
        {limits && <span class="sub">{limitsText(limits, nodeNow())}</span>}
      </td>
      <td class="muted">
        {dayAndTime(createdAt, nodeNow())} by {createdBy}
      </td>
      <td class="num">
        <Button
          class="small danger"
          role="admin"
          label={`Revoke ${name}`}
          confirm={{
            title: `Revoke ${name}?`,
            text: `Scripts and browsers that use this token lose access.${own}`,
            action: 'Revoke token',
          }}
          onClick={revoke}
        >
          Revoke
        </Button>
      </td>
    </tr>
  );
}

function Revoked({ name, warning }: { name: string; warning: string }) {
  return (
    <tr>
      <td>
        <span class="row muted">
          <Icon name="key" />
          {name}
        </span>
      </td>
      <td class="muted">Revoked</td>
      <td colSpan={2}>
        <Problem state="warning">{warning}</Problem>
      </td>
    </tr>
  );
}

function NewToken({ created, onClose }: { created: TokenCreatedJson; onClose: () => void }) {
  const text = useRef<HTMLElement>(null);
  const isCopied = useSignal(false);
  return (
    <Dialog
      title={`Token ${created.name}`}
      closeQuestion={
        isCopied.value ? '' : 'Close without copying the token? It cannot be shown again.'
      }
      onClose={onClose}
    >
      <p class="soft">Copy the token now. It will not be shown again.</p>
      <code ref={text} class="snippet">
        {created.token}
      </code>
      <div class="actions">
        <Button
          icon={isCopied.value ? 'check' : 'copy'}
          onClick={() => (isCopied.value = copyText(text.current!))}
        >
          {isCopied.value ? 'Copied' : 'Copy'}
        </Button>
        <Button class="primary" onClick={onClose}>
          Done
        </Button>
      </div>
    </Dialog>
  );
}

/** The login page, which every browser without a session gets. */
import { signal } from '@preact/signals';
import type { TargetedSubmitEvent } from 'preact';
import { call } from './api/api.ts';
import { Logo } from './ui/icon.tsx';

/** The error message of the last login attempt. */
export const loginError = signal('');

export function Login() {
  const submit = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const field = event.currentTarget.elements.namedItem('token') as HTMLInputElement;
    try {
      await call('POST', 'session', { body: { token: field.value.trim() } });
      location.reload();
    } catch (error) {
      loginError.value = error instanceof Error ? error.message : String(error);
    }
  };
  return (
    <main class="login">
      <form class="card stack" onSubmit={submit}>
        <Logo />
        <h1>Log in to Skein</h1>
        <p>
          On the node’s machine, run <code>skein open</code>. It logs you in, or prints a login
          link. Elsewhere, enter a token.
        </p>
        <label class="form-row">
          Token
          <span class={loginError.value === '' ? 'field' : 'field invalid'}>
            <input name="token" type="password" autocomplete="current-password" required />
          </span>
        </label>
        {loginError.value === '' ? null : (
          <p role="alert" class="reason">
            {loginError.value}
          </p>
        )}
        <button type="submit" class="button primary">
          Log in
        </button>
      </form>
      <p class="soft">
        An administrator can create a token for you with <code>skein token create</code>. The node’s
        own token is in the file <code>http.token</code>, next to the cluster key.
      </p>
    </main>
  );
}

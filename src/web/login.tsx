/**
 * The login form. Only the user who runs the node, in a browser on the same host, does not need to
 * log in.
 */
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
        No token? Run <code>skein open --print</code> on the node for a login link, or ask an
        administrator for a token from <code>skein token create</code>. The node’s own token is in
        the file <code>http.token</code>, next to the cluster key.
      </p>
    </main>
  );
}

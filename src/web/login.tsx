/**
 * The login form. Only the user who runs the node, in a browser on the same host, does not need to
 * log in.
 */
import { signal } from '@preact/signals';
import type { TargetedSubmitEvent } from 'preact';
import { apiPost } from './api/api.ts';

/** The error message of the last login attempt. */
export const loginError = signal('');

export function Login() {
  const submit = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const field = event.currentTarget.elements.namedItem('token') as HTMLInputElement;
    try {
      await apiPost('session', { token: field.value.trim() });
      location.reload();
    } catch (error) {
      loginError.value = error instanceof Error ? error.message : String(error);
    }
  };
  return (
    <main>
      <form class="login" onSubmit={submit}>
        <h1>Log in to this node</h1>
        <p>
          Enter a token from <code>skein token create</code>, or the one in the file{' '}
          <code>http.token</code>, next to the cluster key on the node's host. The user who runs the
          node needs no token in a browser on that host.
        </p>
        <label>
          Token <input name="token" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit">Log in</button>
        {loginError.value === '' ? null : (
          <p role="alert" class="reason">
            {loginError.value}
          </p>
        )}
      </form>
    </main>
  );
}

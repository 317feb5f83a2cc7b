import { call } from './api.ts';
/**
 * Handles single-use login links. The secret is in the URL fragment (`#login=…`), so it never
 * appears in server logs.
 */

/**
 * Logs in with the link in the URL. Returns an error message, or '' if the login succeeded or the
 * URL is not a login link.
 */
export async function logInByLink(): Promise<string> {
  const login = /^#login=(.+)$/.exec(location.hash)?.[1];
  if (login === undefined) return '';
  // Remove the secret from the URL so that it is not kept in the history or in copied links.
  history.replaceState(null, '', location.pathname + location.search);
  return call('POST', 'session', { body: { login } }).then(
    () => '',
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );
}

// Pasting a login link into a tab that already shows the web UI changes only the fragment, so
// reload explicitly.
addEventListener('hashchange', () => {
  if (location.hash.startsWith('#login=')) location.reload();
});

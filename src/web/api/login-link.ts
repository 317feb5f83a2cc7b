/** A link that logs in once: `#login=…`, which no server log ever sees. */
import { tell } from './api.ts';

/** @returns why it did not work; '' when it did, or the address has none. */
export async function logInByLink(): Promise<string> {
  const login = /^#login=(.+)$/.exec(location.hash)?.[1];
  if (login === undefined) return '';
  // Neither the history nor a link that is copied from here keeps it.
  history.replaceState(null, '', location.pathname + location.search);
  return tell('session', { login }).then(
    () => '',
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );
}

// Pasted into a tab that shows the page already.
addEventListener('hashchange', () => {
  if (location.hash.startsWith('#login=')) location.reload();
});

/** Recognises the credentials in the node's own environment, by the ends of their names or in URLs. */
import { existsSync } from 'node:fs';
import querystring from 'node:querystring';
import type { SecretValue } from '../../ports/executor.ts';

const CREDENTIAL_NAME =
  /(?:TOKEN|SECRET|PASSWORD|PASSWD|PASSPHRASE|APIKEY|(?<!PUBLIC)_KEY|_KEY_BASE|_PASS|_PWD|_PAT|_AUTH|^OTEL_\w+_HEADERS)$/i;
/** A shorter value is a setting such as `true`, and would be found everywhere. */
const CREDENTIAL_BYTES_MIN = 6;
/** It leaves out UNC paths, because looking one up would send the value over the network. */
const LOCAL_PATH = /^(?:[A-Za-z]:)?[\\/][^\\/]/;
/** Matches `USER:PASSWORD` in a URL, but not the name and tag of an image before its digest. */
const URL_LOGIN = /(?<=:\/\/)[^\s/?#:]*:[^\s/?#]+(?=@(?!sha256:))/g;

/** The path of an existing file, as in `GIT_SSL_KEY`, only says where a credential is. */
export function isCredential(name: string, value: string): boolean {
  if (!CREDENTIAL_NAME.test(name) || Buffer.byteLength(value) < CREDENTIAL_BYTES_MIN) return false;
  return !(LOCAL_PATH.test(value) && existsSync(value));
}

/** Returns the values to mask. */
export function credentialsIn(env: Readonly<Record<string, string | undefined>>): SecretValue[] {
  return Object.entries(env).flatMap(([name, text = '']) =>
    (isCredential(name, text) ? [text] : loginsIn(text)).map((value) => ({ name, value })),
  );
}

/**
 * Returns the logins of the URLs in a text, as written and as a client sends them. They include the
 * user, because a password alone may be a common word, such as `postgres`.
 */
function loginsIn(text: string): string[] {
  const written = text.match(URL_LOGIN) ?? [];
  const logins = new Set([...written, ...written.map((login) => querystring.unescape(login))]);
  return [...logins].filter((login) => Buffer.byteLength(login) >= CREDENTIAL_BYTES_MIN);
}

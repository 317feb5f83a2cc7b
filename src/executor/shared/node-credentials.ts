/** Recognises the credentials in the node's own environment, by the ends of their names. */
import { existsSync } from 'node:fs';
import type { SecretValue } from '../../ports/executor.ts';

const CREDENTIAL_NAME =
  /(?:TOKEN|SECRET|PASSWORD|PASSWD|PASSPHRASE|APIKEY|(?<!PUBLIC)_KEY|_KEY_BASE|_PASS|_PWD|_PAT|_AUTH|^OTEL_\w+_HEADERS)$/i;
/** A shorter value is a setting such as `true`, and would be found everywhere. */
const CREDENTIAL_BYTES_MIN = 6;
/** It leaves out UNC paths, because looking one up would send the value over the network. */
const LOCAL_PATH = /^(?:[A-Za-z]:)?[\\/][^\\/]/;

/** The path of an existing file, as in `GIT_SSL_KEY`, only says where a credential is. */
export function isCredential(name: string, value: string): boolean {
  if (!CREDENTIAL_NAME.test(name) || Buffer.byteLength(value) < CREDENTIAL_BYTES_MIN) return false;
  return !(LOCAL_PATH.test(value) && existsSync(value));
}

export function credentialsIn(env: Readonly<Record<string, string | undefined>>): SecretValue[] {
  return Object.entries(env)
    .map(([name, value = '']) => ({ name, value }))
    .filter(({ name, value }) => isCredential(name, value));
}

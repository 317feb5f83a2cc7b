/** Recognises the files that usually hold a credential. No list finds them all. */
import path from 'node:path';
import { readStartSync, realpathSync } from '../../../../disk.ts';
import { isScript, type PackageFile } from '../installed.ts';

/** Templates such as `.env.example` have no real values. */
const SETTINGS = /^\.(?:npmrc|env(?:\.(?!(?:example|sample|template|dist)$)[^/]+)?)$/i;
const CREDENTIAL_NAMES = [
  SETTINGS,
  /\.(?:env|key|p8|p12|pfx|jks|keystore|ppk)$/i,
  /^id_(?:rsa|dsa|ecdsa|ed25519)$/,
  /^\.(?:envrc|netrc|pgpass|git-credentials)$/,
  /^(?:\.?credentials|.*(?:service[-_]?account|client[-_]secret).*\.json|credentials\.json)$/i,
];
/** Matches a key in PEM format, or in the JSON file of a service account. */
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY|"private_key"\s*:\s*"/;
const START_BYTES = 4096;

/** Whether a path in a package is an `.npmrc` or `.env` file at its top. */
export function isTopSettingsFile(name: string): boolean {
  return SETTINGS.test(name);
}

export function looksLikeCredential({ name, source }: PackageFile): boolean {
  // A symlink may have a harmless name.
  const names = [path.posix.basename(name), path.basename(realpathSync(source))];
  if (CREDENTIAL_NAMES.some((pattern) => names.some((each) => pattern.test(each)))) return true;
  // Code that parses keys has their first line too.
  if (isScript(name) || name.endsWith('.map')) return false;
  return PRIVATE_KEY.test(Buffer.from(readStartSync(source, START_BYTES)).toString('latin1'));
}

/** Reads the node's conda settings for a module user, who cannot read the node's home directory. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../../errors.ts';
import { yaml } from '../../../options/yaml-library.ts';

/** In micromamba's order: a later file takes precedence. */
const FILES = ['.config/conda/.condarc', '.conda/.condarc', '.condarc', '.mambarc'];
/** The keys that say where packages come from. Others may hold secrets or the node's paths. */
const SHARED_KEY = /channel|^(?:proxy_servers|ssl_verify|offline)$/;
const CREDENTIALS = /[@?]|\/t\//;

/** Returns the settings as one file's text, or '' if there are none. Throws if they are private. */
export function nodeSettings({ HOME, CONDARC, MAMBARC }: NodeJS.ProcessEnv): string {
  if (!HOME || CONDARC || MAMBARC) return '';
  const all = new Map<string, unknown>();
  for (const name of FILES)
    for (const [key, value] of sharedEntries(join(HOME, name)))
      all.set(key, merged(all.get(key), value));
  return all.size === 0 ? '' : JSON.stringify(Object.fromEntries(all));
}

function merged(earlier: unknown, later: unknown): unknown {
  if (Array.isArray(later)) return later.concat(earlier ?? []);
  return later instanceof Object ? Object.assign({}, earlier, later) : later;
}

function sharedEntries(file: string): [string, unknown][] {
  const document = yaml().parseDocument(tryOr(() => readFileSync(file, 'utf8'), ''));
  // The parser's message would quote the file.
  if (document.errors.length > 0) throw new Error(`${file} is not valid YAML`);
  const entries = Object.entries((document.toJS() ?? {}) as object).filter(([key]) =>
    SHARED_KEY.test(key),
  );
  if (!CREDENTIALS.test(JSON.stringify(entries))) return entries;
  throw new Error(
    `${file} has credentials, which are not given to the module user. Start the node with CONDARC set to a .condarc that modules may read`,
  );
}

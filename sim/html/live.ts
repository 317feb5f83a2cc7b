/**
 * Builds the web UI's simulator as one standalone HTML file, the same file that the web UI can
 * save.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { embeddedJson } from './page.ts';

const built = path.join(import.meta.dirname, '../../dist/web');

/** @throws Error if the web UI has not been built. */
export function livePage(): string {
  const [program, page] = [/^simulator-\w+\.js$/, /^live-\w+\.html$/].map(read);
  return page!.replace('{{simulator}}', () => embeddedJson({ program, story: '' }));
}

function read(form: RegExp): string {
  try {
    const names = JSON.parse(readFileSync(path.join(built, 'files.json'), 'utf8')) as string[];
    const file = path.join(built, `${names.find((name) => form.test(name)) ?? ''}.gz`);
    return gunzipSync(readFileSync(file)).toString();
  } catch (error) {
    throw new Error('--live: the web UI is not built; run `npm run build` first', { cause: error });
  }
}

/** Loads the topics from the declarations in a checkout, or from one file in a build. */
import { readFileSync } from 'node:fs';
import type { Topic } from './topic.ts';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

/** A build reads the file that `scripts/help-topics.mjs` has written, and omits the import. */
export async function loadTopics(): Promise<readonly Topic[]> {
  return typeof SKEIN_BUILT === 'undefined'
    ? (await import('./entries/declared-topics.ts')).declaredTopics()
    : (JSON.parse(readFileSync(new URL('help-topics.json', import.meta.url), 'utf8')) as Topic[]);
}

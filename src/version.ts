/** Identifies this build of Skein. */
import { existsSync, readFileSync } from 'node:fs';

const { version } = JSON.parse(
  readFileSync(new URL('../package.json', import.meta.url), 'utf8'),
) as { version: string };

export const VERSION: string = version;

const commitFile = new URL('./commit.txt', import.meta.url);

/**
 * The commit that was built, with `-dirty` after it if files had changed. It is '' if the build
 * could not tell, and when the source runs without a build.
 */
export const COMMIT: string = existsSync(commitFile) ? readFileSync(commitFile, 'utf8').trim() : '';

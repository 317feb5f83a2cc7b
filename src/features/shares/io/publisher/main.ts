/** The process of a publisher. It runs like any command, with a `Publication` as its parameters. */
import { readFileSync } from 'node:fs';
import { sharePathText } from '../../../../core/cell/spec/shares/share-path.ts';
import { groupedCount, grouped } from '../../../../core/text/count.ts';
import { errorMessage } from '../../../../errors.ts';
import { PUBLISHED_VARIABLE, type Publication } from '../../../../ports/executor.ts';
import { writePublication } from './write-publication.ts';

const stop = new AbortController();
process.on('SIGTERM', () => stop.abort());

const text = readFileSync(process.env['SKEIN_PARAMS_FILE']!, 'utf8');
const publication = JSON.parse(text) as Publication;
try {
  await writePublication(publication, process.env[PUBLISHED_VARIABLE]!, stop.signal);
  const { destination, files, intact } = publication;
  process.stdout.write(
    `Published ${groupedCount(files.length, 'file')} to ${sharePathText(destination)}; ${grouped(intact)} up to date\n`,
  );
} catch (error) {
  process.stderr.write(`${errorMessage(error)}\n`);
  process.exitCode = 1;
}

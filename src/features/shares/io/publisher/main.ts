/** The process of a publisher. It runs like any command, with a `Publication` as its parameters. */
import { appendFileSync, readFileSync } from 'node:fs';
import { sharePathText } from '../../../../core/cell/spec/shares/share-path.ts';
import { groupedCount, grouped } from '../../../../core/text/count.ts';
import { errorMessage } from '../../../../errors.ts';
import {
  LEFTOVERS_OUTPUT,
  PUBLISHED_VARIABLE,
  ROUND_VARIABLE,
  SHARE_FULL_OUTPUT,
  type LeftoverReport,
  type Publication,
} from '../../../../ports/executor.ts';
import { REPLACED_DIRECTORY } from '../../../../core/lib/paths/system-files.ts';
import { isShareFullError, writePublication } from './write-publication.ts';
import { ignoreWarningSignals } from '../../../../process/warning-signals.ts';

const REPORTED_PATHS_MAX = 10;

ignoreWarningSignals();
const stop = new AbortController();
process.on('SIGTERM', () => stop.abort());

const text = readFileSync(process.env['SKEIN_PARAMS_FILE']!, 'utf8');
const publication = JSON.parse(text) as Publication;
try {
  const sources = process.env[publication.round ? ROUND_VARIABLE : PUBLISHED_VARIABLE]!;
  const { removed, moved, remaining, backups } = await writePublication(
    publication,
    sources,
    stop.signal,
  );
  const { destination, files, intact } = publication;
  process.stdout.write(
    `Published ${groupedCount(files.length, 'file')} to ${sharePathText(destination)}; ${grouped(intact)} up to date\n`,
  );
  for (const path of removed) process.stdout.write(`Removed ${path}\n`);
  for (const path of moved) process.stdout.write(`Moved ${path} to ${REPLACED_DIRECTORY}\n`);
  for (const { path, backup } of backups)
    process.stdout.write(`Kept the earlier ${path} as ${backup}\n`);
  for (const { path, reason } of remaining)
    process.stdout.write(`${path} remains from an earlier result${reason && `: ${reason}`}\n`);
  const report: LeftoverReport = {
    removed: removed.length,
    moved: moved.length,
    backups: backups.length,
    remaining: remaining.length,
    paths: remaining.slice(0, REPORTED_PATHS_MAX).map(({ path }) => path),
    canRemove: remaining.some(({ reason }) => reason === ''),
  };
  appendFileSync(process.env['SKEIN_OUTPUT']!, `${LEFTOVERS_OUTPUT}=${JSON.stringify(report)}\n`);
} catch (error) {
  process.stderr.write(`${errorMessage(error)}\n`);
  // A streaming run waits for space, and repeats the round.
  if (publication.round && isShareFullError(error))
    appendFileSync(process.env['SKEIN_OUTPUT']!, `${SHARE_FULL_OUTPUT}=true\n`);
  else process.exitCode = 1;
}

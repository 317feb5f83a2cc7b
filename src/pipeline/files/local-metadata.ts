/**
 * Reads the permissions and times that file lists record. Windows has no POSIX modes, so an entry
 * there gets the mode that makes it usable on the other systems.
 */
import type { BigIntStats } from 'node:fs';
import { FILE_MODE, FOLDER_MODE, marksOf, PROGRAM_MODE } from '../../core/cell/spec/files/files.ts';
import type { FileMarks } from '../../core/cell/spec/types.ts';
import { PROGRAM_START_BYTES, startsLikeProgram } from '../../core/lib/program-start.ts';
import { tryOr } from '../../errors.ts';
import { readStartSync } from '../disk.ts';

export interface LocalMetadata {
  /** It is false for a directory. */
  readonly executable: boolean;
  readonly marks: FileMarks;
}

/** Returns the metadata of a regular file or a directory. */
export function localMetadata(file: string, stats: BigIntStats): LocalMetadata {
  const marks = marksOf(stats);
  if (process.platform !== 'win32')
    return { executable: !stats.isDirectory() && (marks.mode & 0o111) !== 0, marks };
  if (stats.isDirectory()) return { executable: false, marks: { ...marks, mode: FOLDER_MODE } };
  const executable = startsLikeProgram(readFileStart(file));
  return { executable, marks: { ...marks, mode: executable ? PROGRAM_MODE : FILE_MODE } };
}

/** Returns no bytes if the file cannot be read. The step that copies the file reports that. */
export function readFileStart(file: string): Uint8Array {
  return tryOr(() => readStartSync(file, PROGRAM_START_BYTES), new Uint8Array());
}

/** Words the errors of paths on a share. Each text continues a sentence that starts with a path. */
import { errorMessage, SkeinError } from '../../../../errors.ts';
import type { ShareProblem } from '../../../../pipeline/files/params/param-files.ts';

/** It is a SkeinError because `GlobSearch` takes other errors for an absence of matches. */
export class PathProblem extends SkeinError {
  readonly isMissing: boolean;

  constructor(message: string, isMissing = false) {
    super('REQUEST_INVALID', message);
    this.isMissing = isMissing;
  }
}

export function problemOf(error: unknown): ShareProblem {
  if (error instanceof PathProblem)
    return { problem: error.message, ...(error.isMissing && { isMissing: true }) };
  const { code } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT' || code === 'ENOTDIR')
    return { problem: 'does not exist', isMissing: true };
  const isDenied = code === 'EACCES' || code === 'EPERM';
  return { problem: `cannot be read: ${isDenied ? 'permission denied' : errorMessage(error)}` };
}

/** Reports an error of one entry as a problem of the directory or pattern that includes it. */
export function entryProblem(where: string, error: unknown): PathProblem {
  const { problem, isMissing } = problemOf(error);
  if (where === '') return new PathProblem(problem, isMissing);
  const why = isMissing && where.includes('\ufffd') ? 'has a name that is not UTF-8' : problem;
  return new PathProblem(`includes ${JSON.stringify(where)}, which ${why}`);
}

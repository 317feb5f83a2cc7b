/** Writes the entry of an error code in Markdown. */
import { hintOf } from '../../../../error-hints.ts';
import { errorCodes, SkeinError, type ErrorCode } from '../../../../errors.ts';
import { problemOf } from '../../../../http/server/problem.ts';
import { exitCodeOf, exitCodes } from '../../../exit-codes.ts';
import { joinBlocks } from './markdown.ts';

interface ErrorFacts {
  readonly meaning: string;
  /** It is undefined for a code that is not meant to end a request. */
  readonly httpStatus: string | undefined;
  /** It is undefined for a code that is not meant to end a command. */
  readonly exitCode: string | undefined;
  readonly hint: string;
}

export function errorFacts(code: ErrorCode): ErrorFacts {
  const error = new SkeinError(code, '');
  const { status } = problemOf(error);
  const exitCode = exitCodeOf(error);
  // The HTTP guard overrides the status when the token is missing or wrong.
  const statuses = code === 'UNAUTHORISED' ? `401, ${status}` : String(status);
  return {
    meaning: errorCodes[code],
    httpStatus: status === 500 ? undefined : statuses,
    exitCode: exitCode === exitCodes.internal ? undefined : String(exitCode),
    hint: hintOf(code),
  };
}

export function errorEntry(code: ErrorCode): string {
  const { meaning, httpStatus, exitCode, hint } = errorFacts(code);
  const facts = [
    ...(exitCode === undefined ? [] : [`**Exit code**: ${exitCode}`]),
    ...(httpStatus === undefined ? [] : [`**HTTP status**: ${httpStatus}`]),
  ];
  return joinBlocks([`## \`${code}\``, facts.join(' · '), meaning, hint]);
}

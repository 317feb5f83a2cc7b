/** Tells the reader of a log where the standard output of an `exec` run is. */
import type { RunJson } from '../../../http/views/runs.ts';
import { line, type CliIo } from '../../io.ts';
import { STDOUT } from '../exec/invocation.ts';

/** With its output redirected, `skein exec` stores that output as a file instead of in the log. */
export function hasStoredStdout({ command, moduleList }: RunJson): boolean {
  return (
    command !== undefined &&
    moduleList.some(({ files, items }) => items === null && (files[STDOUT]?.size ?? 0) > 0)
  );
}

export function noteStoredStdout(io: CliIo, run: RunJson): void {
  if (!hasStoredStdout(run)) return;
  line(
    io.stderr,
    `--- standard output was stored as a file, so it is not in the log. To get it: skein runs download ${run.shortId}`,
  );
}

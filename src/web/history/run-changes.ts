/** Finds what differs between a run and the run of its pipeline before it. */
import { userParams } from '../../core/text/generated-runs.ts';
import type { HistoryRunJson } from '../../features/history/http/views.ts';

type Run = Pick<HistoryRunJson, 'name' | 'command' | 'params' | 'git' | 'pipelineDigest'>;

export interface RunChanges {
  /** Each changed parameter as `4 → 16`. */
  readonly params: Readonly<Record<string, string>>;
  /** `Commit changed` and `Pipeline changed`, as far as they apply. */
  readonly notes: readonly string[];
}

/** @param older The runs that follow it in a list, newest first. */
export function runBefore<R extends Run>(run: R, older: readonly R[]): R | undefined {
  return run.command === undefined ? older.find(({ name }) => name === run.name) : undefined;
}

export function changesOf(run: Run, before: Run): RunChanges {
  const [now, then] = [userParams(run), userParams(before)];
  const params = Object.keys({ ...now, ...then })
    .filter((name) => now[name] !== then[name])
    .map((name) => [name, `${then[name] ?? '(none)'} → ${now[name] ?? '(none)'}`] as const);
  const differs = (a?: string, b?: string): boolean =>
    a !== undefined && b !== undefined && a !== b;
  const notes = [
    differs(run.git?.commit, before.git?.commit) && 'Commit changed',
    differs(run.pipelineDigest, before.pipelineDigest) && 'Pipeline changed',
  ];
  return { params: Object.fromEntries(params), notes: notes.filter((note) => note !== false) };
}

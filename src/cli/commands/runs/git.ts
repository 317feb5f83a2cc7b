/** The git options and columns of the lists of runs. */
import type { RunSummaryJson } from '../../../http/views/runs.ts';
import { oneLine } from '../../output/format.ts';
import type { Column } from '../../output/table.ts';

const SHORT_COMMIT_LENGTH = 7;

export const gitOptions = {
  '--branch <name>': 'Filter by git branch',
  '--tag <name>': 'Filter by git tag',
  '--commit <id>': 'Filter by git commit; a prefix is enough',
} as const;

/** Returns the columns in which at least one of the runs has a value. */
export function gitColumns<R extends Pick<RunSummaryJson, 'git'>>(runs: readonly R[]): Column<R>[] {
  const columns: Column<R>[] = [
    {
      head: 'BRANCH',
      cell: ({ git }) =>
        git?.pullRequest ? `#${git.pullRequest.number}` : oneLine(git?.branch ?? ''),
    },
    { head: 'TAG', cell: ({ git }) => oneLine(git?.tag ?? '') },
    { head: 'COMMIT', cell: ({ git }) => git?.commit.slice(0, SHORT_COMMIT_LENGTH) ?? '' },
  ];
  return columns.filter(({ cell }) => runs.some((run) => cell(run) !== ''));
}

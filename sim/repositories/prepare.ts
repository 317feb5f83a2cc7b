/** Does for a simulated commit what src/features/repositories/io/git/prepare.ts does with git. */
import {
  judgePush,
  rangesOf,
  type Changes,
  type CommitRange,
  type Judgement,
} from '../../src/features/repositories/core/judge-push.ts';
import type { BuildOutcome, BuildRequest } from '../../src/ports/repositories.ts';
import type { CommitGraph } from './commit-graph.ts';
import { compileRun, MAIN, type PipelineFile } from './pipeline-file.ts';

export const EXCLUDED = 'a filter or a marker excludes it';

interface Clone {
  readonly graph: CommitGraph;
  readonly file: PipelineFile;
  headOf(ref: string): string;
}

/** @param request Its revision has a full ref and a commit. */
export function prepareOutcome(clone: Clone, request: BuildRequest): BuildOutcome {
  const { graph, file } = clone;
  const { event, revision, settings } = request;
  const { pullRequest } = revision;
  const commit = graph.get(revision.commit);
  const ignored = { type: 'ignored', reason: EXCLUDED } as const;
  const judgement = judge(clone, request);
  if (judgement.type === 'skip') return ignored;
  if (commit.kind === 'invalid') return { type: 'invalid', problem: 'skein.yaml:1:1: unknown key' };
  if (pullRequest && file.base !== '' && pullRequest.base !== file.base) return ignored;
  const isChanged = judgement.files?.some((path) => path.startsWith(file.directory)) ?? true;
  if (file.directory !== '' && !isChanged)
    return pullRequest && settings.passFiltered ? { ...ignored, isPassed: true } : ignored;
  return { type: 'run', spec: compileRun(file, event, revision, commit), overlap: file.overlap };
}

function judge(clone: Clone, request: BuildRequest): Judgement {
  const { graph } = clone;
  const { event, revision } = request;
  const { isMarked } = graph.get(revision.commit);
  if (event === 'tag' && isMarked) return { type: 'skip' };
  if (event !== 'push' && event !== 'pull-request') return { type: 'filter', files: undefined };
  const baseRef = revision.pullRequest ? `refs/heads/${revision.pullRequest.base}` : MAIN;
  const base = baseRef === revision.ref ? '' : clone.headOf(baseRef);
  const ranges = rangesOf(request, base || undefined);
  return judgePush(request, {
    isMarked,
    pushed: readRange(graph, revision.commit, ranges.pushed),
    untested: readRange(graph, revision.commit, ranges.untested),
  });
}

/** No commit reverts another, so two trees differ in the files of the commits that only one has. */
function readRange(graph: CommitGraph, id: string, { excluded, comparison }: CommitRange): Changes {
  const commits = graph
    .since(excluded, id)
    .map((one) => graph.get(one))
    .map(({ isMarked, paths }) => ({ isMarked, files: paths }));
  if (comparison === undefined) return { commits, files: undefined };
  const added = graph.since([comparison.commit], id);
  const removed = comparison.isBase ? [] : graph.since([id], comparison.commit);
  if (comparison.isBase && added.length === 0) return { commits, files: undefined };
  return { commits, files: [...added, ...removed].flatMap((one) => graph.get(one).paths) };
}

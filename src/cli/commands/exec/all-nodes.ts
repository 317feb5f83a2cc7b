/** `skein exec --all-nodes`: follows the run, and reports its output, files and failures by node. */
import path from 'node:path';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { formatCount } from '../../../core/text/count.ts';
import type { ModuleJson, RunJson } from '../../../http/views/runs.ts';
import { availableRun } from '../../client/available.ts';
import { exitCodes, EXEC_FAILED } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { deliverByNode, nodeItems } from './delivery/node-results.ts';
import { exitCodeOf, withoutItemName } from './outcome.ts';
import type { Job, Session } from './session.ts';
import { cancelRun, watchRun } from './watch.ts';
import { labelledStdout } from './delivery/stdout.ts';

/** Returns the exit code. */
export async function followAllNodes(
  { io, client, signal, delivery }: Session,
  { invocation, flags, plan }: Job,
  spec: RunSpec,
  runId: string,
): Promise<number> {
  const first = await availableRun(client, runId, { query: { consistency: 'strong' } });
  const tasks = nodeItems(first).map(({ node, module }, at) => ({
    module: module.name,
    item: { argument: node, number: at + 1 },
  }));
  const final = await watchRun(io, client, {
    ...invocation,
    runId,
    tasks,
    hasPackages: plan.packages !== undefined,
    isLocal: flags.local === true,
    signal,
    // A merge can give the nodes other positions, so results are taken only from the last view.
    onEnded: () => undefined,
  });
  const view = final ?? (await cancelRun(io, client, runId));
  const folder = `skein-${view.shortId}`;
  const { files, isComplete } = await deliverByNode(io, client, {
    view,
    spec,
    folder: path.join(io.cwd, folder),
    stagesIn: io.cwd,
    signal: delivery.staging.signal,
    onStdout: ({ node, write }) => write(labelledStdout(io, node)),
  });
  if (files > 0) say(io, `${formatCount(files, 'file')} went to ${folder}/, by node`);
  const code = reportNodes(io, view, flags.local !== true);
  if (final === undefined) return exitCodes.interrupted;
  return isComplete ? code : EXEC_FAILED;
}

function say(io: CliIo, text: string): void {
  line(io.stderr, `skein: ${oneLine(text)}`);
}

/** Names every node on which the command did not succeed, and returns the exit code. */
function reportNodes(io: CliIo, view: RunJson, canRerun: boolean): number {
  const items = nodeItems(view);
  const others = items.filter(({ module }) => module.phase !== 'succeeded');
  for (const { node, module } of others) say(io, `${node}: ${ending(module)}`);
  if (items.length === 0) say(io, `the command did not run: ${view.moduleList[0]!.note}`);
  else if (others.length > 0) {
    const count = `${items.length - others.length} of ${formatCount(items.length, 'node')}`;
    const rerun = canRerun ? `; to run the rest: skein runs rerun ${view.shortId} --failed` : '';
    say(io, `succeeded on ${count}${rerun}`);
  }
  if (view.phase === 'succeeded') return exitCodes.ok;
  const codes = others
    .filter(({ module }) => module.phase !== 'skipped')
    .map(({ module }) => exitCodeOf(module));
  return codes.includes(EXEC_FAILED) ? EXEC_FAILED : (codes[0] ?? EXEC_FAILED);
}

function ending(module: ModuleJson): string {
  const { phase, error, note } = module;
  return `${phase}: ${error === null ? note : withoutItemName(error.message, module)}`;
}

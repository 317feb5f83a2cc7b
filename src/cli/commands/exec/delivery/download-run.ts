/** Downloads the results of an `exec` run into a directory, as `skein exec` would have there. */
import { createWriteStream } from 'node:fs';
import path from 'node:path';
import { finished } from 'node:stream/promises';
import type { LeftoverAction } from '../../../../core/cell/spec/shares/result-identity.ts';
import type { RunSpec } from '../../../../core/cell/spec/types.ts';
import { formatCount } from '../../../../core/text/count.ts';
import type { RunJson } from '../../../../http/views/runs.ts';
import { TerminalOutput } from '../../../../terminal/output.ts';
import type { Client } from '../../../../client/client.ts';
import { backUpExisting } from '../../../download/backup-file.ts';
import { ensureDirectory } from '../../../../client/download/save-file.ts';
import { reportDelivered } from '../../../download/delivered.ts';
import { savingFiles } from '../../../download/saving-files.ts';
import { Trees } from '../../../../client/download/trees.ts';
import { exitCodes, type ExitCode } from '../../../exit-codes.ts';
import { line, type CliIo } from '../../../io.ts';
import { Batch } from '../batches/batch.ts';
import { moveFile } from './placer.ts';
import { Delivery } from './results.ts';
import { STDOUT } from '../invocation.ts';
import { OrderedStdout } from './stdout.ts';
import { storedCommand, storedLayout } from './stored-layout.ts';
import { runsOnEveryNode } from '../../../../core/cell/spec/lists/foreach-spec.ts';
import { deliverByNode } from './node-results.ts';

export { isExecSpec } from './stored-layout.ts';

interface ExecRun {
  readonly view: RunJson;
  readonly spec: RunSpec;
  readonly folder: string;
  /** The modules and items to download, by default all. */
  readonly only?: ReadonlySet<string> | undefined;
  readonly leftovers?: LeftoverAction | undefined;
}

export async function downloadExecRun(io: CliIo, client: Client, run: ExecRun): Promise<ExitCode> {
  const { view, spec, folder, only } = run;
  if (spec.modules.some(runsOnEveryNode)) return downloadByNode(io, client, run);
  const batch = new Batch();
  const delivery = new Delivery({ io, client, batch, home: folder, isConfined: true });
  const saveStdout = async (numbers: readonly number[]): Promise<void> => {
    const { staging } = delivery;
    await ensureDirectory(staging.directory);
    const staged = staging.newPath();
    const file = createWriteStream(staged).on('error', () => undefined);
    const target = { ...io, stdout: new TerminalOutput(file) };
    await new OrderedStdout(target, client, batch, numbers, staging.signal)
      .finish()
      .finally(() => file.end());
    await finished(file);
    await placeStdout(io, staged, path.join(folder, `skein-${view.shortId}`, STDOUT));
  };
  return savingFiles(io, async ({ signal }) => {
    const layout = await storedLayout(view.runId, spec, folder, new Trees(client, signal));
    delivery.begin(layout);
    const modules = view.moduleList.filter(({ name }) => only?.has(name) !== false);
    const kept = modules.filter(({ delivered }) => delivered === undefined);
    await delivery.complete(kept.filter(({ status }) => /completed|failed/.test(status)));
    const numbers = layout.tasks.map(({ number }) => number).filter((at) => batch.ended.has(at));
    if (numbers.some((number) => batch.ended.get(number)!.stdout !== undefined))
      await saveStdout(numbers);
    await delivery.sweep({ action: run.leftovers, command: storedCommand(spec, layout) });
    delivery.report();
    line(io.stderr, `Downloaded ${formatCount(batch.results.size, 'file')} to ${folder}`);
    const hasDelivered = reportDelivered(io, view, modules);
    return delivery.hasLostResults || hasDelivered ? exitCodes.runFailed : exitCodes.ok;
  }).finally(() => delivery.close());
}

/** Saves each node's files in a directory of its own, and its standard output beside that. */
function downloadByNode(io: CliIo, client: Client, run: ExecRun): Promise<ExitCode> {
  const { folder } = run;
  return savingFiles(io, async ({ signal }) => {
    const { files, isComplete } = await deliverByNode(io, client, {
      ...run,
      leftovers: run.leftovers ?? 'warn',
      stagesIn: folder,
      signal,
      async onStdout({ directory, staging, write }) {
        await ensureDirectory(staging.directory);
        const staged = staging.newPath();
        await write(createWriteStream(staged));
        // No node's directory has a `+` in its name.
        await placeStdout(io, staged, `${directory}+${STDOUT}`);
      },
    });
    line(io.stderr, `Downloaded ${formatCount(files, 'file')} to ${folder}`);
    return isComplete ? exitCodes.ok : exitCodes.runFailed;
  });
}

async function placeStdout(io: CliIo, staged: string, saved: string): Promise<void> {
  if ((await backUpExisting(io, staged, saved)) !== 'same') await moveFile(staged, saved);
  line(io.stderr, `Standard output is in ${saved}`);
}

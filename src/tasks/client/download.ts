/** Saves the files of a run under the paths that `skein run --out` gives them. */
import type { Client } from '../../client/client.ts';
import { distinctNames } from '../../client/download/distinct-names.ts';
import { saveAll, targetOf } from '../../client/download/download.ts';
import { ensureDirectory, FileSaver } from '../../client/download/save-file.ts';
import { Trees } from '../../client/download/trees.ts';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { usageError } from '../../errors.ts';
import type { RunJson } from '../../http/views/runs.ts';
import { finalArtifacts, layOutResults } from '../../io/results/layout.ts';
import { resultOutputs, type ResultOutput } from '../../io/results/result-names.ts';
import { warnProcess } from '../../terminal/process-warning.ts';
import type { DownloadOptions } from './types.ts';

const OUTPUTS_SHOWN_MAX = 20;

/** Returns the paths of the saved files. */
export async function downloadFiles(
  client: Client,
  { runId, moduleList }: RunJson,
  folder: string,
  options: DownloadOptions,
): Promise<string[]> {
  const stop = new AbortController();
  const signal = options.signal ? AbortSignal.any([stop.signal, options.signal]) : stop.signal;
  const spec: RunSpec = await client.call('GET /api/v1/runs/{run}/spec', { run: runId, signal });
  const outputs = selectOutputs(spec, options);
  const artifacts = finalArtifacts(spec, moduleList, outputs);
  const trees = new Trees(client, signal);
  await trees.load(artifacts.map(({ ref }) => ref));
  const listed = [];
  for (const artifact of artifacts)
    listed.push({ ...artifact, folders: [], ...(await trees.of(artifact.ref)) });
  const layout = layOutResults(spec, moduleList, listed, outputs);
  const files = layout.flatMap((tree) => tree.files);
  const folders = layout.flatMap((tree) => [...tree.links, ...tree.folders]);

  const io = { stderr: { write: warnProcess }, env: process.env, cwd: process.cwd() };
  await ensureDirectory(folder);
  const distinct = await distinctNames(io, folder, files, folders);
  const saver = new FileSaver(signal);
  try {
    await saveAll(
      { io, client, saver, folder, isQuiet: true },
      files.map(distinct),
      folders.map(distinct),
    );
  } finally {
    stop.abort();
    await saver.settled();
  }
  return files.map((file) => targetOf(folder, distinct(file)));
}

/** @throws SkeinError OPTION_INVALID */
function selectOutputs(spec: RunSpec, { task, output }: DownloadOptions): ResultOutput[] {
  if (task === undefined && output === undefined) return resultOutputs(spec);
  const all = spec.modules.flatMap((module, position) =>
    filesOf(module).outputs.map(({ name, pattern }) => ({
      task: module.name,
      module: position,
      output: name,
      pattern,
    })),
  );
  const selected = all
    .filter((one) => task === undefined || one.task === task)
    .filter((one) => output === undefined || one.output === output);
  if (selected.length > 0) return selected;
  const known = all.slice(0, OUTPUTS_SHOWN_MAX).map((one) => `${one.output} of ${one.task}`);
  throw usageError(
    `No output matches ${JSON.stringify({ task, output })}; the run has ${known.join(', ') || 'none'}`,
  );
}

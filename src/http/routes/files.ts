/** The routes that list and download the artifacts of a run. */
import {
  safeDirectoryName,
  moduleDirectories,
  selectModules,
  RUN_FILE,
} from '../../io/artifact-paths.ts';
import {
  archiveEntries,
  generatedEntry,
  resultEntries,
  sendArchive,
  treeOfRef,
} from '../server/archive.ts';
import { requireFiles } from '../auth/read-access.ts';
import { jsonChunks } from '../server/large-json.ts';
import { artifactsQuerySchema, presentArtifacts, runArtifactsSchema } from '../views/artifacts.ts';
import { lazyRunJson } from '../views/runs.ts';
import { runFilesQuerySchema } from '../server/schemas.ts';
import { finalArtifacts, layOutResults } from '../../io/results/layout.ts';
import { operation } from '../server/operation.ts';
import { pickModules } from '../views/lazy-reads.ts';

export const fileOperations = [
  operation('GET /api/v1/runs/{run}/artifacts', {
    summary: "List a run's artifacts, one page of modules at a time",
    role: 'viewer',
    showsFiles: true,
    query: artifactsQuerySchema,
    answer: runArtifactsSchema,
    handle: async ({ api }, { params, query: { module }, request }) => {
      requireFiles(request);
      const { runId, moduleList } = await api.withRun(
        params.run,
        { partial: true },
        async (view) => ({
          runId: view.runId,
          moduleList: await pickModules(view, ({ name, files, items }) =>
            Object.keys(files).length > 0 ? { name, files, items } : undefined,
          ),
        }),
      );
      // An unknown module selects the first page.
      const found = module?.includes(' (')
        ? await api.moduleOf(runId, module, { partial: true }).catch(() => undefined)
        : undefined;
      return presentArtifacts(moduleList, found?.name ?? module);
    },
  }),
  operation('GET /api/v1/runs/{run}/files', {
    summary: "Download a run's artifacts as a zip archive",
    role: 'viewer',
    showsFiles: true,
    description:
      'The archive contains `MODULE/OUTPUT/…` and `run.json`, unless `layout` is `final`. That layout fails with 410 if the run finished too long ago.',
    query: runFilesQuerySchema,
    answer: 'bytes',
    handle: async ({ api, blobs }, { params, query, request, reply }) => {
      requireFiles(request);
      const { module: wanted, layout, suffix } = query;
      const run = await api.run(params.run, { partial: true });
      const modules = await selectModules(run, wanted, async (name) =>
        api.moduleOf(run.runId, name, { partial: true, skipsAdvice: true }),
      );
      // A single root directory keeps the extracted files together.
      const root = `${safeDirectoryName(run.name)}-${run.shortId}`;
      const fileName = suffix === undefined ? root : `${root}-${suffix}`;
      if (layout === 'final') {
        const spec = await api.spec(run.runId);
        const selected = new Set(modules);
        return sendArchive(reply, blobs, fileName, async (signal) => {
          const artifacts = [];
          for (const artifact of finalArtifacts(spec, run.moduleList))
            artifacts.push({ ...artifact, ...(await treeOfRef(artifact.ref, blobs, signal)) });
          const trees = layOutResults(spec, run.moduleList, artifacts);
          return resultEntries(
            root,
            trees.filter(({ maker }) => selected.has(maker)),
          );
        });
      }
      const folders = moduleDirectories(run.moduleList);
      return sendArchive(reply, blobs, fileName, async (signal) => {
        const known: Buffer[] = [];
        for await (const part of jsonChunks(lazyRunJson(run))) known.push(part);
        const files = [generatedEntry(`${root}/${RUN_FILE}`, Buffer.concat(known))];
        for (const { name, files: outputs } of modules)
          for (const [output, ref] of Object.entries(outputs)) {
            const folder = `${root}/${folders.get(name)!}/${safeDirectoryName(output)}`;
            for (const file of await archiveEntries(folder, ref, blobs, signal)) files.push(file);
          }
        return files;
      });
    },
  }),
];

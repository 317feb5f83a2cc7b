/** The Artifacts tab of a run: the artifacts of all its modules. */
import { useMemo } from 'preact/hooks';
import type { ModuleListJson } from '../../../io/http/views/runs.ts';
import { useJson } from '../../api/use-json.tsx';
import { amount, bytes } from '../../ui/format.ts';
import { Icon } from '../../ui/icon.tsx';
import { Empty } from '../../ui/layout.tsx';
import type { RunModel } from '../run-model.ts';
import { changes } from '../run-store.ts';
import { ArtifactBrowser } from './artifact-browser.tsx';

/** The list of a run in progress is loaded again at most this many times. */
const RELOADS_MAX = 50;

export function RunArtifacts({ model }: { model: RunModel }) {
  void changes.value;
  const { running, ready, waiting, done, failed } = model.counts;
  const isOver = running + ready + waiting === 0;
  const version = isOver ? -1 : Math.floor(((done + failed) * RELOADS_MAX) / model.size);
  const path = `runs/${model.runId}`;
  const { value, problem } = useJson<ModuleListJson>(`${path}/modules`, version);
  const groups = useMemo(
    () =>
      (value?.modules ?? [])
        .filter(({ files, items }) => items === null && Object.keys(files).length > 0)
        .map(({ name, files }) => ({
          name,
          files,
          title: model.titles[model.positionOf(name) ?? -1] ?? name,
        })),
    [value],
  );
  if (problem !== undefined)
    return (
      <Empty icon="warning" title="The artifacts could not be loaded">
        {problem}
      </Empty>
    );
  if (value === undefined) return <p aria-busy="true" />;
  if (groups.length === 0)
    return (
      <Empty icon="box" title={isOver ? 'No artifacts' : 'No artifacts yet'}>
        The files that a module lists under <code>outputs</code> appear here when it finishes.
      </Empty>
    );
  const all = groups.flatMap(({ files }) => Object.values(files));
  const count = all.reduce((sum, each) => sum + (each.kind === 'tree' ? each.count : 1), 0);
  return (
    <>
      <div class="row wrap">
        <span class="soft grow">
          {amount(count, 'file')}, {bytes(all.reduce((sum, { size }) => sum + size, 0))}
        </span>
        <a class="button small" href={`/api/v1/${path}/files?layout=final`} download>
          Download results
        </a>
        <a class="button small" href={`/api/v1/${path}/files`} download>
          <Icon name="download" />
          Download all artifacts
        </a>
      </div>
      <div class="browser-frame">
        <section class="card browser" aria-label="Artifacts">
          <ArtifactBrowser groups={groups} />
        </section>
      </div>
    </>
  );
}

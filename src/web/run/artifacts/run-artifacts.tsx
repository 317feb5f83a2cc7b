/** The Artifacts tab of a run: the artifacts of all its modules. */
import { useRef } from 'preact/hooks';
import { grouped, groupedCount } from '../../../core/text/count.ts';
import { shortSize } from '../../../core/text/size.ts';
import type { RunArtifactsJson } from '../../../http/views/artifacts.ts';
import { apiUrl } from '../../api/api.ts';
import { useQuery, type Loaded } from '../../api/use-query.ts';
import { query, setQuery } from '../../route.ts';
import { Icon } from '../../ui/icon.tsx';
import { Empty } from '../../ui/layout.tsx';
import type { RunModel } from '../run-model.ts';
import { changes } from '../run-store.ts';
import { ArtifactBrowser } from './artifact-browser.tsx';

/** The list of a run in progress is loaded again at most this many times. */
const RELOADS_MAX = 50;
const NAME_PARTS_MAX = 64;

export function RunArtifacts({ model }: { model: RunModel }) {
  void changes.value;
  const { running, ready, waiting, done, failed } = model.counts;
  const isOver = running + ready + waiting === 0;
  const version = isOver ? -1 : Math.floor(((done + failed) * RELOADS_MAX) / model.size);
  const run = model.runId;
  const { value, error } = usePage(model, version);
  const groups = (value?.modules ?? []).map((module) => ({
    ...module,
    title: model.titles[model.positionOf(module.name) ?? -1] ?? module.name,
  }));
  if (error !== '')
    return (
      <Empty icon="warning" title="The artifacts could not be loaded">
        {error}
      </Empty>
    );
  if (value === undefined) return <p aria-busy="true" />;
  if (groups.length === 0)
    return (
      <Empty icon="box" title={isOver ? 'No artifacts' : 'No artifacts yet'}>
        The files that a module lists under <code>outputs</code> appear here when it finishes.
      </Empty>
    );
  return (
    <>
      <div class="row wrap">
        <span class="soft grow artifact-total">
          {groupedCount(value.files, 'file')}, {shortSize(value.size)}
        </span>
        {groups.length < value.count ? <Pages page={value} /> : null}
        <a
          class="button small"
          href={apiUrl('runs/{run}/files', { run, layout: 'final', suffix: 'results' })}
          download
        >
          Download results
        </a>
        <a class="button small" href={apiUrl('runs/{run}/files', { run })} download>
          <Icon name="download" />
          Download all artifacts
        </a>
      </div>
      <div class="browser-frame">
        <section class="card browser" aria-label="Artifacts">
          <ArtifactBrowser key={value.offset} groups={groups} />
        </section>
      </div>
    </>
  );
}

/** Loads the page that has the selected file. Selecting another file on it loads nothing. */
function usePage(model: RunModel, version: number): Loaded<RunArtifactsJson> {
  const parts = query('file').split('/', NAME_PARTS_MAX);
  // The name of a module may itself contain slashes.
  const wanted = parts
    .map((_, index) => parts.slice(0, index).join('/'))
    .findLast((name) => model.positionOf(name) !== undefined);
  const page = useRef<{ module: string; value?: RunArtifactsJson | undefined }>({
    module: '',
  }).current;
  const isLoaded =
    wanted === undefined
      ? page.value?.offset === 0
      : page.value?.modules.some(({ name }) => name === wanted) === true;
  if (!isLoaded) page.module = wanted ?? '';
  const fields = { run: model.runId, module: page.module };
  const loaded = useQuery('runs/{run}/artifacts', fields, { version });
  page.value = loaded.value;
  return loaded;
}

function Pages({ page: { count, offset, modules, previous, next } }: { page: RunArtifactsJson }) {
  const buttons = [
    ['Previous modules', 'left', previous],
    ['Next modules', 'right', next],
  ] as const;
  return (
    <div class="row">
      <span class="muted small num">
        Modules {grouped(offset + 1)}–{grouped(offset + modules.length)} of {grouped(count)}
      </span>
      {buttons.map(([label, icon, module]) => (
        <button
          key={label}
          type="button"
          class="button square small"
          aria-label={label}
          title={label}
          disabled={module === null}
          onClick={() => setQuery({ file: `${module}/` })}
        >
          <Icon name={icon} />
        </button>
      ))}
    </div>
  );
}

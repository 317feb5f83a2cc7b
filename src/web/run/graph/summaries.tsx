/** The cards with the Markdown that a run's modules wrote to `$SKEIN_SUMMARY`. */
import { useSignal } from '@preact/signals';
import { grouped } from '../../../core/text/count.ts';
import { shortSize } from '../../../core/text/size.ts';
import { apiFetch, apiUrl } from '../../api/api.ts';
import { useLoaded } from '../../api/use-query.ts';
import { Markdown } from '../artifacts/markdown.tsx';
import { SUMMARIES_PER_PAGE, type RunModel, type TabProps } from '../run-model.ts';

type Summary = NonNullable<TabProps['table']['summaries']>[number];

/** A larger summary is rendered only on request, because that can block the page. */
const OPEN_BYTES_MAX = 32 * 1024;

export function Summaries({
  model,
  summaries,
}: {
  model: RunModel;
  summaries: readonly Summary[];
}) {
  const shown = useSignal(SUMMARIES_PER_PAGE);
  const rest = summaries.length - shown.value;
  return (
    <>
      {summaries.slice(0, shown.value).map((summary) => (
        <Card
          key={`${summary.module} ${summary.cid}`}
          name={model.titles[summary.module]!}
          summary={summary}
        />
      ))}
      {rest > 0 ? (
        <button type="button" class="button" onClick={() => (shown.value += SUMMARIES_PER_PAGE)}>
          Show more summaries ({grouped(rest)} left)
        </button>
      ) : null}
    </>
  );
}

function Card({ name, summary: { cid, size } }: { name: string; summary: Summary }) {
  const isOpen = useSignal(size <= OPEN_BYTES_MAX);
  return (
    <section class="card" aria-label={`Summary of ${name}`}>
      <div class="artifact-preview-head">
        <b class="clip">
          Summary of <bdi>{name}</bdi>
        </b>
        <button
          type="button"
          class="button small push"
          aria-expanded={isOpen.value}
          onClick={() => (isOpen.value = !isOpen.value)}
        >
          {isOpen.value ? 'Hide' : `Show (${shortSize(size)})`}
        </button>
      </div>
      {isOpen.value ? <Content cid={cid} /> : null}
    </section>
  );
}

function Content({ cid }: { cid: string }) {
  const load = async (signal: AbortSignal): Promise<string> =>
    (await apiFetch(apiUrl('blobs/{cid}/content', { cid }), { signal })).text();
  const { value, error } = useLoaded(load, { key: cid });
  if (value === undefined)
    return (
      <p class="browser-note">
        {error === '' ? 'Loading…' : `The summary could not be loaded: ${error}`}
      </p>
    );
  return (
    <div class="artifact-content" tabIndex={0}>
      <Markdown text={value} />
    </div>
  );
}

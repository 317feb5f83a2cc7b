/** The card of the selected item, which opens it and downloads its artifacts. */
import { groupedCount } from '../../../core/text/count.ts';
import { shortSize } from '../../../core/text/size.ts';
import { apiUrl } from '../../api/api.ts';
import { setQuery } from '../../route.ts';
import { Icon } from '../../ui/icon.tsx';
import { useModule } from '../use-module.ts';
import { ItemIcon, statusOf, type Items } from './item-status.tsx';
import type { Row } from './sweep.ts';

export function SelectedItem({ row, items }: { row: Row; items: Items }) {
  const { runId, titles } = items.model;
  const { status, word } = statusOf(items, row);
  const { value } = useModule(runId, row.name, status);
  const artifacts = Object.values(value?.files ?? {});
  const [first] = artifacts;
  const file = artifacts.length === 1 && first?.kind !== 'tree' ? first : undefined;
  const what = file?.name ?? groupedCount(artifacts.length, 'artifact');
  const size = artifacts.reduce((sum, each) => sum + each.size, 0);
  const href =
    file === undefined
      ? apiUrl('runs/{run}/files', { run: runId, module: row.name })
      : apiUrl('blobs/{cid}/content', { cid: file.cid, name: file.name });
  return (
    <section class="card card-body row roomy" aria-label="Selected item">
      <ItemIcon row={row} items={items} />
      <p class="grow">
        <b>
          <bdi>{titles[items.model.positionOf(row.name) ?? -1] ?? row.name}</bdi>
        </b>
        <span class="sub">
          {first === undefined ? (
            word
          ) : (
            <>
              <bdi>{what}</bdi>, {shortSize(size)}
            </>
          )}
        </span>
      </p>
      {first === undefined ? null : (
        <a
          class="button square small"
          href={href}
          download
          aria-label={`Download ${what}`}
          title={`Download ${what}`}
        >
          <Icon name="download" />
        </a>
      )}
      <button
        type="button"
        class="button small"
        onClick={() => setQuery({ module: row.name }, true)}
      >
        Open
      </button>
    </section>
  );
}

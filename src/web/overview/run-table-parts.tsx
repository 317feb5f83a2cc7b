/** The parts that the tables of retained and of expired runs share. */
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { query, setQuery } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Link } from '../ui/components.tsx';
import { Icon, type IconName } from '../ui/icon.tsx';

export const triggerKinds = new Map<string, readonly [text: string, icon: IconName]>([
  ['schedule', ['Schedule', 'calendar']],
  ['webhook', ['Webhook', 'hook']],
  ['files', ['Folder', 'folder']],
  ['manual', ['Manual', 'play']],
]);

/** The cursor of the page before each visited page. The API only pages forwards. */
const previousCursors = new Map<string, string>();

export function Pager({ nextCursor }: { nextCursor: string | null }) {
  const cursor = query('cursor');
  const turnTo = (to: string): void => {
    setQuery({ cursor: to }, true);
    document.querySelector('.page')?.scrollTo(0, 0);
  };
  const next = (): void => {
    if (nextCursor === cursor) return;
    previousCursors.set(nextCursor!, cursor);
    turnTo(nextCursor!);
  };
  return (
    <div class="actions">
      <Button
        class="small"
        disabled={cursor === ''}
        onClick={() => turnTo(previousCursors.get(cursor) ?? '')}
      >
        {cursor === '' || previousCursors.has(cursor) ? 'Previous' : 'Newest'}
      </Button>
      <Button class="small" disabled={nextCursor === null} onClick={next}>
        Next
      </Button>
    </div>
  );
}

export function StartedBy({
  run: { name, rerunOf, trigger, startedBy },
}: {
  run: Pick<RunSummaryJson, 'name' | 'rerunOf' | 'trigger' | 'startedBy'>;
}) {
  const kind = trigger?.kind ?? 'manual';
  const [text, icon] = triggerKinds.get(kind) ?? [kind, 'play'];
  const detail = kind === 'manual' ? startedBy : trigger?.name;
  return (
    <span class="row" title={startedBy}>
      <Icon name={rerunOf === '' ? icon : 'rerun'} class="muted" />
      {rerunOf === '' ? text : 'Re-run'}
      {rerunOf === '' ? (
        <span class="muted clip">{detail !== name && detail}</span>
      ) : (
        <Link to={`/runs/${rerunOf}`} class="muted clip">
          of {rerunOf.split('-')[0]}
        </Link>
      )}
    </span>
  );
}

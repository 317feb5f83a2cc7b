/** The Audit log page: who changed what, newest first. */
import { useSignal } from '@preact/signals';
import { auditedRun, auditSentenceParts } from '../../core/text/audit.ts';
import { groupedCount } from '../../core/text/count.ts';
import { capitalized } from '../../core/text/phrase.ts';
import type { AuditJson } from '../../http/routes/access.ts';
import { get, nodeNow, nonEmpty } from '../api/api.ts';
import { now } from '../api/cluster.ts';
import { useLoaded } from '../api/use-query.ts';
import { can, whyNot } from '../api/viewer.ts';
import { query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { Link } from '../ui/components.tsx';
import { dayAndTime } from '../ui/day-and-time.ts';
import { Choice, optionsOf, periods, setFilter } from '../ui/filters.tsx';
import { Card, Empty, Page, PageHeader } from '../ui/layout.tsx';
import { REFRESH_MS } from './section.tsx';

type Entry = AuditJson['entries'][number];

const ROWS_FIRST = 100;
const ROWS_MAX = 3200;

export function AuditLog() {
  return (
    <Page class="audit">
      <PageHeader
        title="Audit log"
        note="Every change made through the API, the CLI or this page"
      />
      {can('admin') ? (
        <Entries />
      ) : (
        <Card>
          <Empty icon="lock" title="Hidden from your role">
            {whyNot('admin')}
          </Empty>
        </Card>
      )}
    </Page>
  );
}

function Entries() {
  const limit = useSignal(ROWS_FIRST);
  const filter = { by: query('by'), action: query('action') };
  const periodMs = periods.get(query('since'))?.[1];
  const load = () => {
    const since = periodMs === undefined ? '' : new Date(nodeNow() - periodMs).toISOString();
    return get('audit', nonEmpty({ ...filter, since, limit: limit.value }));
  };
  const { value, error } = useLoaded(load, {
    key: JSON.stringify([filter, periodMs]),
    everyMs: REFRESH_MS,
    restFactor: 10,
    version: limit.value,
  });
  const entries = value?.entries ?? [];
  const isFiltered = filter.by !== '' || filter.action !== '' || periodMs !== undefined;
  const users = entries.map(({ by }) => by);
  const actions = entries.flatMap(({ action }) => [action.split('.')[0]!, action]);
  return (
    <>
      <div class="row wrap" role="group" aria-label="Filters">
        <Choice name="by" label="User" any="All users" options={optionsOf('by', users)} />
        <Choice
          name="action"
          label="Action"
          any="All actions"
          options={optionsOf('action', actions).map(([value]) => [value, [actionLabel(value)]])}
        />
        <Choice name="since" label="Time range" any="Any time" options={[...periods]} />
      </div>
      <Card>
        {value === undefined ? (
          <Empty title={error === '' ? 'Loading…' : 'The audit log could not be loaded'}>
            {error}
          </Empty>
        ) : entries.length === 0 ? (
          <Empty icon="search" title={isFiltered ? 'No matching changes' : 'No changes yet'}>
            {isFiltered && (
              <Button onClick={() => setFilter({ by: '', action: '', since: '' })}>
                Clear filters
              </Button>
            )}
          </Empty>
        ) : (
          <>
            <Table entries={entries} />
            <footer class="card-foot">
              {groupedCount(entries.length, 'change')}
              {entries.length === ROWS_MAX && '. To see older ones, use a filter.'}
              {error && `. This list may be out of date. ${error}`}
              {entries.length === limit.value && limit.value < ROWS_MAX && (
                <Button
                  class="small push"
                  onClick={() => (limit.value = Math.min(ROWS_MAX, 2 * limit.value))}
                >
                  Show more
                </Button>
              )}
            </footer>
          </>
        )}
      </Card>
    </>
  );
}

/** Turns `triggers.cancelBackfill` into "Triggers: cancel backfill". */
function actionLabel(action: string): string {
  const words = action
    .replace(/\.put$/, '.set')
    .replace('.', ': ')
    .replaceAll(/[.-]|(?=[A-Z])/g, ' ');
  return capitalized(words.toLowerCase());
}

function Table({ entries }: { entries: readonly Entry[] }) {
  return (
    <table class="table dense changes" aria-label="Changes">
      <thead>
        <tr>
          <th>Time</th>
          <th>Change</th>
          <th>From</th>
        </tr>
      </thead>
      <tbody>
        {entries.map((entry, at) => (
          <Row key={at} entry={entry} />
        ))}
      </tbody>
    </table>
  );
}

function Row({ entry }: { entry: Entry }) {
  const { at, by, action, address, node, runDeleted = false } = entry;
  const [before, target, after] = auditSentenceParts(entry);
  const hasPage = auditedRun(entry) !== undefined && !runDeleted;
  return (
    <tr>
      <td title={at ?? ''}>{dayAndTime(at, now.peek())}</td>
      <td class="of-change" title={`${action} ${entry.target}`}>
        <b dir="auto">{by}</b> {before}
        <bdi>
          {hasPage ? (
            <Link class="link" to={`/runs/${entry.target}`}>
              {target}
            </Link>
          ) : (
            target
          )}
        </bdi>
        {after} {runDeleted && action !== 'runs.delete' && <span class="tag">Deleted</span>}
      </td>
      <td class="muted">{[address, node].filter(Boolean).join(' via ')}</td>
    </tr>
  );
}

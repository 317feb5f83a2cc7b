/** The Triggers page: schedules, repositories, webhooks and watched directories. */
import { useSignal } from '@preact/signals';
import { grouped } from '../../core/text/count.ts';
import type { TriggerSummaryJson } from '../../features/triggers/http/trigger-views.ts';
import { useQuery } from '../api/use-query.ts';
import { query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { Banner, Card, Empty, Page, PageHeader, Tabs } from '../ui/layout.tsx';
import { lazy } from '../ui/lazy.tsx';
import { settingsOf } from './history.tsx';
import { TriggerDetails } from './trigger-details.tsx';
import { triggerKinds, type TriggerKind } from './trigger-kinds.tsx';
import { TriggerTable } from './trigger-table.tsx';

const REFRESH_MS = 2000;
/** Each row loads its own history, so long lists are shown in parts. */
const ROWS_STEP = 20;

const FormPart = lazy(() => import('./trigger-form.tsx'));

export function TriggersPage() {
  const edit = query('edit');
  if ((edit === '' && query('new') === '') || query('tab') === 'repositories')
    return <TriggerList />;
  const kind = triggerKinds.find(({ id }) => id === query('tab')) ?? triggerKinds[0]!;
  return (
    <FormPart>{({ TriggerForm }) => <TriggerForm key={edit} kind={kind} edit={edit} />}</FormPart>
  );
}

function TriggerList() {
  const { value, error } = useQuery('triggers', {}, { everyMs: REFRESH_MS });
  const all = value?.triggers ?? [];
  const of = (kind: TriggerKind) => all.filter((trigger) => kind.includes(settingsOf(trigger)));
  const kind =
    triggerKinds.find(({ id }) => id === query('tab')) ??
    triggerKinds.find((each) => of(each).some(isNamedInUrl)) ??
    triggerKinds[0]!;
  const tabs = triggerKinds
    .filter((each) => each.id !== 'other' || each === kind || of(each).length > 0)
    .map((each) => ({ ...each, to: `?tab=${each.id}`, count: value && of(each).length }));
  return (
    <Page>
      <PageHeader title="Triggers">
        {kind.id !== 'repositories' && (
          <Button class="primary" icon="plus" role="runner" to={`/triggers?tab=${kind.id}&new=1`}>
            New {kind.noun}
          </Button>
        )}
      </PageHeader>
      <Tabs label="Kinds of triggers" tabs={tabs} current={kind.id} />
      {error === '' ? null : (
        <Banner
          state="warning"
          title={value ? 'This list may be out of date' : 'The list could not be loaded'}
        >
          {error}
        </Banner>
      )}
      {value && query('trigger') !== '' && !all.some(isNamedInUrl) && (
        <Banner state="warning" title="This trigger does not exist">
          There is no trigger <code>{query('trigger')}</code>. It may have been removed.
        </Banner>
      )}
      {value ? (
        <Triggers key={kind.id} kind={kind} triggers={of(kind)} />
      ) : (
        error === '' && <Empty title="Loading…" />
      )}
    </Page>
  );
}

function isNamedInUrl({ id, name }: TriggerSummaryJson): boolean {
  return [id, name].includes(query('trigger'));
}

function Triggers({
  kind,
  triggers,
}: {
  kind: TriggerKind;
  triggers: readonly TriggerSummaryJson[];
}) {
  const limit = useSignal(ROWS_STEP);
  const selected = query('trigger') === '' ? triggers[0] : triggers.find(isNamedInUrl);
  if (triggers.length === 0)
    return (
      <Card>
        <Empty icon={kind.icon} title={`No ${kind.plural} yet`}>
          <InlineCodeText text={kind.about} />
        </Empty>
      </Card>
    );
  const shown = triggers.filter((trigger, at) => at < limit.value || trigger === selected);
  return (
    <>
      <Card>
        <TriggerTable kind={kind} triggers={shown} selected={selected} />
        {shown.length < triggers.length ? (
          <div class="card-foot">
            {grouped(shown.length)} of {grouped(triggers.length)}
            <Button class="small push" onClick={() => (limit.value += ROWS_STEP)}>
              Show more
            </Button>
          </div>
        ) : null}
      </Card>
      {selected && <TriggerDetails key={selected.id} kind={kind} trigger={selected} />}
    </>
  );
}

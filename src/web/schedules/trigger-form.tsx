/** The page that creates or edits a trigger. It shares its editor and parameters with New run. */
import { useSignal, type Signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { TriggerJson } from '../../features/triggers/http/trigger-views.ts';
import type { PipelineCheckJson } from '../../http/views/pipelines.ts';
import { errorText } from '../api/api.ts';
import { now } from '../api/cluster.ts';
import type { Submission } from '../api/submit.ts';
import { can, whyNot } from '../api/viewer.ts';
import { example } from '../new-run/example.ts';
import {
  check,
  discardEdit,
  fill,
  formValues,
  keptParams,
  isStarting,
  openForm,
  start,
  startBlocker,
  text,
  typeText,
  hasUnsavedWork,
} from '../new-run/new-run-model.ts';
import { ParamForm, PipelineCard } from '../new-run/pipeline-form.tsx';
import { RunPreview } from '../new-run/preview.tsx';
import { SourceCard } from '../new-run/source-card.tsx';
import { go, guardLeaving } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { dayAndTime } from '../ui/day-and-time.ts';
import { zoneSuffix } from '../ui/format.ts';
import { Banner, Card, Empty, Page, PageHeader } from '../ui/layout.tsx';
import { toast } from '../ui/toasts.tsx';
import { cronText } from './cron-text.ts';
import { folderKey, scheduleKey, WEBHOOK_KEY, withKey } from './on-key.ts';
import { loadTrigger, saveTrigger } from './save-trigger.ts';
import type { TriggerKind } from './trigger-kinds.tsx';

const NAME = /^[A-Za-z0-9][\w.-]{0,62}$/;
const NIGHTLY = '0 3 * * *';
const crons = ['*/15 * * * *', '0 * * * *', NIGHTLY, '0 7 * * 1-5', '0 8 * * 1'];

/** @param edit The name or ID of the trigger to edit, or '' for a new one. */
export function TriggerForm({ kind, edit }: { kind: TriggerKind; edit: string }) {
  const { edited, problem } = useEdited(edit);
  const typedName = useSignal<string | undefined>(undefined);
  const known = check.value?.valid === true ? check.value : undefined;
  const name = edited?.name ?? typedName.value ?? check.value?.name ?? '';
  const blocker =
    startBlocker.value || blockerOf(name, edited || kind.id === 'other' ? undefined : kind, known);
  const save = async (submission: Submission): Promise<void> => {
    const { id, sameName, warning } = await saveTrigger(name, submission, edited);
    if (warning) toast(`Saved ${name}. ${warning.message}`, 'warning');
    else toast(`Saved ${name}`);
    fill();
    go('/triggers', { trigger: sameName.length === 0 ? name : id });
  };
  return (
    <Page class="new-run">
      <PageHeader
        title={edit === '' ? `New ${kind.noun}` : `Edit ${edited?.name ?? edit}`}
        note={
          edit === ''
            ? 'Paste a pipeline, drop its file here, or open its directory'
            : 'Its history is kept, and runs in progress continue'
        }
      >
        <Button to={`/triggers?tab=${kind.id}&trigger=${encodeURIComponent(edit)}`}>Cancel</Button>
      </PageHeader>
      {can('runner') ? null : (
        <Banner state="info" title={`You cannot save a ${kind.noun}`}>
          {whyNot('runner')}
        </Banner>
      )}
      {known?.on?.warning && (
        <Banner state="warning" title="Commits will not start this trigger">
          <InlineCodeText text={known.on.warning} />
        </Banner>
      )}
      {edit !== '' && edited === undefined ? (
        <Empty title={problem === '' ? 'Loading…' : `${edit} cannot be edited`}>
          <InlineCodeText text={problem} />
        </Empty>
      ) : (
        <div class="columns">
          <div class="stack">
            <PipelineCard example={withKey(example, keyOf(kind, []))!} />
            <SourceCard />
          </div>
          <div class="stack">
            <Card title="Starts">
              {edited ? null : <NameField name={name} typed={typedName} />}
              {known?.on ? (
                <Causes on={known.on} name={name} />
              ) : (
                <Choices kind={kind} known={known} />
              )}
            </Card>
            <ParamForm
              blocker={blocker}
              onSubmit={async () => (blocker === '' ? start(save) : undefined)}
            >
              <Button
                type="submit"
                class="primary"
                role="runner"
                disabled={blocker !== '' || isStarting.value}
              >
                {isStarting.value ? 'Saving…' : `Save ${kind.noun}`}
              </Button>
            </ParamForm>
            {known && <RunPreview known={known} />}
          </div>
        </div>
      )}
    </Page>
  );
}

/** Opens the form, and fills it with the trigger to edit. */
function useEdited(edit: string): { edited?: TriggerJson; problem: string } {
  const state = useSignal<{ edited?: TriggerJson; problem: string }>({ problem: '' });
  useEffect(() => {
    let isOpen = true;
    openForm(edit === '' ? 'new trigger' : 'stored trigger');
    if (edit !== '')
      loadTrigger(edit).then(
        ({ trigger, text: stored }) => {
          if (!isOpen) return;
          const values = formValues(keptParams(trigger));
          fill({ text: stored, file: trigger.file ?? '', values, from: `triggers/${trigger.id}` });
          state.value = { edited: trigger, problem: '' };
        },
        (error: unknown) => (state.value = { problem: errorText(error) }),
      );
    // The draft of a new trigger is kept, so only an edit can be lost.
    const endGuard = guardLeaving(
      () => edit === '' || !hasUnsavedWork() || confirm('Discard your changes to this trigger?'),
    );
    return () => {
      endGuard();
      isOpen = false;
      discardEdit();
    };
  }, [edit]);
  return state.value;
}

/** @param required The kind of trigger that the pipeline must declare, if any. */
function blockerOf(
  name: string,
  required: TriggerKind | undefined,
  known: PipelineCheckJson | undefined,
): string {
  if (required && known?.on === undefined) return `Add a ${required.noun} first`;
  return NAME.test(name) ? '' : 'Enter a valid name';
}

function keyOf({ id }: TriggerKind, params: PipelineCheckJson['params']): string {
  if (id === 'folders') return folderKey(params);
  return { schedules: scheduleKey(NIGHTLY), webhooks: WEBHOOK_KEY, repositories: '', other: '' }[
    id
  ];
}

function NameField({ name, typed }: { name: string; typed: Signal<string | undefined> }) {
  return (
    <div class="card-body form-row">
      <label for="trigger-name">Name</label>
      <span class={name === '' || NAME.test(name) ? 'field' : 'field invalid'}>
        <input
          id="trigger-name"
          aria-describedby="about-trigger-name"
          value={name}
          disabled={!can('runner')}
          spellcheck={false}
          autocapitalize="off"
          onInput={({ currentTarget }) => (typed.value = currentTarget.value)}
        />
      </span>
      <p id="about-trigger-name" class="sub">
        Letters, digits, dots, dashes and underscores
      </p>
    </div>
  );
}

/** Offers to write an `on` key into a pipeline that has none. */
function Choices({ kind, known }: { kind: TriggerKind; known: PipelineCheckJson | undefined }) {
  if (known === undefined || kind.id === 'other') return <p class="card-foot">{kind.about}</p>;
  const choices =
    kind.id === 'schedules'
      ? crons.map((cron) => [cronText(cron)!, scheduleKey(cron)] as const)
      : [[`Add a ${kind.noun}`, keyOf(kind, known.params)] as const];
  const canInsert = withKey(text.value, '') !== undefined;
  return (
    <div class="card-body stack tight trigger-choices">
      <p class="soft">
        The pipeline has no <code>on</code> key yet.{' '}
        {canInsert ? 'Add one, and adjust it in the editor:' : 'In YAML, it looks like this:'}
      </p>
      {canInsert ? (
        <div class="row">
          {choices.map(([label, key]) => (
            <Button
              key={label}
              class="small"
              icon="plus"
              role="runner"
              disabled={/^on *:/m.test(text.value)}
              onClick={() => typeText(withKey(text.value, key)!)}
            >
              {label}
            </Button>
          ))}
        </div>
      ) : (
        <pre class="snippet">{keyOf(kind, known.params)}</pre>
      )}
    </div>
  );
}

function Causes({ on, name }: { on: NonNullable<PipelineCheckJson['on']>; name: string }) {
  const zones = on.schedule.map(({ timezone }) => timezone);
  const facts = [
    ...on.schedule.map(({ cron, timezone }) => [
      'Repeats',
      `${cronText(cron) ?? cron} (${timezone})`,
    ]),
    [
      'Next three',
      on.next.map((at) => dayAndTime(at, now.value) + zoneSuffix(at, zones)).join(', '),
    ],
    ['Address', on.webhook && `${location.origin}/hooks/${name}`],
    ['Watched directory', on.folder],
    ['Started by', on.schedule.length === 0 && !on.webhook && !on.folder ? 'Run now only' : ''],
    ['Set for each run', on.supplied.join(', ')],
  ].filter(([, value]) => value);
  return (
    <ul class="list configuration">
      {facts.map(([label, value]) => (
        <li key={`${label} ${value}`}>
          <span class="muted">{label}</span>
          <span>{value}</span>
        </li>
      ))}
    </ul>
  );
}

/** The dialog that starts a pipeline with parameters, from a trigger or from its latest run. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { TriggerJson } from '../../features/triggers/http/trigger-views.ts';
import type { HistoryRunJson } from '../../features/history/http/views.ts';
import { ApiError, errorText, get } from '../api/api.ts';
import type { Submission } from '../api/submit.ts';
import { useLoaded, useQuery } from '../api/use-query.ts';
import { rerun, write } from '../api/writes.tsx';
import {
  check,
  fill,
  formError,
  formParams,
  formValues,
  isStarting,
  keptParams,
  openForm,
  start,
  startBlocker,
  values,
} from '../new-run/new-run-model.ts';
import { ParamField } from '../new-run/param-field.tsx';
import { commitText } from '../overview/run-facts.ts';
import { go, query } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { changedParams } from './changed-params.ts';

/** The latest retained run is searched among this many. */
const RUNS_SEARCHED = 50;

/** Where the pipeline, its files and the first values of its parameters come from. */
interface Source {
  /** The value of `from` in a submission. */
  readonly from: string;
  readonly label: string;
  readonly load: () => Promise<Stored>;
  readonly trigger?: string;
}

interface Stored extends Pick<TriggerJson, 'params'> {
  readonly text: string | null;
  readonly file: string;
  /** The version of the trigger. A run has none, because it never changes. */
  readonly version?: string;
}

function triggerSource(known: TriggerJson): Source {
  const trigger = known.id;
  const load = async () => {
    const current = await get('triggers/{trigger}', { trigger });
    const { text } = current.on.repository
      ? { text: null }
      : await get('triggers/{trigger}/pipeline', { trigger });
    return {
      text,
      file: current.file ?? '',
      params: keptParams(current),
      version: current.version,
    };
  };
  const label = `${known.on.repository ? 'Default branch of' : 'Trigger'} ${known.name}`;
  return { from: `triggers/${trigger}`, label, load, trigger };
}

function runSource(known: HistoryRunJson): Source {
  const load = async () => {
    const stored = await get('runs/{run}/pipeline', { run: known.runId });
    return { text: stored.text, file: stored.file ?? '', params: keptParams(stored) };
  };
  const label = [`Run ${known.shortId}`, commitText(known)].filter(Boolean).join(' · ');
  return { from: known.runId, label, load };
}

export function RunNow(props: {
  pipeline: string;
  triggers: readonly TriggerJson[];
  onClose: () => void;
}) {
  const { pipeline, triggers, onClose } = props;
  const first = triggers.find(({ name }) => name === query('trigger')) ?? triggers[0];
  const chosen = useSignal(first ? triggerSource(first).from : '');
  const { value, error } = useQuery('history', { pipeline, limit: RUNS_SEARCHED });
  const latest = value?.runs.find(({ hasDetails }) => hasDetails);
  const sources = [...triggers.map(triggerSource), ...(latest ? [runSource(latest)] : [])];
  const source =
    chosen.value === '' && latest
      ? sources.at(-1)
      : sources.find(({ from }) => from === chosen.value);
  return (
    <Dialog title={`Run ${pipeline}`} class="new-run" onClose={onClose}>
      {sources.length > 0 && (
        <div class="form-row">
          <label for="run-source">Pipeline and files from</label>
          <span class="field">
            <select
              id="run-source"
              value={source?.from}
              onChange={(event) => (chosen.value = event.currentTarget.value)}
            >
              {sources.map(({ from, label }) => (
                <option key={from} value={from}>
                  {label}
                </option>
              ))}
            </select>
          </span>
        </div>
      )}
      {source ? (
        <Form key={source.from} source={source} onClose={onClose} />
      ) : (
        <>
          <p class="soft">
            {value
              ? 'No trigger or recent run has the file of this pipeline. Open it in New run.'
              : error || 'Loading…'}
          </p>
          <div class="actions">
            <Button onClick={onClose}>Cancel</Button>
            <Button to="/new">New run</Button>
          </div>
        </>
      )}
    </Dialog>
  );
}

function Form({ source, onClose }: { source: Source; onClose: () => void }) {
  const { from, trigger } = source;
  useEffect(() => openForm('run now'), []);
  const { value: loaded, error } = useLoaded(async (left) => {
    const { text, file, params, version } = await source.load();
    const initial = formValues(params);
    if (text !== null && !left.aborted) fill({ text, file, values: initial, from });
    return { hasText: text !== null, initial, version };
  }, {});
  const isEditable = loaded?.hasText === true && check.value?.valid === true;
  const isFixed = loaded !== undefined && (!loaded.hasText || check.value?.valid === false);
  const fire = async (params: NonNullable<Submission['params']>): Promise<void> => {
    // The run gets the stored value of every unchanged parameter, which must be the one shown.
    const body = { params, expectedVersion: loaded!.version! };
    const { runId } = await write('triggers/{trigger}:run', { trigger: trigger!, body }).catch(
      (cause: unknown) => {
        if (!(cause instanceof ApiError) || cause.code !== 'TRIGGER_CHANGED') throw cause;
        throw new Error(`The ${cause.message}. Open Run now again to see its parameters.`, {
          cause,
        });
      },
    );
    go(`/runs/${runId}`);
  };
  const submit = async (): Promise<void> => {
    if (isFixed) return trigger === undefined ? rerun(from) : fire({});
    if (trigger === undefined) return start();
    return start(async ({ params = {} }) =>
      fire(changedParams(params, values.value, loaded!.initial)),
    );
  };
  const problem = error || formError.value;
  return (
    <form
      class="stack"
      aria-label="Parameters"
      noValidate
      onSubmit={(event) => {
        event.preventDefault();
        if (isFixed || isEditable)
          submit().catch((thrown: unknown) => (formError.value = errorText(thrown)));
      }}
    >
      {isEditable && formParams.value.map((param) => <ParamField key={param.name} param={param} />)}
      {isEditable && formParams.value.length === 0 && (
        <p class="muted">There are no parameters to set.</p>
      )}
      {isFixed && (
        <p class="soft">
          The web UI cannot read the parameters of this pipeline, so it runs with the stored values.
        </p>
      )}
      {!isEditable && !isFixed && problem === '' && <p class="muted">Loading…</p>}
      {problem !== '' && (
        <p role="alert" class="reason">
          <InlineCodeText text={problem} />
        </p>
      )}
      <div class="actions">
        <span class="grow muted small" role="status">
          {isEditable && startBlocker.value}
        </span>
        <Button onClick={onClose}>Cancel</Button>
        <Button
          type="submit"
          class="primary"
          icon="play"
          role="runner"
          disabled={!isFixed && (!isEditable || startBlocker.value !== '' || isStarting.value)}
        >
          Start
        </Button>
      </div>
    </form>
  );
}

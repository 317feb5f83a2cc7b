/** The New run page: the pipeline editor, the parameter form and a preview of the run. */
import { useEffect } from 'preact/hooks';
import type { PipelineCheckJson } from '../../io/http/views/pipelines.ts';
import { RunPreview } from './preview.tsx';
import { runs } from '../api/cluster.ts';
import { Editor } from './editor.tsx';
import { example } from './example.ts';
import {
  prefillFromRun,
  check,
  sourceRunId,
  formError,
  isStarting,
  startBlocker,
  openFile,
  openForm,
  setText,
  start,
  text,
} from './new-run-model.ts';
import { ParamField } from './param-field.tsx';
import { Link } from '../ui/components.tsx';
import { query } from '../route.ts';
import { amount } from '../ui/format.ts';

const EARLIER_SHOWN = 5;

export function NewRun() {
  const from = query('from');
  useEffect(openForm, []);
  useEffect(() => {
    if (from !== '') void prefillFromRun(from);
  }, [from]);
  const known = check.value;
  return (
    <main class="new-run" onDragOver={dragged} onDrop={dropped}>
      <h1>New run</h1>
      {sourceRunId.value === '' ? null : (
        <p class="soft">
          Prefilled with the pipeline and parameters of run{' '}
          <Link to={`/runs/${sourceRunId.value}`}>
            <code>{sourceRunId.value.split('-')[0]}</code>
          </Link>
          .
        </p>
      )}
      <section class="part" aria-labelledby="pipeline">
        <div class="row">
          <h2 id="pipeline">Pipeline</h2>
          <label class="button">
            Open a file
            <input
              type="file"
              accept=".yaml,.yml,.json,.ts,.js"
              onChange={({ currentTarget }) => {
                const [chosen] = currentTarget.files ?? [];
                if (chosen !== undefined) void openFile(chosen);
                // Reset the input so that choosing the same file again, after editing it, fires
                // another change event.
                currentTarget.value = '';
              }}
            />
          </label>
          {text.value === '' ? (
            <button type="button" onClick={() => setText(example, '')}>
              Load an example
            </button>
          ) : null}
          <span class="soft">or drop a file here, or paste a pipeline</span>
        </div>
        <Editor
          text={text.value}
          problems={known?.problems ?? []}
          changed={(typed) => setText(typed)}
        />
        {known !== undefined && known.problemsCount > known.problems.length ? (
          <p class="soft">
            and {amount(known.problemsCount - known.problems.length, 'more error')}
          </p>
        ) : null}
      </section>
      {known?.valid === true ? <Form known={known} /> : null}
      {formError.value === '' ? null : (
        <p role="alert" class="reason">
          {formError.value}
        </p>
      )}
      {text.value === '' ? <Earlier /> : null}
    </main>
  );
}

/** Whether the drag targets a file input, which handles dropped files itself. */
function isForField({ target }: DragEvent): boolean {
  return target instanceof HTMLInputElement && target.type === 'file';
}

function dragged(event: DragEvent): void {
  if (!isForField(event)) event.preventDefault();
}

function dropped(event: DragEvent): void {
  if (isForField(event)) return;
  const [given] = event.dataTransfer?.files ?? [];
  if (given === undefined) return;
  event.preventDefault();
  void openFile(given);
}

function Form({ known }: { known: PipelineCheckJson }) {
  return (
    <form
      class="part"
      aria-label="Parameters"
      noValidate
      onSubmit={(event) => {
        event.preventDefault();
        void start();
      }}
    >
      {known.params.length === 0 ? null : <h2>Parameters</h2>}
      {known.params.map((param) => (
        <ParamField key={param.name} param={param} />
      ))}
      <RunPreview known={known} />
      <div class="row">
        <button type="submit" class="main" disabled={startBlocker.value !== '' || isStarting.value}>
          {isStarting.value ? 'Starting…' : 'Start'}
        </button>
        <span class="soft" role="status">
          {startBlocker.value}
        </span>
      </div>
    </form>
  );
}

function Earlier() {
  const ended = (runs.value ?? []).filter(({ finishedAt }) => finishedAt !== null);
  const newest = [...new Map(ended.toReversed().map((run) => [run.name, run])).values()];
  if (newest.length === 0) return null;
  return (
    <section class="part" aria-labelledby="earlier">
      <h2 id="earlier">Or start from a previous run</h2>
      <ul>
        {newest
          .toReversed()
          .slice(0, EARLIER_SHOWN)
          .map(({ name, shortId }) => (
            <li key={shortId}>
              <Link to={`/new?from=${shortId}`}>
                {name} <code>{shortId}</code>
              </Link>
            </li>
          ))}
      </ul>
    </section>
  );
}

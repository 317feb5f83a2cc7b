/** The New run page: the pipeline editor, the parameter form and a preview of the run. */
import { useEffect } from 'preact/hooks';
import type { PipelineCheckJson } from '../../io/http/views/pipelines.ts';
import { RunPreview } from './preview.tsx';
import { now, runs } from '../api/cluster.ts';
import { Editor } from './editor.tsx';
import { example } from './example.ts';
import {
  prefillFromRun,
  check,
  sourceRunId,
  formError,
  isStarting,
  startBlocker,
  file,
  openDirectory,
  openFile,
  setProject,
  openForm,
  setText,
  start,
  text,
} from './new-run-model.ts';
import { ParamField } from './param-field.tsx';
import { FileButton } from './file-button.tsx';
import { SourceCard } from './source-card.tsx';
import { can, whyNot } from '../api/viewer.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText, Link } from '../ui/components.tsx';
import { query } from '../route.ts';
import { ago, amount } from '../ui/format.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { Banner, Card, Empty, Page, PageHeader } from '../ui/layout.tsx';

const EARLIER_SHOWN = 5;

export function NewRun() {
  const from = query('from');
  useEffect(openForm, []);
  useEffect(() => {
    if (from !== '') void prefillFromRun(from);
  }, [from]);
  useEffect(() => {
    addEventListener('dragover', dragged);
    addEventListener('drop', dropped);
    return () => {
      removeEventListener('dragover', dragged);
      removeEventListener('drop', dropped);
    };
  }, []);
  const known = check.value;
  return (
    <Page class="new-run">
      <PageHeader
        title="New run"
        note="Paste a pipeline, drop its file here, or open its directory"
      />
      {can('runner') ? null : (
        <Banner state="info" title="You cannot start runs">
          {whyNot('runner')}
        </Banner>
      )}
      <div class="columns">
        <div class="stack">
          <PipelineCard />
          <SourceCard />
        </div>
        <div class="stack">
          <Form known={known?.valid === true ? known : undefined} />
          {known?.valid === true ? <RunPreview known={known} /> : null}
          {text.value === '' ? <Earlier /> : null}
        </div>
      </div>
    </Page>
  );
}

function PipelineCard() {
  const { problems = [], problemsCount = 0 } = check.value ?? {};
  const actions = (
    <>
      {text.value === '' ? (
        <Button class="small quiet" role="runner" onClick={() => setText(example, '')}>
          Load an example
        </Button>
      ) : null}
      <FileButton
        icon="file"
        input={{ accept: '.yaml,.yml,.json,.ts,.js' }}
        onChoose={([chosen]) => void openLooseFile(chosen!)}
      >
        Open a file
      </FileButton>
      <FileButton icon="folder" isDirectory onChoose={(files) => void openDirectory(files)}>
        Open a directory
      </FileButton>
    </>
  );
  return (
    <Card title="Pipeline" note={file.value} actions={actions}>
      <Editor text={text.value} problems={problems} changed={(typed) => setText(typed)} />
      {problemsCount > problems.length ? (
        <p class="card-foot">and {amount(problemsCount - problems.length, 'more error')}</p>
      ) : null}
      {sourceRunId.value === '' ? null : (
        <p class="card-foot">
          Prefilled with the pipeline and parameters of run{' '}
          <Link class="link" to={`/runs/${sourceRunId.value}`}>
            <b>{sourceRunId.value.split('-')[0]}</b>
          </Link>
        </p>
      )}
    </Card>
  );
}

/** Opens a single file. It may belong to another project, so the chosen directory is dropped. */
function openLooseFile(given: File): Promise<void> {
  setProject(undefined);
  return openFile(given);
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
  void openLooseFile(given);
}

function Form({ known }: { known: PipelineCheckJson | undefined }) {
  return (
    <Card title="Parameters">
      <form
        aria-label="Parameters"
        noValidate
        onSubmit={(event) => {
          event.preventDefault();
          void start();
        }}
      >
        {known === undefined ? (
          <Empty
            icon="settings"
            title={text.value === '' ? 'No pipeline yet' : 'No valid pipeline yet'}
          >
            Its parameters and a preview of the run appear here.
          </Empty>
        ) : (
          <div class="card-body stack">
            {known.params.map((param) => (
              <ParamField key={param.name} param={param} />
            ))}
            {known.params.length === 0 ? (
              <p class="muted">This pipeline has no parameters.</p>
            ) : null}
          </div>
        )}
        {formError.value === '' ? null : (
          <p role="alert" class="card-body reason">
            <InlineCodeText text={formError.value} />
          </p>
        )}
        <div class="card-foot">
          <span class="grow" role="status">
            {startBlocker.value}
          </span>
          <Button
            type="submit"
            class="primary"
            icon="play"
            role="runner"
            disabled={startBlocker.value !== '' || isStarting.value}
          >
            {isStarting.value ? 'Starting…' : 'Start'}
          </Button>
        </div>
      </form>
    </Card>
  );
}

function Earlier() {
  const ended = (runs.value ?? []).filter(({ finishedAt }) => finishedAt !== null);
  const newest = [...Map.groupBy(ended, ({ name }) => name).values()].map(([run]) => run!);
  if (newest.length === 0) return null;
  return (
    <Card title="Start from a previous run">
      <ul class="list">
        {newest.slice(0, EARLIER_SHOWN).map(({ name, shortId, phase, finishedAt }) => (
          <li key={shortId}>
            <StatusIcon state={phase} />
            <Link class="grow clip" to={`/new?from=${shortId}`}>
              <b>{name}</b> <span class="id">{shortId}</span>
            </Link>
            <span class="muted small">{ago(finishedAt, now.value)}</span>
          </li>
        ))}
      </ul>
    </Card>
  );
}

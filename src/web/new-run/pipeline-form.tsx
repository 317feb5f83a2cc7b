/** The pipeline editor and the parameter form, which New run and the trigger form share. */
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { groupedCount } from '../../core/text/count.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText, Link } from '../ui/components.tsx';
import { Card, Empty } from '../ui/layout.tsx';
import { Editor } from './editor.tsx';
import { FileButton } from './file-button.tsx';
import {
  beginReplacement,
  check,
  file,
  filesFrom,
  formError,
  formParams,
  hasUnsavedWork,
  openDirectory,
  openFile,
  setProject,
  setText,
  text,
  typeText,
} from './new-run-model.ts';
import { ParamField } from './param-field.tsx';

export function PipelineCard({ example }: { example: string }) {
  useEffect(() => {
    addEventListener('dragover', dragged);
    addEventListener('drop', dropped);
    return () => {
      removeEventListener('dragover', dragged);
      removeEventListener('drop', dropped);
    };
  }, []);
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
      <Editor
        text={text.value}
        problems={problems}
        changed={typeText}
        replacing={beginReplacement}
      />
      {problemsCount > problems.length ? (
        <p class="card-foot">and {groupedCount(problemsCount - problems.length, 'more error')}</p>
      ) : null}
      {filesFrom.value === '' ? null : filesFrom.value.startsWith('triggers/') ? (
        <p class="card-foot">Stored source files are kept. To replace them, open a directory.</p>
      ) : (
        <p class="card-foot">
          Prefilled with the pipeline and parameters of run{' '}
          <Link class="link" to={`/runs/${filesFrom.value}`}>
            <b>{filesFrom.value.split('-')[0]}</b>
          </Link>
        </p>
      )}
    </Card>
  );
}

/** Opens a single file. It may belong to another project, so the chosen directory is dropped. */
async function openLooseFile(given: File): Promise<void> {
  const isTyped = hasUnsavedWork() && file.value === '';
  if (isTyped && !confirm(`Replace your draft with ${given.name}?`)) return;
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

interface FormProps {
  /** Why the form cannot be submitted yet, or ''. */
  readonly blocker: string;
  readonly onSubmit: () => Promise<void>;
  /** The submit button. */
  readonly children: ComponentChildren;
}

export function ParamForm({ blocker, onSubmit, children }: FormProps) {
  return (
    <Card title="Parameters">
      <form
        aria-label="Parameters"
        noValidate
        onSubmit={(event) => {
          event.preventDefault();
          void onSubmit();
        }}
      >
        {check.value?.valid !== true ? (
          <Empty
            icon="settings"
            title={text.value === '' ? 'No pipeline yet' : 'No valid pipeline yet'}
          >
            Its parameters and a preview of the run appear here.
          </Empty>
        ) : (
          <div class="card-body stack">
            {formParams.value.map((param) => (
              <ParamField key={param.name} param={param} />
            ))}
            {formParams.value.length === 0 ? (
              <p class="muted">There are no parameters to set.</p>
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
            {blocker}
          </span>
          {children}
        </div>
      </form>
    </Card>
  );
}

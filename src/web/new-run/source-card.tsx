/** Shows which files of the chosen directory the run will receive. */
import { grouped, groupedCount } from '../../core/text/count.ts';
import { shortSize } from '../../core/text/size.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { Card } from '../ui/layout.tsx';
import {
  check,
  openInProject,
  project,
  selectedSource,
  setProject,
  sourceSent,
} from './new-run-model.ts';

const FILES_SHOWN = 200;

export function SourceCard() {
  const chosen = project.value;
  if (chosen === undefined)
    return check.value?.problems.length ? (
      <p class="muted">If the pipeline needs local files, use “Open a directory” to send them.</p>
    ) : null;
  const { directory, pipelines, pipeline } = chosen;
  const remove = (
    <Button class="small quiet" onClick={() => setProject(undefined)}>
      Remove
    </Button>
  );
  return (
    <Card title="Source directory" note={directory.name} actions={remove}>
      <div class="card-body stack">
        {pipelines.some((path) => path !== pipeline) ? (
          <label class="form-row">
            Pipeline file
            <span class="field">
              <select
                value={pipeline}
                onChange={({ currentTarget }) => void openInProject(chosen.at(currentTarget.value))}
              >
                {pipeline === '' ? <option value="">Choose one</option> : null}
                {pipelines.map((path) => (
                  <option key={path} value={path}>
                    {path}
                  </option>
                ))}
              </select>
            </span>
          </label>
        ) : null}
        <Files />
      </div>
      <p class="card-foot">
        Files that match a .gitignore or .skeinignore in this directory are left out, even if git
        tracks them. Ignore files in parent directories do not apply. The .git directory is never
        sent. Only scripts with #! and compiled programs stay executable.
      </p>
    </Card>
  );
}

function Files() {
  const source = selectedSource.value;
  if (source === undefined)
    return (
      <p class="soft">
        The pipeline’s <code>source</code> key selects the files to send. Add <code>source: .</code>{' '}
        to send the whole directory.
      </p>
    );
  if (typeof source === 'string')
    return (
      <p class="reason" role="alert">
        <InlineCodeText text={source} />
      </p>
    );
  const { files, ignored } = source;
  return (
    <>
      <details class="source-files">
        <summary>
          <b>{groupedCount(files.size, 'file')}</b> to send ({shortSize(source.bytes)})
          {ignored === 0 ? null : <span class="muted"> · {grouped(ignored)} left out</span>}
        </summary>
        <ul>
          {[...files.keys()].slice(0, FILES_SHOWN).map((path) => (
            <li key={path}>{path}</li>
          ))}
          {files.size > FILES_SHOWN ? <li>and {grouped(files.size - FILES_SHOWN)} more</li> : null}
        </ul>
      </details>
      <UploadProgress total={source.bytes} />
    </>
  );
}

function UploadProgress({ total }: { total: number }) {
  return sourceSent.value === undefined ? null : (
    <progress
      aria-label="Uploading source files"
      value={sourceSent.value}
      max={Math.max(1, total)}
    />
  );
}

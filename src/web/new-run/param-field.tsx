/** The form field for a pipeline parameter. */
import { groupedCount } from '../../core/text/count.ts';
import { shortSize } from '../../core/text/size.ts';
import type { PipelineParamJson } from '../../http/views/pipelines.ts';
import {
  chooseFiles,
  isForTrigger,
  paramErrors,
  resetValue,
  setValue,
  valueProblem,
  values,
  isLargeInput,
} from './new-run-model.ts';
import { Button } from '../ui/button.tsx';
import { InlineCodeText } from '../ui/components.tsx';
import { withoutSystemFiles, type FileUpload } from './file-upload.ts';
import { StatusIcon } from '../ui/icon.tsx';
import { FileButton } from './file-button.tsx';

const ROWS_MAX = 8;

interface Common {
  readonly id: string;
  readonly 'aria-describedby': string;
}

export function ParamField({ param }: { param: PipelineParamJson }) {
  const { name, description, required, type, default: usual, computed } = param;
  const about = `about-${name}`;
  const isFiles = type === 'file' || type === 'files';
  // A failed upload shows its error itself.
  const problem = (isFiles ? '' : valueProblem(param)) || paramErrors.value.get(name)?.message;
  const control = <Control param={param} about={about} />;
  // The control shows a plain default itself.
  const shownDefault = isFiles ? usual : required ? null : (computed ?? null);
  const isKept = !isFiles && isLargeInput(name, values.value[name]);
  const canReset = isForTrigger.value && !required && Object.hasOwn(values.value, name);
  return (
    <div class="form-row">
      <label for={`param-${name}`}>
        {name}
        {required ? <span class="muted"> (required)</span> : null}
      </label>
      {isFiles || type === 'boolean' ? (
        control
      ) : (
        <span class={problem ? 'field invalid' : 'field'}>{control}</span>
      )}
      <p id={about} class="sub">
        {[
          isKept ? 'The job keeps its large input unless you enter another' : description,
          boundsOf(param),
          shownDefault === null ? '' : `Default: ${shownDefault}`,
        ]
          .filter((part) => part !== '')
          .join(' · ')}
      </p>
      {canReset ? (
        <Button class="small quiet" label={`Reset ${name}`} onClick={() => resetValue(name)}>
          Reset
        </Button>
      ) : null}
      {problem === undefined ? null : (
        <p class="reason" role="alert">
          <InlineCodeText text={problem} />
        </p>
      )}
    </div>
  );
}

function boundsOf({ min, max }: PipelineParamJson): string {
  if (min !== null && max !== null) return `${min} to ${max}`;
  if (min !== null) return `at least ${min}`;
  return max === null ? '' : `at most ${max}`;
}

function Control({ param, about }: { param: PipelineParamJson; about: string }) {
  const { name, type, required, default: usual, enum: choices } = param;
  const touched = values.value[name];
  const value = typeof touched === 'object' ? '' : (touched ?? usual ?? '');
  const common = { id: `param-${name}`, 'aria-describedby': about, required };
  if (type === 'file' || type === 'files') return <FileControl param={param} common={common} />;
  if (type === 'boolean')
    return (
      <button
        id={common.id}
        aria-describedby={about}
        type="button"
        class="switch"
        role="switch"
        aria-checked={value === true}
        onClick={() => setValue(name, value !== true)}
      />
    );
  if (choices.length > 0)
    return (
      <select
        {...common}
        value={String(value)}
        onChange={(event) => setValue(name, event.currentTarget.value)}
      >
        {usual === null ? (
          <option value="">{required ? 'Choose one' : param.computed ? 'Default' : 'None'}</option>
        ) : null}
        {choices.map((choice) => (
          <option key={String(choice)} value={String(choice)}>
            {String(choice)}
          </option>
        ))}
      </select>
    );
  if (type === 'string') return <TextControl name={name} text={String(value)} common={common} />;
  return (
    <input
      {...common}
      value={String(value)}
      onInput={({ currentTarget }) => setValue(name, currentTarget.value)}
      // A field of the type `number` would hide text that it cannot read, or drop a comma from it.
      type="text"
      aria-invalid={valueProblem(param) !== ''}
      placeholder={String(usual ?? '')}
      autocomplete="off"
    />
  );
}

/** A text area, because a one-line input would join the lines of a stored or pasted value. */
function TextControl({ name, text, common }: { name: string; text: string; common: Common }) {
  // A text area reports every line break as LF.
  const lines = text.split(/\r\n?|\n/);
  const lineBreak = text.includes('\r\n') ? '\r\n' : '\n';
  return (
    <textarea
      {...common}
      rows={Math.min(lines.length, ROWS_MAX)}
      spellcheck={false}
      value={lines.join('\n')}
      onInput={({ currentTarget }) =>
        setValue(name, currentTarget.value.replaceAll('\n', lineBreak))
      }
      onKeyDown={(event) => {
        if (event.key !== 'Enter' || event.shiftKey || event.isComposing || lines.length > 1)
          return;
        event.preventDefault();
        event.currentTarget.form?.requestSubmit();
      }}
    />
  );
}

function FileControl({ param, common }: { param: PipelineParamJson; common: Common }) {
  const value = values.value[param.name];
  const choose = (files: readonly File[]): void => chooseFiles(param, withoutSystemFiles(files));
  const isMany = param.type === 'files';
  return (
    <div class="drop-zone">
      <FileButton icon="upload" input={{ ...common, multiple: isMany }} onChoose={choose}>
        {isMany ? 'Choose files' : 'Choose a file'}
      </FileButton>
      {isMany ? (
        <FileButton icon="folder" isDirectory onChoose={choose}>
          Choose a directory
        </FileButton>
      ) : null}
      <span class="field grow">
        <input
          type="text"
          aria-label="Path on a share"
          aria-describedby={common['aria-describedby']}
          placeholder="or share:NAME/PATH"
          spellcheck={false}
          value={typeof value === 'string' ? value : ''}
          onInput={({ currentTarget }) => {
            if (typeof value === 'object') value.cancel();
            setValue(param.name, currentTarget.value);
          }}
        />
      </span>
      {typeof value === 'object' && (
        <>
          <Progress name={param.name} files={value} />
          <Button
            class="small quiet"
            label={`Remove ${param.name}`}
            onClick={() => resetValue(param.name)}
          >
            Remove
          </Button>
        </>
      )}
    </div>
  );
}

function Progress({ name, files }: { name: string; files: FileUpload }) {
  const { names, sent, bytes: total, value, fault } = files;
  const what = names.length === 1 ? names[0] : groupedCount(names.length, 'file');
  if (fault !== '')
    return (
      <p class="reason" role="alert">
        {what}: {fault}
      </p>
    );
  return value === undefined ? (
    <p class="grow muted">
      {shortSize(sent)} of {shortSize(total)}
      <progress aria-label={`Uploading ${name}`} value={sent} max={Math.max(1, total)} />
    </p>
  ) : (
    <p class="row">
      <StatusIcon state="succeeded" label="" />
      {what} uploaded ({shortSize(total)})
    </p>
  );
}

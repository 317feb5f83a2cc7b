/**
 * The state of the form for a new run or a trigger: the pipeline text, its validation result and
 * the parameter values.
 */
import { batch, computed, signal } from '@preact/signals';
import { shellQuoteFile } from '../../core/text/shell-quote.ts';
import type {
  PipelineCheckJson,
  PipelineParamJson,
  PipelineProblemJson,
} from '../../http/views/pipelines.ts';
import type { RunPipelineJson } from '../../http/views/specs.ts';
import { decodeText } from '../../pipeline/text/decode-text.ts';
import { get, ApiError, call } from '../api/api.ts';
import { knownFiles, type KnownFiles, uploadFiles, type FileUpload } from './file-upload.ts';
import { can } from '../api/viewer.ts';
import { LocalProject } from './local-project.ts';
import { Submitter, type Submission } from '../api/submit.ts';
import { numberProblem } from './number-text.ts';

/** Debounce delay between the last keystroke and the validation request. */
const TYPING_MS = 300;
const RETRY_MS = 2000;
/** A pasted pipeline is named after this many of its modules, in a name that suits a trigger too. */
const NAMING_MODULES = 3;
const NAME_LENGTH_MAX = 60;

type Value = string | boolean | FileUpload;

export const text = signal('');
/** The name of the pipeline's file, or '' if the text was typed or pasted. */
export const file = signal('');
/**
 * The latest validation result, which may lag behind the text. It is undefined before the first
 * response.
 */
export const check = signal<PipelineCheckJson | undefined>(undefined);
const isOutdated = signal(true);
/** The error from loading, validating or submitting the pipeline, or '' if there is none. */
export const formError = signal('');
export const isStarting = signal(false);
/** Parameter values by name. Parameters that the user has not edited are absent. */
export const values = signal<Readonly<Record<string, Value>>>({});
/** Errors that the node reported for parameters, by parameter name. */
export const paramErrors = signal<ReadonlyMap<string, PipelineProblemJson>>(new Map());

/** The ID of the run or the `triggers/ID` whose files the pipeline reuses, or '' for none. */
export const filesFrom = signal('');

/** The directory that the user chose, which supplies `source` and Python files. */
export const project = signal<LocalProject | undefined>(undefined);
/** The bytes of source files uploaded so far, or undefined if no upload is in progress. */
export const sourceSent = signal<number | undefined>(undefined);
const sourcePatterns = computed(() => JSON.stringify(check.value?.source ?? []));
/** The selected source files, or the reason why they cannot be selected. */
export const selectedSource = computed(() => {
  const patterns = JSON.parse(sourcePatterns.value) as string[];
  try {
    return patterns.length === 0 ? undefined : project.value?.select(patterns);
  } catch (error) {
    return messageOf(error);
  }
});

/** What the form is for. A new run and a new trigger each keep their draft. */
type Purpose = 'run' | 'run now' | 'new trigger' | 'stored trigger';
const keepsDraft = (one: Purpose): boolean => one === 'run' || one === 'new trigger';
const purpose = signal<Purpose>('run');
const drafts = new Map<Purpose, Draft>();

/** The purposes whose drafts the user has typed and not submitted. Drafts are only in memory. */
const unsaved = new Set<Purpose>();
addEventListener('beforeunload', (event) => {
  if (unsaved.size > 0) event.preventDefault();
});

interface Draft {
  readonly text: string;
  readonly file: string;
  readonly values: Readonly<Record<string, Value>>;
  readonly from: string;
}

export const isForTrigger = computed(
  () => purpose.value === 'new trigger' || purpose.value === 'stored trigger',
);
/** Whether the form leaves parameters to their computed defaults, as the earlier run may have. */
const offersComputed = computed(() => isForTrigger.value || filesFrom.value !== '');

/**
 * The parameters to ask for. A trigger needs no value for those that each occasion supplies, or
 * that have a computed default. If that default cannot be evaluated, saving reports it.
 */
export const formParams = computed(() => {
  const { params = [], on } = check.value ?? {};
  if (!offersComputed.value) return params;
  return params.map((param) => {
    const isSupplied = isForTrigger.value && on?.supplied.includes(param.name) === true;
    if (isSupplied && param.type === 'file') {
      const description = [param.description, 'Used only by Run now'].filter(Boolean).join(' · ');
      return { ...param, required: false, description };
    }
    return isSupplied || param.computed !== undefined ? { ...param, required: false } : param;
  });
});

/** Counts the visits to the form, so that a late response cannot fill a later one. */
let visit = 0;
let submitter = new Submitter();
let timer: ReturnType<typeof setTimeout> | undefined;
let turn = 0;
/** The name from the last valid text. It stays while the text has errors. */
let pastedName = '';
/** Whether a run has started with the current values, so that they are no longer a draft. */
let hasSentValues = false;
/** The name of the pipeline that the values were entered for, if its text has been replaced since. */
let replacedName: string | undefined;

/**
 * Called when the form opens. It keeps earlier input but resets the idempotency key, so that each
 * visit can start a new run.
 */
export function openForm(wanted: Purpose): void {
  visit++;
  submitter = new Submitter();
  formError.value = '';
  // The browser listed the directory when it was opened, so a later run could miss changes in it.
  if (project.value !== undefined) {
    if (project.value.pipeline !== '') setText('', '');
    setProject(undefined);
  }
  if (wanted !== purpose.value || !keepsDraft(wanted)) {
    const draft = {
      text: text.value,
      file: file.value,
      values: values.value,
      from: filesFrom.value,
    };
    if (keepsDraft(purpose.value)) drafts.set(purpose.value, draft);
    purpose.value = wanted;
    fill(drafts.get(wanted));
  }
  // Validate again, because the cluster's nodes may have changed since the last visit.
  askFor(0);
}

/** Replaces everything in the form. Without a draft, it empties the form. */
export function fill(draft: Draft = { text: '', file: '', values: {}, from: '' }): void {
  batch(() => {
    check.value = undefined;
    project.value = undefined;
    filesFrom.value = draft.from;
    values.value = draft.values;
    setText(draft.text, draft.file);
    replacedName = undefined;
    hasSentValues = false;
  });
}

/** Prefills the form with the pipeline and parameters of an earlier run. */
export async function prefillFromRun(run: string): Promise<void> {
  const mine = ++visit;
  try {
    const known = await get('runs/{run}/pipeline', { run });
    if (mine !== visit) return;
    if (known.text === null) {
      formError.value = `${known.name} was generated by a program, so it has no pipeline text to edit. Use "Rerun all" on the run's page to repeat it unchanged.`;
      return;
    }
    if (unsaved.has('run') && !confirm(`Replace your draft with the pipeline of ${known.name}?`))
      return;
    const kept = formValues(keptParams(known));
    unsaved.delete('run');
    const written = known.authored?.editable === true ? known.authored.text : known.text;
    fill({ text: written, file: known.file ?? '', values: kept, from: known.runId });
  } catch (error) {
    formError.value = error instanceof ApiError ? error.message : 'The node did not respond.';
  }
}

/**
 * Returns the parameters that an edit keeps. The others follow their defaults. Files are always
 * kept, because their default is a path on the author's host.
 */
export function keptParams({
  params,
  given: names,
}: Pick<RunPipelineJson, 'params' | 'given'>): RunPipelineJson['params'] {
  return Object.fromEntries(
    Object.entries(params).filter(
      ([name, value]) => names?.includes(name) !== false || typeof value === 'object',
    ),
  );
}

/** Converts the parameters of a run or a trigger to form values. */
export function formValues(params: RunPipelineJson['params']): Draft['values'] {
  return Object.fromEntries(
    Object.entries(params).flatMap(([name, value]) => {
      const filled = valueOf(value);
      return filled === undefined ? [] : [[name, filled]];
    }),
  );
}

function valueOf(value: RunPipelineJson['params'][string]): Value | undefined {
  if (value === null) return undefined;
  const { share } = value as { share?: { name: string; path: string; patterns?: string[] } };
  if (share !== undefined)
    return [`share:${share.name}`, share.path, ...(share.patterns ?? [])].filter(Boolean).join('/');
  if (typeof value === 'object') return knownFiles(value as KnownFiles);
  return typeof value === 'number' ? String(value) : value;
}

/** Sets the text that the user has typed or pasted, of which there may be no other copy. */
export function typeText(typed: string): void {
  setText(typed);
  if (typed.trim() !== '') unsaved.add(purpose.value);
}

/** Called before the whole text is replaced. Another pipeline then starts with its own defaults. */
export function beginReplacement(): void {
  if (hasSentValues) clearValues();
  else replacedName ??= check.value?.valid === true ? check.value.name : undefined;
}

function clearValues(): void {
  for (const value of Object.values(values.value)) if (typeof value === 'object') value.cancel();
  values.value = {};
  hasSentValues = false;
}

/** Whether the form has text or values that the user has entered and not submitted. */
export function hasUnsavedWork(): boolean {
  return unsaved.has(purpose.value);
}

/** Called when the form for a stored trigger closes, because its draft is not kept. */
export function discardEdit(): void {
  unsaved.delete('stored trigger');
}

export function setText(given: string, name = file.value): void {
  if (given.trim() === '') beginReplacement();
  batch(() => {
    text.value = given;
    file.value = name;
    formError.value = '';
    paramErrors.value = new Map();
    isOutdated.value = true;
    if (given.trim() === '') {
      check.value = undefined;
      filesFrom.value = '';
      unsaved.delete(purpose.value);
    }
  });
  askFor(TYPING_MS);
}

/**
 * Loads a pipeline file into the editor. If the web UI cannot run the file, the error shows the
 * command to use instead.
 */
export async function openFile(given: File, name = given.name): Promise<void> {
  const command = `skein run ${shellQuoteFile(given.name)}`;
  filesFrom.value = '';
  if (/\.[cm]?[jt]sx?$/.test(given.name)) {
    formError.value = `${given.name} is a program that generates a pipeline, so it cannot be started from the web UI. Run this in its directory: ${command}`;
    return;
  }
  try {
    const decoded = decodeText(new Uint8Array(await given.arrayBuffer()));
    // Normalise line endings as the textarea does. Otherwise its content would be replaced on every
    // keystroke.
    if (!('text' in decoded)) return void (formError.value = `${given.name} ${decoded.fault}`);
    beginReplacement();
    setText(decoded.text.replaceAll(/\r\n?/g, '\n'), name);
  } catch {
    formError.value = `${given.name} cannot be read. If it is a directory, use "Open a directory".`;
  }
}

/** Uses a directory's files for the run. Its pipeline file is opened unless the editor has other text. */
export async function openDirectory(files: readonly File[]): Promise<void> {
  try {
    const opened = await LocalProject.of(files);
    const named = opened.pipelines.filter((path) =>
      `/${opened.directory.name}/${path}`.endsWith(`/${file.value}`),
    );
    const same = named.length === 1 ? named[0] : undefined;
    const isEmpty = text.value.trim() === '';
    const isReplaced = isEmpty || (project.value?.pipeline ?? '') !== '';
    filesFrom.value = '';
    const wanted = same ?? opened.defaultPipeline;
    if (isReplaced && wanted !== undefined) return await openInProject(opened.at(wanted));
    // Paths are relative to the pipeline file, so find an opened file in the directory.
    setProject(opened.at(same ?? ''));
  } catch (error) {
    formError.value = messageOf(error);
  }
}

/** Opens the pipeline file of a project. */
export async function openInProject(chosen: LocalProject): Promise<void> {
  // If the file cannot be read, the previous pipeline must not run with this directory.
  setText('');
  setProject(chosen);
  const { name, files } = chosen.directory;
  await openFile(files.get(chosen.pipeline)!, `${name}/${chosen.pipeline}`);
}

export function setProject(chosen: LocalProject | undefined): void {
  project.value = chosen;
  setText(text.value);
}

function askFor(afterMs: number): void {
  clearTimeout(timer);
  const mine = ++turn;
  if (text.value.trim() === '' || !can('runner')) return;
  timer = setTimeout(() => void askNow(mine), afterMs);
}

async function askNow(mine: number): Promise<void> {
  try {
    const params = givenParams();
    const sentFile = fileName();
    const whole = await ask(params);
    // If validation fails with parameters, validate without them, so that an invalid or half-typed
    // value does not hide the form.
    const answer = whole.valid || Object.keys(params).length === 0 ? whole : await ask({});
    if (mine !== turn) return;
    check.value = answer;
    // The name of a pasted pipeline follows from its modules, which only this response has listed.
    if (fileName() !== sentFile) return askFor(0);
    if (answer.valid && replacedName !== undefined) {
      if (answer.name !== replacedName) clearValues();
      replacedName = undefined;
    }
    isOutdated.value = false;
    // Prefilled parameter values are sent only once a response has listed the declared parameters.
    // If this response changed the set of values to send, validate again.
    if (JSON.stringify(givenParams()) !== JSON.stringify(params)) askFor(TYPING_MS);
  } catch (error) {
    if (mine !== turn) return;
    // Retry temporary failures silently, because the page header already reports an unresponsive
    // node.
    const isTemporary =
      error instanceof ApiError
        ? error.status === 429 || error.status >= 500
        : error instanceof TypeError;
    if (isTemporary) askFor(RETRY_MS);
    else formError.value = messageOf(error);
  }
}

type Params = NonNullable<Submission['params']>;

async function ask(params: Params): Promise<PipelineCheckJson> {
  const asked = project.value;
  const body = submission(params);
  for (;;) {
    const local = asked && { local: asked.local };
    const answer = await call('POST', 'pipelines:check', { body: { ...body, ...local } });
    if (answer.needs === undefined) return answer;
    await asked!.supply(answer.needs);
  }
}

/** Returns the declared parameters that have a value in the form. */
function givenParams(): Params {
  const params = formParams.value.map((param) => [param.name, given(param, values.value)] as const);
  return Object.fromEntries(params.filter(([, value]) => value !== undefined)) as Params;
}

/**
 * Returns the name of the file, after which a pipeline without `name` is named. Pasted text gets one
 * from its modules, or all such pipelines would share a name and a history.
 */
function fileName(): string {
  if (file.value !== '' || project.value !== undefined) return file.value;
  const modules = (check.value?.steps ?? []).slice(0, NAMING_MODULES).map(({ name }) => name);
  if (modules.length > 0)
    pastedName = modules
      .join('-')
      .replaceAll(/[^\w-]+/g, '_')
      .slice(0, NAME_LENGTH_MAX);
  return pastedName === '' ? '' : `${pastedName}.yaml`;
}

function submission(params: Params): Submission {
  return {
    pipeline: text.value,
    ...(fileName() === '' ? {} : { file: fileName() }),
    ...(filesFrom.value === '' ? {} : { from: filesFrom.value }),
    ...(Object.keys(params).length === 0 ? {} : { params }),
  };
}

/** Removes a parameter's value, so that its default applies again. */
export function resetValue(name: string): void {
  const before = values.value[name];
  if (typeof before === 'object') before.cancel();
  setValue(name, undefined);
}

export function setValue(name: string, value: Value | undefined): void {
  const { [name]: _before, ...others } = values.value;
  values.value = value === undefined ? others : { ...others, [name]: value };
  hasSentValues = false;
  if (purpose.value !== 'run now') unsaved.add(purpose.value);
  // Parameter values decide which modules exist and which are skipped, so refresh the preview.
  if (!isOnItsWay(value)) askFor(TYPING_MS);
  if (paramErrors.value.has(name))
    paramErrors.value = new Map([...paramErrors.value].filter(([other]) => other !== name));
}

/** The reason why the run cannot be started yet, or '' if it can. */
export const startBlocker = computed(() => {
  const known = check.value;
  if (known === undefined || !known.valid) return 'Enter a valid pipeline first';
  if (isOutdated.value) return 'Validating the pipeline…';
  if (typeof selectedSource.value === 'string') return 'The source files are incomplete';
  const sending = formParams.value.filter(({ name }) => isOnItsWay(values.value[name]));
  if (sending.length > 0) return `Uploading ${sending.map(({ name }) => name).join(', ')}`;
  const wrong = formParams.value.filter((param) => valueProblem(param) !== '');
  if (wrong.length > 0) return `Correct ${wrong.map(({ name }) => name).join(', ')} first`;
  const absent = formParams.value.filter(
    (param) => param.required && given(param, values.value) === undefined,
  );
  return absent.length === 0
    ? ''
    : `Missing required parameters: ${absent.map(({ name }) => name).join(', ')}`;
});

/** Returns why the run would not get the value that a parameter's field shows, or ''. */
export function valueProblem(param: PipelineParamJson): string {
  const { name, type, enum: choices } = param;
  const value = values.value[name];
  if (typeof value === 'object') return type === 'file' || type === 'files' ? value.fault : '';
  if (typeof value !== 'string' || value === '') return '';
  if (choices.length > 0)
    return choices.map(String).includes(value) ? '' : `${value} is not one of the choices.`;
  return type === 'number' || type === 'integer' ? numberProblem(param, value) : '';
}

function isOnItsWay(value: Value | undefined): boolean {
  return typeof value === 'object' && value.value === undefined && value.fault === '';
}

/** Whether a value is the input of an earlier job, which is a file although its parameter is text. */
export function isLargeInput(name: string, value: Value | undefined): value is FileUpload {
  return name === 'input' && typeof value === 'object' && value.names[0] === 'input.txt';
}

/**
 * Returns a parameter's value in the form that the API expects, or undefined to use the default.
 */
function given(
  { name, type, required, default: usual, computed: expression, enum: choices }: PipelineParamJson,
  from: Readonly<Record<string, Value>>,
): Params[string] | undefined {
  const value = from[name];
  // Check the value's type, because an edit to the pipeline may have changed the parameter's type.
  if (type === 'file' || type === 'files')
    return typeof value === 'object'
      ? value.value
      : (typeof value === 'string' && value) || undefined;
  if (isLargeInput(name, value)) return value.value;
  // A switch that nobody has touched shows false.
  if (type === 'boolean' && required) return value === true;
  if (typeof value === 'object' || (type === 'boolean') !== (typeof value === 'boolean'))
    return undefined;
  if (typeof value === 'string' && (type === 'number' || type === 'integer'))
    return value.trim() || undefined;
  // An empty field counts as "not set". The exception is a string parameter with a default, where
  // it means the empty string.
  const isComputed = offersComputed.value && expression !== undefined && choices.length === 0;
  return value === '' && (type !== 'string' || (usual === null && !isComputed)) ? undefined : value;
}

/** @param send Submits the form's contents. By default, it starts a run. */
export async function start(
  send = (body: Submission): Promise<void> => submitter.submit(body),
): Promise<void> {
  const known = check.value;
  if (known === undefined || isStarting.value || startBlocker.value !== '') return;
  isStarting.value = true;
  formError.value = '';
  try {
    const body = submission(givenParams());
    const selected = selectedSource.value as Exclude<typeof selectedSource.value, string>;
    const local = await project.value?.upload(selected, (bytes) => (sourceSent.value = bytes));
    sourceSent.value = undefined;
    const sent = purpose.value;
    await send({ ...body, ...(local && { local }) });
    unsaved.delete(sent);
    hasSentValues = true;
  } catch (error) {
    if (error instanceof ApiError) {
      const problems = error.problems as readonly PipelineProblemJson[];
      paramErrors.value = new Map(
        problems.filter(({ param }) => param).map((problem) => [problem.param, problem]),
      );
      formError.value = messageOf(error);
    } else if (!(error instanceof TypeError)) formError.value = messageOf(error);
    else
      formError.value = !isForTrigger.value
        ? 'The node did not respond. Click Start again; this will not create a duplicate run.'
        : 'The node did not respond. Try again.';
  }
  sourceSent.value = undefined;
  isStarting.value = false;
}

/** Starts uploading files for a parameter, cancelling any earlier upload for it. */
export function chooseFiles({ name, type }: PipelineParamJson, files: readonly File[]): void {
  const before = values.value[name];
  if (typeof before === 'object') before.cancel();
  if (files.length === 0) setValue(name, '');
  else uploadFiles(type, files, (state) => setValue(name, state));
}

function messageOf(error: unknown): string {
  if (error instanceof ApiError && error.hint !== '') return `${error.message}. ${error.hint}`;
  return error instanceof Error ? error.message : String(error);
}

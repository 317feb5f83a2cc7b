/** A run that is being made: its text, what the node says of that, and the values of its parameters. */
import { batch, computed, signal } from '@preact/signals';
import type {
  PipelineCheckJson,
  PipelineParamJson,
  PipelineProblemJson,
} from '../../io/http/views/pipelines.ts';
import type { RunPipelineJson } from '../../io/http/views/specs.ts';
import { shellFile } from '../../core/lib/shell-word.ts';
import { decodeText } from '../../pipeline/text/decode-text.ts';
import { get, Refusal, tell } from '../api/api.ts';
import { knownFiles, type KnownFiles, sendFiles, type SentFiles } from './sent-files.ts';
import { Submitter, type Submission } from '../api/submit.ts';

/** From the last key to the question to the node. */
const TYPING_MS = 300;
const RETRY_MS = 2000;

type Value = string | boolean | SentFiles;

export const text = signal('');
/** As it was called where it came from; '' for text that was typed. */
export const file = signal('');
/** What the node said of the text, or of what it was a moment ago; undefined before it has said anything. */
export const check = signal<PipelineCheckJson | undefined>(undefined);
const isOutdated = signal(true);
/** Why there is no text, no check, or no run. */
export const fault = signal('');
export const isStarting = signal(false);
/** By name; those that nobody touched are missing. */
export const values = signal<Readonly<Record<string, Value>>>({});
/** Of parameters, by name. */
export const refused = signal<ReadonlyMap<string, PipelineProblemJson>>(new Map());

/** The run that it begins with; '' for none. */
export const earlier = signal('');

let submitter = new Submitter();
let timer: ReturnType<typeof setTimeout> | undefined;
let turn = 0;

/** What was typed before stays; another visit is another run. */
export function openForm(): void {
  submitter = new Submitter();
  fault.value = '';
  // Other machines may be there by now.
  askFor(0);
}

/** Text and values of an earlier run, to be changed and run again. */
export async function beginWith(run: string): Promise<void> {
  try {
    const known = await get('pipeline', run);
    if (known.text === null) {
      fault.value = `${known.name} was made by a program, whose text is not kept: it can be run again as it was, from its page.`;
      return;
    }
    batch(() => {
      earlier.value = known.runId;
      values.value = Object.fromEntries(
        Object.entries(known.params).flatMap(([name, value]) => {
          const filled = valueOf(value);
          return filled === undefined ? [] : [[name, filled]];
        }),
      );
      setText(known.text!, known.file ?? '');
    });
  } catch (error) {
    fault.value = error instanceof Refusal ? error.message : 'The node did not answer.';
  }
}

/** As the form has it. */
function valueOf(value: RunPipelineJson['params'][string]): Value | undefined {
  if (value === null) return undefined;
  if (typeof value === 'object') return knownFiles(value as unknown as KnownFiles);
  return typeof value === 'number' ? String(value) : value;
}

export function setText(given: string, name = file.value): void {
  batch(() => {
    text.value = given;
    file.value = name;
    fault.value = '';
    refused.value = new Map();
    isOutdated.value = true;
    if (given.trim() === '') {
      check.value = undefined;
      earlier.value = '';
    }
  });
  askFor(TYPING_MS);
}

/** What the page cannot send is said with what to type instead. */
export async function openFile(given: File): Promise<void> {
  const command = `skein run ${shellFile(given.name)}`;
  earlier.value = '';
  if (/\.[cm]?[jt]sx?$/.test(given.name)) {
    fault.value = `${given.name} is a program that makes a pipeline, and runs where it lies. Type there: ${command}`;
    return;
  }
  try {
    const decoded = decodeText(new Uint8Array(await given.arrayBuffer()));
    // As the field has them: otherwise it would be filled anew with each key.
    if ('text' in decoded) setText(decoded.text.replaceAll(/\r\n?/g, '\n'), given.name);
    else fault.value = `${given.name} ${decoded.fault}`;
  } catch {
    fault.value = `${given.name} cannot be read here. If it is a folder, type beside it: ${command}`;
  }
}

function askFor(afterMs: number): void {
  clearTimeout(timer);
  const mine = ++turn;
  if (text.value.trim() === '') return;
  timer = setTimeout(() => void askNow(mine), afterMs);
}

async function askNow(mine: number): Promise<void> {
  try {
    const params = givenParams();
    const whole = await ask(params);
    // A value that is wrong, or half typed, does not take the form away.
    const answer = whole.valid || Object.keys(params).length === 0 ? whole : await ask({});
    if (mine !== turn) return;
    batch(() => {
      check.value = answer;
      isOutdated.value = false;
    });
    // Only now it is known which parameters there are: an earlier run may have values for them.
    if (JSON.stringify(givenParams()) !== JSON.stringify(params)) askFor(TYPING_MS);
  } catch (error) {
    if (mine !== turn) return;
    // The line on top says when the node does not answer.
    if (error instanceof Refusal && error.status !== 429 && error.status < 500)
      fault.value = error.message;
    else askFor(RETRY_MS);
  }
}

async function ask(params: Readonly<Record<string, unknown>>): Promise<PipelineCheckJson> {
  return (await tell('pipelines:check', submission(params))) as PipelineCheckJson;
}

/** Those that the form has values for. */
function givenParams(): Readonly<Record<string, unknown>> {
  const params = (check.value?.params ?? []).map(
    (param) => [param.name, given(param, values.value)] as const,
  );
  return Object.fromEntries(params.filter(([, value]) => value !== undefined));
}

function submission(params: Readonly<Record<string, unknown>>): Submission {
  return {
    pipeline: text.value,
    ...(file.value === '' ? {} : { file: file.value }),
    ...(earlier.value === '' ? {} : { from: earlier.value }),
    ...(Object.keys(params).length === 0 ? {} : { params }),
  };
}

export function setValue(name: string, value: Value): void {
  values.value = { ...values.value, [name]: value };
  // Values decide which steps there are, and which are skipped.
  if (!isOnItsWay(value)) askFor(TYPING_MS);
  if (refused.value.has(name))
    refused.value = new Map([...refused.value].filter(([other]) => other !== name));
}

/** What keeps the run from being started; '' when nothing does. */
export const missing = computed(() => {
  const known = check.value;
  if (known === undefined || !known.valid) return 'The pipeline comes first';
  if (isOutdated.value) return 'Looking at the pipeline …';
  const sending = known.params.filter(({ name }) => isOnItsWay(values.value[name]));
  if (sending.length > 0) return `Still sending ${sending.map(({ name }) => name).join(', ')}`;
  const absent = known.params.filter(
    (param) => param.required && given(param, values.value) === undefined,
  );
  return absent.length === 0 ? '' : `Still needed: ${absent.map(({ name }) => name).join(', ')}`;
});

function isOnItsWay(value: Value | undefined): boolean {
  return typeof value === 'object' && value.value === undefined && value.fault === '';
}

/** As the node takes it; undefined leaves the parameter to its default. */
function given(
  { name, type, default: usual }: PipelineParamJson,
  from: Readonly<Record<string, Value>>,
): unknown {
  const value = from[name];
  // The same name may have been of another type a moment ago.
  if (type === 'file' || type === 'files')
    return typeof value === 'object' ? value.value : undefined;
  if (typeof value === 'object' || (type === 'boolean') !== (typeof value === 'boolean'))
    return undefined;
  // Nothing where there was a text is an empty text.
  return value === '' && (type !== 'string' || usual === null) ? undefined : value;
}

export async function start(): Promise<void> {
  const known = check.value;
  if (known === undefined || isStarting.value || missing.value !== '') return;
  isStarting.value = true;
  fault.value = '';
  try {
    await submitter.submit(submission(givenParams()));
  } catch (error) {
    if (error instanceof Refusal) {
      const problems = error.problems as readonly PipelineProblemJson[];
      refused.value = new Map(
        problems.filter(({ param }) => param).map((problem) => [problem.param, problem]),
      );
      fault.value = error.hint === '' ? error.message : `${error.message}. ${error.hint}`;
    } else fault.value = 'The node did not answer. Press Start again: there will be one run.';
  }
  isStarting.value = false;
}

/** In place of those that were chosen before. */
export function chooseFiles({ name, type }: PipelineParamJson, files: readonly File[]): void {
  const before = values.value[name];
  if (typeof before === 'object') before.giveUp();
  if (files.length === 0) setValue(name, '');
  else sendFiles(type, files, (state) => setValue(name, state));
}

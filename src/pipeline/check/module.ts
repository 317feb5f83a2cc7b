/** Reads one module: its action, needs, requirements and limits. */
import { GRACE_MS_MAX } from '../../core/cell/spec/limits.ts';
import { checkEnv, type EnvDraft } from '../fields/module/env.ts';
import type { EnvFiles } from '../files/env-files.ts';
import { checkCache, type CacheDraft } from '../fields/module/cache.ts';
import { checkCheckpoint } from '../fields/module/checkpoint.ts';
import { checkIf, type ConditionDraft } from '../fields/module/condition.ts';
import { checkFiles, type FilesDraft } from '../fields/module/files.ts';
import { checkForeach, type ForeachDraft } from '../fields/module/items/foreach.ts';
import { checkStrategy } from '../fields/module/items/strategy.ts';
import { withRequires } from '../fields/module/items/item-requires.ts';
import { checkPart, filesOfPart, type PartDraft } from '../fields/module/action/with.ts';
import { checkModulePolicy } from '../fields/module/policy.ts';
import { checkRequires } from '../fields/module/requires.ts';
import { checkRetry } from '../fields/module/retry.ts';
import { bytesOf, describe, Fields, isReserved } from '../text/map-reader.ts';
import type { InputEntry } from '../text/input.ts';
import { foreignModuleKeys, laterModuleKeys, moduleKeys, runKeys } from '../fields/keys.ts';
import {
  COMMAND_BYTES_MAX,
  NAME_LENGTH_MAX,
  PIPELINE_MODULES_MAX,
  REQUIRES_MAX,
  TIMEOUT_MS_MAX,
} from '../limits.ts';
import {
  DEFAULT_REQUIRES,
  DEFAULT_TIMEOUT_MS,
  type PipelineAction,
  type PipelineModule,
  type Service,
} from '../model.ts';
import { takeOpenWords, type OpenDraft } from '../fields/module/deferred-values.ts';
import { isPart, type Parts } from '../reusable/load.ts';
import { checkModuleSource } from '../fields/module/source.ts';
import { checkWords } from '../fields/module/declared.ts';
import { quote, type Problems, type Span } from '../text/problems.ts';
import { checkServices } from '../fields/module/action/services.ts';
import { checkRunSettings, type RunSettings } from '../fields/module/action/shell.ts';

export interface ModuleDraft {
  readonly module: PipelineModule;
  readonly files: FilesDraft;
  readonly foreach: ForeachDraft | undefined;
  readonly condition: ConditionDraft | undefined;
  readonly open: readonly OpenDraft[];
  /** Set when it stands for the modules of another pipeline. */
  readonly part: PartDraft | undefined;
  readonly cacheKeys: CacheDraft['keys'];
  /** Also of a `foreach` that is wrong, which is told once. */
  readonly hasItems: boolean;
  readonly env: EnvDraft;
  readonly keySpan: Span;
  readonly actionSpan: Span;
  /** Place of each need, by name, with that after which it only comes. */
  readonly needSpans: ReadonlyMap<string, Span>;
}

/** Letters of names are also used in folder names, URLs and Prometheus labels. */
const namePattern = /^[A-Za-z0-9_@][A-Za-z0-9_@.:+/-]*$/;
/** In what a part became that is there for each item of a list: `deploy (eu)/push`. */
const itemPattern = / \([^()`\p{Cc}]+\)(?=\/|$)/gu;
const functionPattern = /^[A-Za-z_$][A-Za-z0-9_$.:/-]*$/;
const exportPattern = /^[A-Za-z_$][A-Za-z0-9_$]*$/;

export function isModuleName(name: string): boolean {
  const own = name.replaceAll(itemPattern, '');
  return (
    name.length <= NAME_LENGTH_MAX &&
    namePattern.test(own) &&
    !own.includes('..') &&
    !isReserved(name)
  );
}

/** What a module gets from its pipeline. */
export interface Surroundings {
  readonly source: readonly string[];
  readonly parts: Parts;
  readonly envFiles: EnvFiles;
  /** For all commands. */
  readonly run: RunSettings;
}

/** @returns undefined when nothing of the entry could be read. */
export function checkModule(
  { key: name, keySpan, value }: InputEntry,
  { source, parts, envFiles, run }: Surroundings,
  problems: Problems,
): ModuleDraft | undefined {
  const where = `module ${quote(name)}`;
  if (!isModuleName(name)) {
    problems.add(keySpan, `${quote(name)} cannot name a module`, {
      allowed: `1 to ${NAME_LENGTH_MAX} letters, digits and _ @ . : + / -, without ..`,
    });
  }
  if (value.kind !== 'map') {
    const hint =
      value.kind === 'scalar' && typeof value.value === 'string'
        ? `a command is written as {run: ${value.value.slice(0, 40)}}`
        : undefined;
    problems.add(value.span, `${where} must be a map`, {
      found: describe(value),
      allowed: moduleKeys.join(', '),
      hint,
    });
    return undefined;
  }
  const { plain, open } = takeOpenWords(value);
  const fields = new Fields(
    plain,
    where,
    { known: moduleKeys, later: laterModuleKeys, foreign: foreignModuleKeys },
    problems,
  );
  const given = fields.text('name');
  if (given !== undefined && given !== name) {
    problems.add(fields.get('name')?.span ?? keySpan, `${where}: \`name\` differs from the key`, {
      found: quote(given),
      hint: `rename the key, or leave \`name\` out`,
    });
  }
  const action = checkAction(fields, keySpan, run, problems);
  const needSpans = checkNeeds(fields, problems);
  const afterSpans = checkAfter(fields, needSpans, problems);
  const files = checkFiles(fields, problems);
  const foreach = withRequires(
    checkStrategy(fields, problems) ?? checkForeach(fields, problems),
    fields,
    problems,
  );
  const condition = checkIf(fields, problems);
  const part = checkPart(fields, parts, problems);
  const cache = checkCache(fields, action.action, problems);
  const module: PipelineModule = {
    name,
    needs: [...needSpans.keys()],
    after: [...afterSpans.keys()],
    together: checkTogether(fields),
    action: action.action,
    env: {},
    requires:
      foreach?.foreach.requires == null ? checkRequires(fields, problems) : DEFAULT_REQUIRES,
    timeoutMs: checkTimeout(fields, problems),
    graceMs: checkGrace(fields, action.action, problems),
    retry: checkRetry(fields, where, problems),
    effectful: fields.flag('effectful') ?? false,
    cache: cache.cache,
    caches: cache.caches,
    checkpoint: checkCheckpoint(fields, action.action, problems),
    outputsOnFailure: checkOutputsOnFailure(fields, problems),
    condition: condition?.text ?? null,
    continueOnError: fields.flag('continue-on-error') ?? false,
    ...(open.length === 0
      ? {}
      : { open: Object.fromEntries(open.map(({ word, text }) => [word, text])) }),
    durationMs: fields.duration('duration', { min: 0, max: TIMEOUT_MS_MAX }) ?? 0,
    policy: checkModulePolicy(fields, where, problems),
    files: {
      inputs: files.inputs.map(({ span: _span, ...input }) => input),
      outputs: files.outputs,
    },
    source: checkModuleSource(fields, source, problems),
    foreach: foreach?.foreach ?? null,
    ...checkWords(fields),
  };
  return {
    module,
    files: part === undefined ? files : { inputs: [], outputs: filesOfPart(part.pipeline) },
    foreach,
    condition,
    open,
    part,
    cacheKeys: cache.keys,
    hasItems: fields.get('foreach') !== undefined || fields.get('strategy') !== undefined,
    env: checkEnv(fields, envFiles, problems),
    keySpan,
    actionSpan: action.span,
    needSpans: new Map([...needSpans, ...afterSpans]),
  };
}

const NO_ACTION: PipelineAction = { type: 'run', command: 'true' };

function checkAction(
  fields: Fields,
  keySpan: Span,
  settings: RunSettings,
  problems: Problems,
): { action: PipelineAction; span: Span } {
  const where = fields.where;
  const given = ['run', 'uses', 'call'].filter((key) => fields.get(key) !== undefined);
  const [key, second] = given;
  if (key === undefined) {
    problems.add(keySpan, `${where} does nothing`, { allowed: '`run`, `uses` or `call`' });
    return { action: NO_ACTION, span: keySpan };
  }
  if (second !== undefined)
    problems.add(fields.keySpan(second), `${where} has both ${quote(key)} and ${quote(second)}`, {
      allowed: 'one of `run`, `uses` and `call`',
    });
  const span = fields.get(key)?.span ?? keySpan;
  const text = fields.text(key);
  if (text === undefined) return { action: NO_ACTION, span };
  const own = checkRunSettings(fields);
  const services = checkServices(fields, problems);
  for (const each of key === 'run' ? [] : runKeys)
    if (fields.get(each) !== undefined)
      problems.add(
        fields.keySpan(each),
        `${fields.label(each)} belongs to \`run\`, which this module does not have`,
      );
  const action =
    key === 'run'
      ? runAction(text, { ...settings, ...own }, services, fields)
      : key === 'uses'
        ? usesAction(text, fields)
        : callAction(text, key, fields);
  return { action: action ?? NO_ACTION, span };
}

function runAction(
  command: string,
  { shell = '', folder }: RunSettings,
  services: readonly Service[],
  fields: Fields,
): PipelineAction | undefined {
  const node = fields.get('run');
  if (node === undefined) return undefined;
  if (command.trim() === '')
    return fields.wrong(node, 'run', 'is empty', { allowed: 'a shell command' });
  if (command.includes('\0') || !command.isWellFormed())
    return fields.wrong(node, 'run', 'holds a NUL character or half of a surrogate pair');
  const bytes = bytesOf(command);
  if (bytes > COMMAND_BYTES_MAX)
    return fields.wrong(node, 'run', `is ${bytes} bytes`, {
      allowed: `at most ${COMMAND_BYTES_MAX} bytes`,
      hint: 'put it into a script file',
    });
  return {
    type: 'run',
    command: withPlainLineEnds(command),
    ...(shell === '' ? {} : { shell }),
    ...(folder === undefined ? {} : { folder }),
    ...(services.length === 0 ? {} : { services }),
  };
}

/** Programs on Windows write `\r\n` into JSON, and the shell takes the first of the two for a part of the last word. */
function withPlainLineEnds(command: string): string {
  if (!command.includes('\r')) return command;
  // Between quotes they may be meant: `printf 'GET / HTTP/1.0\r\n'`.
  const outside = command.replaceAll(/'[^']*'|"[^"\\]*(?:\\[^][^"\\]*)*"|\\[^\r]/g, '');
  return /\r(?:\n|$)/.test(outside) ? command.replaceAll(/\r(?=\n|$)/g, '') : command;
}

function usesAction(text: string, fields: Fields): PipelineAction | undefined {
  const node = fields.get('uses');
  if (node === undefined) return undefined;
  if (text.startsWith('fn:')) return callAction(text.slice(3), 'uses', fields);
  const allowed =
    './file.ts#function, fn:NAME for a registered function, or ./other.yaml for its modules';
  // It stands for the modules of that pipeline, which take its place.
  if (isPart(text)) return { type: 'uses', file: text, export: 'default' };
  if (/^\.\.?\//.test(text)) {
    const [file = '', exported = 'default', ...rest] = text.split('#');
    const ok = rest.length === 0 && exportPattern.test(exported) && !file.includes('\0');
    return ok
      ? { type: 'uses', file, export: exported }
      : fields.wrong(node, 'uses', 'does not name a function', { allowed });
  }
  if (text.startsWith('std/'))
    return fields.wrong(
      node,
      'uses',
      'names a library module; these are not available in this version',
      { allowed },
    );
  const hint = /\.[cm]?[jt]s(#|$)/.test(text)
    ? `did you mean ${quote(`./${text.replace(/^\/+/, '')}`)}?`
    : undefined;
  return fields.wrong(node, 'uses', 'is no relative path', { allowed, hint });
}

function callAction(name: string, key: string, fields: Fields): PipelineAction | undefined {
  const node = fields.get(key);
  if (functionPattern.test(name) && name.length <= NAME_LENGTH_MAX)
    return { type: 'call', function: name };
  return (
    node &&
    fields.wrong(node, key, 'does not name a registered function', {
      allowed: 'letters, digits and _ $ . : / -',
    })
  );
}

function checkOutputsOnFailure(fields: Fields, problems: Problems): boolean {
  const key = 'outputs-on-failure';
  const isWanted = fields.flag(key) ?? false;
  if (isWanted && fields.get('outputs') === undefined)
    problems.add(
      fields.keySpan(key),
      `${fields.label(key)} belongs to \`outputs\`, which this module does not have`,
    );
  return isWanted;
}

function checkNeeds(fields: Fields, problems: Problems): Map<string, Span> {
  const both = fields.get('needs') !== undefined && fields.get('dependsOn') !== undefined;
  if (both)
    problems.add(
      fields.keySpan('dependsOn'),
      `${fields.label('dependsOn')} and \`needs\` are two names of one key`,
      { hint: 'keep one of them' },
    );
  const key = fields.get('needs') === undefined ? 'dependsOn' : 'needs';
  const spans = new Map<string, Span>();
  for (const { text, span } of fields.texts(key, PIPELINE_MODULES_MAX) ?? []) {
    if (spans.has(text)) problems.add(span, `${fields.label(key)} lists ${quote(text)} twice`);
    else spans.set(text, span);
  }
  return spans;
}

function checkGrace(fields: Fields, action: PipelineAction, problems: Problems): number | null {
  const graceMs = fields.duration('grace', { min: 0, max: GRACE_MS_MAX });
  if (fields.get('grace') !== undefined && action.type === 'call')
    problems.add(
      fields.keySpan('grace'),
      `${fields.label('grace')} is not for registered functions`,
      {
        hint: 'they are over at once when they are stopped; use `run` or `uses: ./file.ts#function`',
      },
    );
  return graceMs ?? null;
}

function checkAfter(
  fields: Fields,
  needs: ReadonlyMap<string, Span>,
  problems: Problems,
): Map<string, Span> {
  const spans = new Map<string, Span>();
  for (const { text, span } of fields.texts('after', PIPELINE_MODULES_MAX) ?? [])
    if (needs.has(text))
      problems.add(span, `${fields.label('after')} names ${quote(text)}, which it needs anyway`, {
        hint: 'keep it in `needs` if it must succeed, in `after` if it only has to be over',
      });
    else spans.set(text, span);
  return spans;
}

function checkTogether(fields: Fields): readonly string[] {
  const names = fields.texts('together', REQUIRES_MAX) ?? [];
  for (const { text } of names)
    if (text === '' || text.length > NAME_LENGTH_MAX || !text.isWellFormed())
      fields.wrong(fields.get('together')!, 'together', 'holds what is no name', {
        allowed: `text of at most ${NAME_LENGTH_MAX} characters`,
      });
  return [...new Set(names.map(({ text }) => text))];
}

function checkTimeout(fields: Fields, problems: Problems): number {
  const minutes = fields.number('timeout-minutes', { min: 0, max: TIMEOUT_MS_MAX / 60_000 });
  const node = fields.get('timeout');
  if (node !== undefined && fields.get('timeout-minutes') !== undefined) {
    problems.add(
      fields.keySpan('timeout-minutes'),
      `${fields.label('timeout-minutes')} and \`timeout\` exclude each other`,
      { hint: 'keep `timeout`' },
    );
  }
  if (node?.kind === 'scalar' && node.value === 0) return 0;
  return (
    fields.duration('timeout', { min: 0, max: TIMEOUT_MS_MAX }) ??
    (minutes === undefined ? DEFAULT_TIMEOUT_MS : Math.round(minutes * 60_000))
  );
}

/** Checks that the expressions of a pipeline refer only to names that exist in their scope. */
import type { Expr } from '@actions/expressions';
import { executionContexts } from '../../records/expression-names.ts';
import { Meter } from '../expressions/meter.ts';
import { compilePattern } from '../expressions/patterns.ts';
import {
  contextNames,
  ExpressionProblem,
  functionsOf,
  hasExpression,
  HASH_FILES,
  literalPatternsOf,
  parseCacheKey,
  parseCondition,
  parseExpression,
  parseStepCondition,
  parseStepExpression,
  parseTemplate,
  referencesOf,
  WHOLE_ITEM,
  type Reference,
  type TemplatePart,
} from '../expressions/syntax.ts';
import { gitNames, REF_KEY } from '../expressions/git-values.ts';
import { PipelineTooLarge } from '../work-limit.ts';
import { isFileType } from '../params/given-files.ts';
import type { ParamSpecs, ParamType } from '../params/spec.ts';
import { didYouMean, quote, type Problems, type Span } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';
import { itemFileProperties } from '../../core/lib/paths/item-file.ts';
import { SECRET_NAME, SECRET_NAME_LENGTH_MAX } from '../../records/automation/secret.ts';

/**
 * The parameters, modules and variables that expressions at one location in the pipeline file may
 * refer to.
 */
export interface Scope {
  /** The prefix for messages, such as "module `x`: `run`". */
  readonly label: string;
  /** The type of each parameter, by name. */
  readonly params: ReadonlyMap<string, ParamType>;
  /** The module's dependencies, or undefined at the top level of the pipeline. */
  readonly needs: ReadonlySet<string> | undefined;
  /** All module names, to distinguish an undeclared dependency from an unknown module. */
  readonly modules: ReadonlySet<string>;
  readonly env: ReadonlySet<string>;
  /**
   * Whether `item` is a file or a value here, or `none` if the module has no `foreach` or matrix.
   */
  readonly item: 'none' | 'file' | 'value';
  /** Set if the module has `foreach: nodes`. */
  readonly isEveryNode?: true;
  /** Set if the module has `strategy`. */
  readonly matrix?: MatrixScope;
  /**
   * The dependency output that this module's `foreach` iterates over, as the string `MODULE
   * OUTPUT`, or '' if there is none.
   */
  readonly list: string;
  /** Every output that is an artifact, as `MODULE OUTPUT`. */
  readonly files: ReadonlySet<string>;
  /** Those of `files` that were meant as values. Reading one causes no second error. */
  readonly refusedOutputs?: ReadonlySet<string>;
  /** Whether the text is a cache key, where `hashFiles()` is available. */
  readonly isCacheKey?: true;
  /** Whether the text names a concurrency group, where `git.ref-key` is available. */
  readonly isGroupName?: true;
  /** Whether `secrets` is available, because the value is neither stored nor shown. */
  readonly allowsSecrets?: true;
  /** Whether the value belongs to no execution, so that `paths`, `module` and `node` have none. */
  readonly isOutsideExecution?: true;
  /** Whether the value is sent to an HTTP worker. */
  readonly isForWorker?: true;
  /** Whether the module has source files for `hashFiles()` to read. */
  readonly hasSource?: boolean;
  /** The output names of each module that includes a reusable pipeline. */
  readonly parts: ReadonlyMap<string, ReadonlySet<string>>;
  /** Set in the `steps` and `output-values` of a module. */
  readonly steps?: StepsScope;
}

/** Returns the scope of a value that is evaluated at submission, outside any module. */
export function submissionScope(label: string, params: ParamSpecs): Scope {
  const none = new Set<string>();
  return {
    label,
    params: new Map(Object.entries(params).map(([name, { type }]) => [name, type])),
    needs: undefined,
    modules: none,
    env: none,
    item: 'none',
    list: '',
    files: none,
    parts: new Map(),
  };
}

interface StepsScope {
  /** The IDs of the steps that have finished when the expression is evaluated. */
  readonly earlier: ReadonlySet<string>;
  /** The IDs of the step itself and of those after it. */
  readonly later: ReadonlySet<string>;
  /** Whether `hashFiles()` is available. */
  readonly hasFiles: boolean;
}

export interface MatrixScope {
  /** The names of the matrix's lists, or undefined if they are unknown until the run. */
  readonly names: ReadonlySet<string> | undefined;
  /** The matrix's only key, if the items are that key's plain values rather than maps. */
  readonly alone?: string;
}

export interface CheckContext {
  /**
   * The names that expressions may use. `scope.label` names the module, and is '' at the top
   * level of the pipeline.
   */
  readonly scope: Scope;
  /** The text of the pipeline file, or '' for a pipeline that was defined in TypeScript. */
  readonly text: string;
  readonly problems: Problems;
}

/** Texts that may contain expressions, by name, with their positions in the file. */
export type WrittenValues = ReadonlyMap<string, { readonly value: string; readonly span: Span }>;

export function valuesOf(written: WrittenValues): Record<string, string> {
  return Object.fromEntries(Array.from(written, ([name, { value }]) => [name, value]));
}

export interface WrittenCondition {
  /** The expression without `${{ }}`. `at` is its offset in `written`. */
  readonly text: string;
  readonly at: number;
  readonly written: string;
  readonly span: Span;
}

/** Whether a reference to a file item reads the absolute path that the file has on a node. */
export function isLocalPath({
  context,
  path: [name],
}: {
  readonly context: string;
  readonly path: readonly (string | undefined)[];
}): boolean {
  return context === 'item' && (name === undefined || name === WHOLE_ITEM || name === 'path');
}

/** Reports a syntax error or an invalid reference in an `if`. */
export function checkCondition(
  { text: expression, at, written, span }: WrittenCondition,
  text: string,
  scope: Scope,
  problems: Problems,
): void {
  try {
    const isOfModule = scope.steps === undefined;
    const parsed = isOfModule ? parseCondition(expression) : parseStepCondition(expression);
    for (const reference of referencesOf(parsed, expression)) {
      if (isOfModule && ['env', ...executionContexts].includes(reference.context))
        throw new ExpressionProblem(
          `\`${reference.context}\` is not available in \`if\`, which is evaluated before the module is assigned to a node`,
          reference.offset,
          'use params, or the outputs of a dependency',
        );
      if (isOfModule && scope.item === 'file' && isLocalPath(reference))
        throw new ExpressionProblem(
          'the local path of a file item is not available in `if`, which is evaluated before the file is fetched',
          reference.offset,
          'use item.name, item.stem, item.ext, item.relpath or item.dir',
        );
      // The leader evaluates conditions, and it has the whole list that the items do not get.
      checkReference(reference, isOfModule ? { ...scope, list: '' } : scope);
    }
    checkPatterns(parsed, expression);
    const dotless = /\bitem\.ext\s*[!=]=\s*'([^.'][^']*)'/.exec(expression);
    if (scope.item === 'file' && dotless !== null)
      throw new ExpressionProblem(
        `\`item.ext\` starts with a dot, so it never equals ${quote(dotless[1]!)}`,
        dotless.index,
        `write '.${dotless[1]}'`,
      );
  } catch (error) {
    if (!(error instanceof ExpressionProblem)) throw error;
    const place = hasExpression(written)
      ? spanInTemplate(written, at + error.offset, span, text)
      : span;
    problems.add(place, `${scope.label}: ${error.message}`, { hint: error.hint });
  }
}

/**
 * Reports each invalid expression in `template`.
 * @param text The whole file, in which positions are looked up, or '' for a TypeScript pipeline.
 */
export function checkTemplate(
  template: string,
  span: Span,
  text: string,
  scope: Scope,
  problems: Problems,
): void {
  if (!hasExpression(template)) return;
  let parts: TemplatePart[];
  try {
    parts = parseTemplate(template);
  } catch (error) {
    if (!(error instanceof ExpressionProblem)) throw error;
    problems.add(
      spanInTemplate(template, error.offset, span, text),
      `${scope.label}: ${error.message}`,
      {
        hint: error.hint,
      },
    );
    return;
  }
  for (const part of parts) {
    if (part.kind !== 'expression') continue;
    const fault = faultOf(part.text, scope);
    if (fault !== undefined)
      problems.add(
        spanInTemplate(template, part.start + fault.offset, span, text),
        `${scope.label}: ${fault.message}`,
        { hint: fault.hint },
      );
  }
}

function faultOf(text: string, scope: Scope): ExpressionProblem | undefined {
  try {
    const parse = scope.isCacheKey ? parseCacheKey : parseExpression;
    const expression = scope.steps === undefined ? parse(text) : parseStepExpression(text);
    for (const reference of referencesOf(expression, text)) checkReference(reference, scope);
    checkPatterns(expression, text);
    if (scope.steps?.hasFiles === false && functionsOf(expression).includes(HASH_FILES.name))
      throw new ExpressionProblem(
        '`hashFiles()` is not available here',
        Math.max(0, text.search(/hashfiles/i)),
        'call it in a step, and write the result to "$SKEIN_OUTPUT"',
      );
    if (scope.isCacheKey && !scope.hasSource && functionsOf(expression).includes(HASH_FILES.name))
      throw new ExpressionProblem(
        '`hashFiles()` has no files to hash, because the module has no source files',
        Math.max(0, text.search(/hashfiles/i)),
        'add `source: .` to the pipeline, or build the key from the output of a dependency',
      );
    return undefined;
  } catch (error) {
    if (error instanceof ExpressionProblem) return error;
    throw error;
  }
}

function checkPatterns(expression: Expr, text: string): void {
  for (const pattern of literalPatternsOf(expression))
    try {
      compilePattern(new Meter(), pattern);
    } catch (error) {
      if (error instanceof PipelineTooLarge) throw error;
      throw new ExpressionProblem((error as Error).message, Math.max(0, text.indexOf(pattern)));
    }
}

const executionProperties = {
  paths: new Set(['work', 'temp']),
  module: new Set(['name']),
  node: new Set(['name', 'os', 'arch']),
};

function checkExecutionContext({ context, path, offset }: Reference, scope: Scope): void {
  if (scope.isOutsideExecution || (context === 'paths' && scope.isCacheKey))
    throw new ExpressionProblem(
      `\`${context}\` is not available here`,
      offset,
      'it can be used in `env`, `run` and steps',
    );
  const names = executionProperties[context as keyof typeof executionProperties];
  known(`${context} property`, path[0], names, offset);
}

function checkReference({ context, path, offset }: Reference, scope: Scope): void {
  switch (context as (typeof contextNames)[number] | 'steps') {
    case 'steps':
      return checkStep(path, offset, scope.steps!);
    case 'params':
      return checkParam(path, offset, scope);
    case 'env':
      // Steps can set variables whose names are not known beforehand.
      if (scope.steps !== undefined) return;
      if (path[0] === undefined)
        throw new ExpressionProblem(
          '`env` needs the name of a variable',
          offset,
          'for example, write ${{ env.NAME }}',
        );
      return known('variable', path[0], scope.env, offset);
    case 'run':
      return known('run property', path[0], new Set(['id', 'name']), offset);
    case 'git':
      if (path[0] !== REF_KEY) return known('git property', path[0], new Set(gitNames), offset);
      if (scope.isGroupName) return;
      throw new ExpressionProblem(
        '`git.ref-key` is available only in the name of a `concurrency` group',
        offset,
        'use `git.repository` and `git.ref`',
      );
    case 'trigger':
      return known('trigger property', path[0], new Set(['name', 'kind', 'time']), offset);
    case 'paths':
    case 'module':
    case 'node':
      return checkExecutionContext({ context, path, offset }, scope);
    case 'item':
      return checkItem(path, offset, scope);
    case 'matrix':
      if (scope.matrix === undefined)
        throw new ExpressionProblem(
          '`matrix` is available only in a module with `strategy`',
          offset,
        );
      return scope.matrix.names === undefined
        ? undefined
        : known('matrix key', path[0], scope.matrix.names, offset);
    case 'needs':
      return checkNeeds(path, offset, scope);
    case 'secrets':
      return checkSecret(path, offset, scope);
  }
}

export const SECRETS_HINT =
  'secrets can be used in `run`, `env`, `services` and the `with` of a reusable pipeline';

function checkSecret(
  [name, ...below]: readonly (string | undefined)[],
  offset: number,
  { allowsSecrets, isForWorker }: Scope,
): void {
  if (allowsSecrets !== true)
    throw new ExpressionProblem(
      '`secrets` is not available here, because the value would be stored or shown',
      offset,
      isForWorker ? 'HTTP workers receive no secrets; give the worker its own' : SECRETS_HINT,
    );
  if (name === undefined || below.length > 0)
    throw new ExpressionProblem(
      '`secrets` must be followed by one fixed name, because a module gets only the secrets that it names',
      offset,
      'for example, write ${{ secrets.NAME }}',
    );
  if (!SECRET_NAME.test(name) || name.length > SECRET_NAME_LENGTH_MAX)
    throw new ExpressionProblem(
      `${quote(name)} is not a valid name for a secret`,
      offset,
      `use at most ${SECRET_NAME_LENGTH_MAX} letters, digits and underscores`,
    );
}

const stepProperties: ReadonlySet<string> = new Set(['outputs', 'outcome', 'conclusion']);

function checkStep(
  [id, property]: readonly (string | undefined)[],
  offset: number,
  { earlier, later }: StepsScope,
): void {
  if (id !== undefined && later.has(id))
    throw new ExpressionProblem(
      `step ${quote(id)} has not run yet`,
      offset,
      'a step can read only the steps before it',
    );
  known('step ID', id, earlier, offset);
  known('step property', property, stepProperties, offset);
}

/** The properties of a file parameter that expressions can read without fetching the files. */
const fileProperties = {
  file: new Set(['name', 'size', 'cid']),
  files: new Set(['count', 'size', 'cid']),
};

function checkParam(
  [name, property]: readonly (string | undefined)[],
  offset: number,
  { params }: Scope,
): void {
  if (name !== undefined && !params.has(name))
    known('parameter', name, new Set(params.keys()), offset);
  const type = name === undefined ? undefined : params.get(name);
  if (type === undefined || !isFileType(type)) return;
  const names = fileProperties[type];
  if (property === undefined)
    throw new ExpressionProblem(
      `parameter ${quote(name ?? '')} is of type ${type} and cannot be used as a value`,
      offset,
      `list it in \`inputs\` to get its path in an environment variable, or use ${[...names].map((each) => `params.${name}.${each}`).join(', ')}`,
    );
  known('file property', property, names, offset);
}

function checkItem([name]: readonly (string | undefined)[], offset: number, { item }: Scope): void {
  if (item === 'none')
    throw new ExpressionProblem('`item` is available only in a module with `foreach`', offset);
  if (item === 'file' && name !== WHOLE_ITEM)
    known('item property', name, new Set(['path', ...itemFileProperties, 'index']), offset);
}

/**
 * The properties of `needs.NAME` that describe how a dependency finished. See
 * `core/cell/state/dependency-results.ts`.
 */
const endNames: readonly string[] = ['result', 'outcome', 'failures'];

function checkNeeds(path: readonly (string | undefined)[], offset: number, scope: Scope): void {
  const [name, section] = path;
  if (scope.needs === undefined)
    throw new ExpressionProblem('`needs` is available only inside a module', offset);
  // `needs['NAME/*'].result` is the combined result of the reusable pipeline NAME. Expansion
  // generates this form, so it occurs when an expanded pipeline is printed and loaded again.
  if (name?.endsWith('/*') === true && section === 'result') return;
  if (name !== undefined && !scope.needs.has(name)) {
    if (!scope.modules.has(name))
      throw new ExpressionProblem(
        `unknown module ${quote(name)}`,
        offset,
        didYouMean(suggest(name, scope.needs)),
      );
    throw new ExpressionProblem(
      `module ${quote(name)} is not a dependency of this module`,
      offset,
      `add the dependency: needs: [${[...scope.needs, name].slice(-5).join(', ')}]`,
    );
  }
  const outputs = name === undefined ? undefined : scope.parts.get(name);
  if (outputs !== undefined) checkPartNeed(name!, [section, path[2]], outputs, offset);
  // Expansion generates `neverStarted` in the conditions of a reusable pipeline's modules.
  if (section === 'neverStarted' && name?.includes('/') === true) return;
  if (section !== undefined && endNames.includes(section)) return;
  if (section !== undefined && section !== 'outputs') {
    throw new ExpressionProblem(
      `a dependency has no property ${quote(section)}`,
      offset,
      `write needs.${name ?? '*'}.outputs.${path[2] ?? 'NAME'}, or ${endNames.join(', ')} in place of outputs`,
    );
  }
  if (scope.list === `${name} ${path[2]}`)
    throw new ExpressionProblem(
      `this module iterates over output ${quote(path[2] ?? '')} of ${quote(name ?? '')}, so it cannot read the whole list`,
      offset,
      'use `item`',
    );
  const output = `${name} ${path[2]}`;
  if (scope.files.has(output) && scope.refusedOutputs?.has(output) !== true)
    throw new ExpressionProblem(
      `output ${quote(path[2] ?? '')} of ${quote(name ?? '')} is an artifact and cannot be used as a value`,
      offset,
      `list it in \`inputs\` to get its path in an environment variable`,
    );
}

/**
 * A module that includes a reusable pipeline exposes only `result` and that pipeline's declared
 * outputs.
 */
function checkPartNeed(
  name: string,
  [section, output]: readonly (string | undefined)[],
  outputs: ReadonlySet<string>,
  offset: number,
): void {
  if (section === 'result') return;
  if (section !== 'outputs' || output === undefined)
    throw new ExpressionProblem(
      `${quote(name)} is a reusable pipeline, which exposes only \`result\` and individual outputs`,
      offset,
      `write needs.${name}.result or needs.${name}.outputs.NAME`,
    );
  known(`output of ${quote(name)}`, output, outputs, offset);
}

function known(
  what: string,
  name: string | undefined,
  names: ReadonlySet<string>,
  offset: number,
): void {
  if (name === undefined || names.has(name)) return;
  const hint =
    didYouMean(suggest(name, names)) ??
    (names.size === 0 ? 'none are defined' : `available: ${[...names].slice(0, 20).join(', ')}`);
  throw new ExpressionProblem(`unknown ${what} ${quote(name)}`, offset, hint);
}

/**
 * Maps offset `at` in a decoded string to its position in the file. Quotes, escapes and indentation
 * shift offsets, so the n-th `${{` in the value is matched with the n-th one in the file's text.
 */
export function spanInTemplate(template: string, at: number, span: Span, text: string): Span {
  if (span.start < 0) return span;
  const source = text.slice(span.start, span.end);
  const openBefore = template.lastIndexOf('${{', at);
  const nth = template.slice(0, openBefore).split('${{').length - 1;
  let open = -1;
  for (let count = 0; count <= nth; count++) {
    open = source.indexOf('${{', open + 1);
    if (open === -1) return span;
  }
  const within = at - openBefore;
  const same = source.slice(open, open + within) === template.slice(openBefore, at);
  const start = span.start + open + (same ? within : 0);
  const word = /^(?:\$\{\{|[\w-]+|\S)/.exec(text.slice(start, start + 128));
  return { start, end: start + (word?.[0].length ?? 1) };
}

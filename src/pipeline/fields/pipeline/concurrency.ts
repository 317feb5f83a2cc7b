/** Reads `concurrency`, which is a group name or a map, as in GitHub Actions. */
import type { Concurrency, RunSpec } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import { evaluateEnv } from '../../expressions/expressions.ts';
import { hasExpression, parseTemplate, templateReferences } from '../../expressions/syntax.ts';
import { NAME_LENGTH_MAX } from '../../limits.ts';
import { withWrittenNumbers } from '../../params/number-params.ts';
import { readsAny } from '../../params/placeholders.ts';
import type { Params, ParamSpec } from '../../params/spec.ts';
import type { InputNode } from '../../text/input.ts';
import { describe, Fields } from '../../text/map-reader.ts';
import { didYouMean, quote, type Problems, type Span } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import type { CompileContext } from '../module/field.ts';
import { checkTemplate, submissionScope, type Scope } from '../references.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';
import { pipelineNameField } from './name.ts';
import { paramsField } from './params.ts';

const FORM = 'NAME or { group: NAME, cancel-in-progress: true }';

const queueWords = ['single', 'max'] as const;

export interface PipelineConcurrency {
  /** The name of the group. It may contain expressions over parameters. */
  readonly group: string;
  /**
   * Whether a new run cancels the run in progress. A string is an expression over parameters that
   * yields this flag.
   */
  readonly cancelInProgress: boolean | string;
  /** It is absent unless the pipeline sets it. */
  readonly queue?: Concurrency['queue'];
}

export interface ConcurrencyGroup {
  /**
   * The pipeline's concurrency group, in which only one run executes at a time, or null if it has
   * none.
   */
  readonly concurrency: PipelineConcurrency | null;
}

const groupType = types.nonEmptyText();
const concurrencyType = types.map({
  group: {
    type: groupType,
    description:
      'The name of the group. Expressions may use `params`, `git` and `run`. `git.ref-key` is unique for each repository and ref.',
    required: true,
    expressions: true,
  },
  'cancel-in-progress': {
    type: types.anyOf(types.boolean, types.expression),
    description: 'Cancels the run that is in progress instead of waiting for it to finish.',
    default: '`false`',
    expressions: true,
  },
  queue: {
    type: types.choice(queueWords),
    description:
      'With `single`, a new run cancels the run that is waiting. With `max`, up to 100 runs wait in the order of submission.',
    default: 'runs wait in order, and a push replaces a waiting build of its ref',
  },
});
const concurrencyKeys = types.keyNames(concurrencyType);

export const concurrencyField = definePipelineField({
  keys: {
    concurrency: {
      type: types.anyOf(groupType, concurrencyType),
      description:
        'Allows one run at a time in the named group, across all pipelines in the cluster. A string is the name of the group.',
      reference: 'src/pipeline/fields/pipeline/concurrency.md',
      expressions: true,
    },
  },
  dependsOn: [pipelineNameField, paramsField],
  read(fields, problems, { pipeline, file }): ConcurrencyGroup {
    const node = fields.get('concurrency');
    if (node === undefined) return { concurrency: null };
    return { concurrency: new Reader(pipeline.params, file.text, problems).read(node, fields) };
  },
  compile: ({ name, concurrency }, context) =>
    concurrency === null ? {} : compileConcurrency(name, concurrency, context),
  toJson({ concurrency }) {
    if (concurrency === null) return {};
    const { group, cancelInProgress, queue } = concurrency;
    return {
      concurrency: { group, 'cancel-in-progress': cancelInProgress, ...(queue && { queue }) },
    };
  },
});

class Reader {
  readonly #scope: Scope;
  readonly #text: string;
  readonly #problems: Problems;

  constructor(params: Readonly<Record<string, ParamSpec>>, text: string, problems: Problems) {
    this.#text = text;
    this.#problems = problems;
    this.#scope = submissionScope('`concurrency`', params);
  }

  read(node: InputNode, fields: Fields): PipelineConcurrency | null {
    if (node.kind === 'scalar' && typeof node.value === 'string')
      return { group: this.#group(node, node.value), cancelInProgress: false };
    if (node.kind !== 'map') {
      const hint =
        node.kind === 'scalar' && typeof node.value === 'number'
          ? 'to limit how many modules of a run execute at once, use `max-parallel`'
          : undefined;
      fields.wrong(node, 'concurrency', 'must be a name or a map', { allowed: FORM, hint });
      return null;
    }
    const map = new Fields(node, '`concurrency`', { known: concurrencyKeys }, this.#problems);
    const group = map.get('group');
    if (group === undefined)
      this.#problems.add(node.span, '`concurrency` has no `group`', { allowed: FORM });
    const name = group === undefined ? '' : map.text('group');
    const cancelInProgress = this.#cancels(map);
    const queue = this.#queue(map);
    if (queue === 'max' && cancelInProgress === true)
      this.#problems.add(
        map.keySpan('queue'),
        '`concurrency`: `queue: max` and `cancel-in-progress` cannot be used together',
        { hint: 'a run that cancels the previous run never waits; remove one of them' },
      );
    return group === undefined || name === undefined
      ? null
      : { group: this.#group(group, name), cancelInProgress, ...(queue && { queue }) };
  }

  #group(node: InputNode, name: string): string {
    this.#checkExpressions(name, node.span, { ...this.#scope, isGroupName: true });
    const isSound =
      name.trim() !== '' &&
      (name.length <= NAME_LENGTH_MAX || hasExpression(name)) &&
      name.isWellFormed() &&
      !/\p{Cc}/u.test(name);
    if (!isSound)
      this.#problems.add(node.span, '`concurrency`: the group name is not valid', {
        found: describe(node),
        allowed: `1 to ${NAME_LENGTH_MAX} characters on one line`,
      });
    return name;
  }

  #cancels(map: Fields): PipelineConcurrency['cancelInProgress'] {
    const node = map.get('cancel-in-progress');
    const value = node?.kind === 'scalar' ? node.value : undefined;
    if (node === undefined || typeof value !== 'string' || !/^\s*\$\{\{.*\}\}\s*$/s.test(value))
      return map.flag('cancel-in-progress') ?? false;
    this.#checkExpressions(value, node.span, this.#scope);
    return value;
  }

  #queue(map: Fields): PipelineConcurrency['queue'] {
    const node = map.get('queue');
    if (node === undefined) return undefined;
    const value = node.kind === 'scalar' ? node.value : undefined;
    const word = queueWords.find((known) => known === value);
    if (word === undefined)
      this.#problems.add(node.span, '`concurrency`: `queue` has an unknown value', {
        found: describe(node),
        allowed: queueWords.join(', '),
        hint: typeof value === 'string' ? didYouMean(suggest(value, queueWords)) : undefined,
      });
    return word;
  }

  /** The expressions are evaluated at submission, so they may use only `params`, `git` and `run`. */
  #checkExpressions(template: string, span: Span, scope: Scope): void {
    const unknown = unknownYet(template);
    if (unknown === undefined)
      return checkTemplate(template, span, this.#text, scope, this.#problems);
    this.#problems.add(
      span,
      `\`concurrency\`: \`${unknown}\` is not known when a run is submitted`,
      {
        hint: 'use params, run.name or run.id',
      },
    );
  }
}

function unknownYet(template: string): string | undefined {
  if (!hasExpression(template)) return undefined;
  // `checkTemplate` reports syntax errors with a better message.
  return templateReferences(template)
    .filter(({ context }) => !['run', 'params', 'git'].includes(context))
    .map(({ context, path }) => [context, ...path.slice(0, 1)].join('.'))[0];
}

/** A placeholder for `run.id`, which is not assigned until the run is accepted. */
const OWN_ID = '\0id\0';

/**
 * Evaluates the `concurrency` settings for one run. Returns `{}` if they depend on a parameter that
 * is missing in a preview.
 * @throws SkeinError PARAM_INVALID
 */
function compileConcurrency(
  pipeline: string,
  concurrency: PipelineConcurrency,
  { params, numbers, standIns }: CompileContext,
): Pick<RunSpec, 'concurrency' | 'waitsInOrder'> {
  const { group: written, cancelInProgress: cancels, queue } = concurrency;
  if ([written, String(cancels)].some((template) => isUnknown(template, standIns))) return {};
  const textOf = (template: string): string => {
    const { text = '' } = withWrittenNumbers({ text: template }, numbers);
    try {
      const context = { params, needs: {}, run: { id: OWN_ID, name: pipeline } };
      return evaluateEnv({ text }, context)['text'] ?? '';
    } catch (error) {
      const why = (error as Error).message.replace(/^env text: /, '');
      throw wrong(`${quote(template)}: ${why}`, error);
    }
  };
  const group = textOf(written);
  // A group name that contains the run's ID is unique to this run, so the group has no effect and
  // is dropped.
  if (group.includes(OWN_ID)) return {};
  if (group.trim() === '' || group.length > NAME_LENGTH_MAX || /\p{Cc}/u.test(group))
    throw wrong(
      `group ${quote(written)} is ${JSON.stringify(group.slice(0, NAME_LENGTH_MAX))}, but must be 1 to ${NAME_LENGTH_MAX} characters on one line`,
    );
  const answer = typeof cancels === 'boolean' ? String(cancels) : textOf(cancels);
  if (answer !== 'true' && answer !== 'false')
    throw wrong(
      `\`cancel-in-progress\` ${quote(String(cancels))} is ${JSON.stringify(answer)}, but must be true or false`,
    );
  if (answer === 'true' && queue === 'max')
    throw wrong(
      '`queue: max` and `cancel-in-progress` cannot be used together, and `cancel-in-progress` is true for this run',
    );
  const cancelInProgress = answer === 'true';
  return {
    concurrency: { group, cancelInProgress, queue: queue ?? 'single' },
    ...(queue === undefined && !cancelInProgress && { waitsInOrder: true }),
  };
}

function isUnknown(template: string, standIns: Params): boolean {
  return (
    hasExpression(template) &&
    parseTemplate(template).some(
      (part) => part.kind === 'expression' && readsAny(part.text, standIns),
    )
  );
}

function wrong(what: string, cause?: unknown): SkeinError {
  return new SkeinError('PARAM_INVALID', `\`concurrency\`: ${what}`, {}, { cause });
}

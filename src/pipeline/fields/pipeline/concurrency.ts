/** Reads `concurrency`: a name, or a map with the name of the group. Both as in GitHub Actions. */
import {
  ExpressionProblem,
  hasExpression,
  parseExpression,
  parseTemplate,
  referencesOf,
} from '../../expressions/syntax.ts';
import { describe, Fields } from '../../text/map-reader.ts';
import type { InputNode } from '../../text/input.ts';
import { concurrencyKeys, queueWords } from '../keys.ts';
import { NAME_LENGTH_MAX } from '../../limits.ts';
import type { ParamSpec, PipelineConcurrency } from '../../model.ts';
import { didYouMean, type Problems, type Span } from '../../text/problems.ts';
import { checkTemplate, type Scope } from '../references.ts';
import { suggest } from '../../text/suggest.ts';

const FORM = 'NAME or { group: NAME, cancel-in-progress: true }';

/** @param text the whole file. @returns null where no run waits for another one. */
export function checkConcurrency(
  fields: Fields,
  params: Readonly<Record<string, ParamSpec>>,
  text: string,
  problems: Problems,
): PipelineConcurrency | null {
  const node = fields.get('concurrency');
  if (node === undefined) return null;
  return new Reader(params, text, problems).read(node, fields);
}

class Reader {
  readonly #scope: Scope;
  readonly #text: string;
  readonly #problems: Problems;

  constructor(params: Readonly<Record<string, ParamSpec>>, text: string, problems: Problems) {
    const none = new Set<string>();
    this.#text = text;
    this.#problems = problems;
    this.#scope = {
      label: '`concurrency`',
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

  read(node: InputNode, fields: Fields): PipelineConcurrency | null {
    if (node.kind === 'scalar' && typeof node.value === 'string')
      return { group: this.#group(node, node.value), cancelInProgress: false, queue: 'single' };
    if (node.kind !== 'map') {
      const hint =
        node.kind === 'scalar' && typeof node.value === 'number'
          ? 'modules of one run at a time are limited by `max-parallel`'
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
        '`concurrency`: `queue: max` and `cancel-in-progress` exclude each other',
        { hint: 'a run that cancels the one before it never waits; keep one of them' },
      );
    return group === undefined || name === undefined
      ? null
      : { group: this.#group(group, name), cancelInProgress, queue };
  }

  #group(node: InputNode, name: string): string {
    this.#checkExpressions(name, node.span);
    const isSound =
      name.trim() !== '' &&
      (name.length <= NAME_LENGTH_MAX || hasExpression(name)) &&
      name.isWellFormed() &&
      !/\p{Cc}/u.test(name);
    if (!isSound)
      this.#problems.add(node.span, '`concurrency`: the name of the group is not usable', {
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
    this.#checkExpressions(value, node.span);
    return value;
  }

  #queue(map: Fields): PipelineConcurrency['queue'] {
    const node = map.get('queue');
    if (node === undefined) return 'single';
    const value = node.kind === 'scalar' ? node.value : undefined;
    const word = queueWords.find((known) => known === value);
    if (word === undefined)
      this.#problems.add(node.span, '`concurrency`: `queue` is no word that is known', {
        found: describe(node),
        allowed: queueWords.join(', '),
        hint: typeof value === 'string' ? didYouMean(suggest(value, queueWords)) : undefined,
      });
    return word ?? 'single';
  }

  /** It is made when a run is submitted, of what is known then. */
  #checkExpressions(template: string, span: Span): void {
    const unknown = unknownYet(template);
    if (unknown === undefined)
      return checkTemplate(template, span, this.#text, this.#scope, this.#problems);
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
  try {
    return parseTemplate(template)
      .flatMap((part) =>
        part.kind === 'literal' ? [] : referencesOf(parseExpression(part.text), part.text),
      )
      .filter(({ context }) => context !== 'run' && context !== 'params')
      .map(({ context, path }) => [context, ...path.slice(0, 1)].join('.'))[0];
  } catch (error) {
    // `checkTemplate` says it better.
    if (error instanceof ExpressionProblem) return undefined;
    throw error;
  }
}

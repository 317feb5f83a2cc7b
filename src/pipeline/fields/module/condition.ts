/** Reads `if` and `continue-on-error` of a module. */
import { isCleanup } from '../../../core/cell/state/failed-values/rule.ts';
import { CONDITION_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { Condition, ModuleSpec } from '../../../core/cell/spec/types.ts';
import { SUCCESS } from '../../../core/cell/state/conditions.ts';
import { SkeinError } from '../../../errors.ts';
import { scriptOf } from '../../../records/actions.ts';
import { compileCondition } from '../../expressions/condition.ts';
import { namesIn, renamed } from '../../expressions/renaming.ts';
import { ExpressionProblem, hasExpression, parseTemplate } from '../../expressions/syntax.ts';
import { readsAny } from '../../params/placeholders.ts';
import type { GivenParams } from '../../params/spec.ts';
import type { Fields } from '../../text/map-reader.ts';
import { quote, type Problems } from '../../text/problems.ts';
import { checkCondition, type Scope, type WrittenCondition } from '../references.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';

export interface If {
  /** The expression of `if`, or null if the module runs when all its dependencies have succeeded. */
  readonly condition: string | null;
  /**
   * The `if` as the user wrote it, or '' if there was none. Set only if `condition` has been
   * rewritten, for a matrix or a reusable pipeline.
   */
  readonly writtenCondition?: string;
}

export const conditionField = defineField({
  keys: {
    if: {
      type: types.anyOf(types.nonEmptyText(CONDITION_LENGTH_MAX), types.boolean),
      description:
        'A condition, with or without `${{ }}`. The module is skipped if it is false. `success()` is implied unless the condition calls `success()`, `failure()`, `always()` or `cancelled()`.',
      reference: 'src/pipeline/fields/module/if.md',
      default: '`success()`',
      expressions: true,
    },
  },
  draft: (fields, problems): { readonly condition: WrittenCondition | undefined } => ({
    condition: checkIf(fields, problems),
  }),
  read: (_fields, _problems, { condition }): If => ({ condition: condition?.text ?? null }),
  check({ module, condition }, { scope, text, problems }) {
    if (condition !== undefined) checkConditionOf(module.name, condition, text, scope, problems);
  },
  rewrite: ({ condition }, rename) =>
    condition === null ? {} : { condition: renamed(condition, rename) },
  compile({ name, condition, writtenCondition: written }, context) {
    if (condition === null) return {};
    const compiled = conditionOf(name, condition, context);
    // A commit message can make the text too long. Once it has been evaluated, it is only displayed.
    if (!compiled.open && condition.length > CONDITION_LENGTH_MAX && written)
      return { condition: { ...compiled, text: written } };
    return {
      condition:
        written === undefined || written === condition ? compiled : { ...compiled, written },
    };
  },
  toJson: ({ condition }) => (condition === null ? {} : { if: condition }),
});

/**
 * Makes a clean-up module wait for its cancelled dependencies to stop, if it may read their output
 * values. A function gets all of them. Other clean-up modules start at once.
 */
export function withAwaitedStop(module: ModuleSpec): ModuleSpec {
  const { condition, action, env, foreach, needs } = module;
  if (condition === undefined || !isCleanup(module) || needs.length === 0) return module;
  const texts = JSON.stringify([condition.text, env, action]);
  const mayRead =
    scriptOf(action) === undefined ||
    foreach?.source.type === 'value' ||
    // `needs` counts unless it is followed by a module's name and another property.
    /\bneeds\b(?!(?:\.[\w*-]+|\['[^']*'\])\.(?:result|outcome|failures|neverStarted)\b)/i.test(
      texts,
    );
  return mayRead ? { ...module, condition: { ...condition, awaitsStop: true } } : module;
}

export interface ContinueOnError {
  /** Whether the run and the dependent modules continue if this module fails. */
  readonly continueOnError: boolean;
}

export const continueOnErrorField = defineField({
  keys: {
    'continue-on-error': {
      type: types.anyOf(types.boolean, types.expression),
      description:
        'Lets the module fail without failing the run. Dependent modules still run, with the outputs that exist. An expression may use `params`, and `item` or `matrix` if the list is known at submission.',
      reference: 'src/pipeline/fields/module/continue-on-error.md',
      default: '`false`',
      expressions: true,
    },
  },
  read: (fields): ContinueOnError => ({
    continueOnError: fields.flag('continue-on-error') ?? false,
  }),
  compile: ({ continueOnError }) => (continueOnError ? { continueOnError } : {}),
  toJson: ({ continueOnError }) => (continueOnError ? { 'continue-on-error': true } : {}),
});

/** @throws SkeinError PARAM_INVALID */
function conditionOf(module: string, text: string, { params, standIns }: GivenParams): Condition {
  try {
    return compileCondition(text, readsAny(text, standIns) ? undefined : params);
  } catch (error) {
    throw new SkeinError(
      'PARAM_INVALID',
      `module ${quote(module)}: \`if\` cannot be evaluated: ${(error as Error).message}`,
      {},
      { cause: error },
    );
  }
}

export function checkIf(fields: Fields, problems: Problems): WrittenCondition | undefined {
  const node = fields.get('if');
  if (node === undefined) return undefined;
  const { span } = node;
  if (node.kind === 'scalar' && typeof node.value === 'boolean') {
    const text = String(node.value);
    return { text, at: 0, written: text, span };
  }
  const written = fields.text('if');
  if (written === undefined) return undefined;
  const inner = hasExpression(written) ? onlyExpression(written) : { text: written, at: 0 };
  if (inner === undefined) {
    problems.add(span, `${fields.label('if')} must be a single expression`, {
      hint: 'text outside ${{ … }} would make it always true; put the whole condition inside the braces, as in ${{ a && b }}',
    });
    return undefined;
  }
  const text = inner.text.trim();
  if (text === '' || text.length > CONDITION_LENGTH_MAX)
    return fields.wrong(node, 'if', text === '' ? 'is empty' : `has ${text.length} characters`, {
      allowed: `an expression of at most ${CONDITION_LENGTH_MAX} characters, such as always()`,
    });
  const at = inner.at + inner.text.length - inner.text.trimStart().length;
  return { text, at, written, span };
}

/**
 * Returns the text and offset of the single `${{ … }}` in `written`. Returns undefined if there are
 * several expressions, or text outside the braces.
 */
function onlyExpression(written: string): { text: string; at: number } | undefined {
  try {
    const parts = parseTemplate(written).filter(
      (part) => part.kind === 'expression' || part.text.trim() !== '',
    );
    const [only] = parts;
    return parts.length === 1 && only?.kind === 'expression'
      ? { text: only.text, at: only.start }
      : undefined;
  } catch (error) {
    if (error instanceof ExpressionProblem) return { text: written, at: 0 };
    throw error;
  }
}

/** Reports a condition that cannot be evaluated or can never be true. */
function checkConditionOf(
  module: string,
  draft: WrittenCondition,
  text: string,
  scope: Scope,
  problems: Problems,
): void {
  const label = `module ${quote(module)}: \`if\``;
  const before = problems.count;
  checkCondition(draft, text, { ...scope, label }, problems);
  if (
    problems.count === before &&
    scope.isEveryNode === true &&
    namesIn(draft.text).some(({ context }) => context === 'item')
  )
    problems.add(draft.span, `${label} cannot refer to \`item\` with \`foreach: nodes\``, {
      hint: 'select the nodes with `requires`',
    });
  if (problems.count > before || scope.needs === undefined || scope.needs.size > 0) return;
  let condition: Condition;
  try {
    condition = compileCondition(draft.text, undefined);
  } catch (error) {
    return problems.add(draft.span, `${label} cannot be evaluated: ${(error as Error).message}`);
  }
  const { under, open } = condition;
  if (!open && under !== 0 && (under & SUCCESS) === 0)
    problems.add(
      draft.span,
      `${label} is never true, because the module has no dependencies that could fail`,
      {
        hint: 'add the modules whose failure should trigger this one: needs: [MODULE]',
      },
    );
}

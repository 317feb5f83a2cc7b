/** Reads `if` and `continue-on-error` of a module. */
import { SUCCESS } from '../../../core/cell/state/conditions.ts';
import { CONDITION_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { Condition } from '../../../core/cell/spec/types.ts';
import { compileCondition } from '../../expressions/condition.ts';
import { ExpressionProblem, hasExpression, parseTemplate } from '../../expressions/syntax.ts';
import type { Fields } from '../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import { checkCondition, type Scope } from '../references.ts';

export interface ConditionDraft {
  /** The expression, without `${{ }}`. */
  readonly text: string;
  /** Where it begins in what was written. */
  readonly at: number;
  readonly written: string;
  readonly span: Span;
}

export function checkIf(fields: Fields, problems: Problems): ConditionDraft | undefined {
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
    problems.add(span, `${fields.label('if')} is more than one expression`, {
      hint: 'with text around it ${{ … }} would always be true: put all of it between the braces, as ${{ a && b }}',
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

/** @returns undefined where there are several, or text besides. */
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

/** Adds a problem when it cannot be evaluated, or would never be true. */
export function checkConditionOf(
  module: string,
  draft: ConditionDraft,
  text: string,
  scope: Scope,
  problems: Problems,
): void {
  const label = `module ${quote(module)}: \`if\``;
  const before = problems.count;
  checkCondition(draft, text, { ...scope, label }, problems);
  if (problems.count > before || scope.needs === undefined || scope.needs.size > 0) return;
  let condition: Condition;
  try {
    condition = compileCondition(draft.text, undefined);
  } catch (error) {
    return problems.add(draft.span, `${label} cannot be evaluated: ${(error as Error).message}`);
  }
  const { under, open } = condition;
  if (!open && under !== 0 && (under & SUCCESS) === 0)
    problems.add(draft.span, `${label} is never true: it needs nothing that could end badly`, {
      hint: 'name what it cleans up after: needs: [MODULE]',
    });
}

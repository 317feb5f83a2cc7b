/** Handles JSON values whose strings are templates, such as the `with` of a module for HTTP workers. */
import { SkeinError } from '../../errors.ts';
import { mapStrings } from '../../records/http-workers.ts';
import type { Json } from '../../records/json.ts';
import { evaluateEnv, evaluationCode, type ExpressionContext } from './expressions.ts';
import { hasExpression, parseTemplate } from './syntax.ts';

/** Returns the strings of a value that contain expressions. */
export function templatesIn(value: Json): string[] {
  const templates: string[] = [];
  mapStrings(value, (text) => (hasExpression(text) ? templates.push(text) : null));
  return templates;
}

/**
 * Evaluates the templates in a value. A string that is exactly one expression takes the type of
 * its result. All templates share one evaluation limit.
 * @param env The unevaluated variables that `env.NAME` reads.
 * @throws SkeinError MODULE_SPAWN, SECRET_UNAVAILABLE
 */
export function evaluateJson(
  value: Json,
  env: Readonly<Record<string, string>>,
  context: ExpressionContext,
): Json {
  const labels = new Map(templatesIn(value).map((text, at) => [text, `(with ${at + 1})`]));
  const templates = Object.fromEntries(
    Array.from(labels, ([text, label]) => {
      const only = wholeExpression(text);
      return [label, only === undefined ? text : `\${{ toJSON(${only}) }}`];
    }),
  );
  let results: Readonly<Record<string, string>>;
  try {
    results = evaluateEnv({ ...env, ...templates }, context, Object.keys(templates));
  } catch (error) {
    const why = (error as Error).message.replace(/^env \(with \d+\): /, '');
    throw new SkeinError(
      evaluationCode(error),
      `\`with\` cannot be evaluated: ${why}`,
      {},
      { cause: error },
    );
  }
  return mapStrings(value, (text) => {
    const label = labels.get(text);
    if (label === undefined) return text;
    const result = results[label]!;
    return wholeExpression(text) === undefined ? result : (JSON.parse(result) as Json);
  });
}

function wholeExpression(template: string): string | undefined {
  const [first, second] = parseTemplate(template);
  return first?.kind === 'expression' && second === undefined ? first.text : undefined;
}

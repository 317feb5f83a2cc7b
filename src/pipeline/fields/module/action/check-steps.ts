/** Checks the expressions of `steps` and `output-values`. */
import { quote, type Span } from '../../../text/problems.ts';
import { checkCondition, checkTemplate, type CheckContext, type Scope } from '../../references.ts';
import { checkCommand } from './check-command.ts';
import type { StepDraft, StepsDraft } from './steps.ts';

/** @param moduleSpan The position to report for a `working-directory` that a step inherits. */
export function checkSteps(
  { steps, outputValues }: StepsDraft,
  moduleSpan: Span,
  context: CheckContext,
): void {
  const { scope, text, problems } = context;
  const ids = steps.map(({ step }) => step.id);
  const scopeAt = (index: number): Scope => ({
    ...scope,
    steps: {
      earlier: new Set(ids.slice(0, index).filter((id) => id !== undefined)),
      later: new Set(ids.slice(index).filter((id) => id !== undefined)),
      hasFiles: index < steps.length,
    },
  });
  for (const [index, draft] of steps.entries())
    checkStep(draft, moduleSpan, { ...context, scope: scopeAt(index) });
  const last = scopeAt(steps.length);
  for (const [name, { value, span }] of outputValues) {
    const label = `${scope.label}: \`output-values\`: ${quote(name)}`;
    checkTemplate(value, span, text, { ...last, label }, problems);
  }
}

function checkStep(
  { step, fields, env, condition }: StepDraft,
  moduleSpan: Span,
  { scope, text, problems }: CheckContext,
): void {
  const spanOf = (key: string): Span => fields.get(key)?.span ?? moduleSpan;
  const withSecrets: Scope = { ...scope, allowsSecrets: true };
  const templates = {
    name: step.name,
    run: step.command,
    'working-directory': step.folder,
    'continue-on-error': step.continueOnError,
    'timeout-minutes': step.timeoutMinutes,
  };
  for (const [key, template] of Object.entries(templates))
    if (typeof template === 'string') {
      const own = { ...(key === 'run' ? withSecrets : scope), label: fields.label(key) };
      checkTemplate(template, spanOf(key), text, own, problems);
    }
  checkCommand({ type: 'run', ...step }, spanOf('run'), text, fields.label('run'), problems);
  for (const [name, { value, span }] of env) {
    const label = `${fields.label('env')}: ${quote(name)}`;
    checkTemplate(value, span, text, { ...withSecrets, label }, problems);
  }
  if (condition !== undefined)
    checkCondition(condition, text, { ...scope, label: fields.label('if') }, problems);
}

/** The `concurrency` of a run: what the pipeline file says of it, with the parameters of this run. */
import type { Concurrency, Json } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { hasExpression, parseTemplate } from '../expressions/syntax.ts';
import { evaluateEnv } from '../expressions/expressions.ts';
import { NAME_LENGTH_MAX } from '../limits.ts';
import type { Pipeline } from '../model.ts';
import { withWrittenNumbers } from '../params/number-params.ts';
import { quote } from '../text/problems.ts';
import { readsAny } from '../params/placeholders.ts';

interface Given {
  readonly params: Readonly<Record<string, Json>>;
  /** Those that have another text than JavaScript gives them. */
  readonly numbers: ReadonlyMap<string, string>;
  /** Those that nobody gave. */
  readonly standIns: Readonly<Record<string, Json>>;
}

/** Stands for the id of a run while it has none. */
const OWN_ID = '\0id\0';

/** Absent where no run waits for another one, and where it cannot be told yet. @throws SkeinError PARAM_INVALID */
export function concurrencyField(
  { name: pipeline, concurrency }: Pick<Pipeline, 'name' | 'concurrency'>,
  { params, numbers, standIns }: Given,
): { readonly concurrency?: Concurrency } {
  if (concurrency === null) return {};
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
  // A group that nobody else can be in.
  if (group.includes(OWN_ID)) return {};
  if (group.trim() === '' || group.length > NAME_LENGTH_MAX || /\p{Cc}/u.test(group))
    throw wrong(
      `group ${quote(written)} is ${JSON.stringify(group.slice(0, NAME_LENGTH_MAX))}, allowed are 1 to ${NAME_LENGTH_MAX} characters on one line`,
    );
  const answer = typeof cancels === 'boolean' ? String(cancels) : textOf(cancels);
  if (answer !== 'true' && answer !== 'false')
    throw wrong(
      `\`cancel-in-progress\` ${quote(String(cancels))} is ${JSON.stringify(answer)}, allowed are true and false`,
    );
  if (answer === 'true' && queue === 'max')
    throw wrong('`queue: max` and `cancel-in-progress` exclude each other, which is true here');
  return { concurrency: { group, cancelInProgress: answer === 'true', queue } };
}

function isUnknown(template: string, standIns: Given['standIns']): boolean {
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

/** Parses the `depends` expression of a DAG task. */
import { and, not, or, type Condition } from './logic.ts';

export interface Depends {
  readonly names: readonly string[];
  /** Whether it only joins task names with `&&`, so that the task never follows a failure. */
  readonly isPlain: boolean;
  /** @param test Returns when a task has a result. The result is '' for a bare name. */
  readonly evaluate: (test: (name: string, result: string) => Condition) => Condition;
}

const TERM =
  /^([\w-]+)(?:\.(Succeeded|Failed|Errored|Skipped|Omitted|Daemoned|AnySucceeded|AllFailed))?$/;
const NESTING_MAX = 100;

/** Returns undefined if the text is malformed. */
export function readDepends(text: string): Depends | undefined {
  const tokens = text.match(/[\w.-]+|&&|\|\||\S/g) ?? [];
  let isValid = true;
  const evaluate: Depends['evaluate'] = (test) => {
    let at = 0;
    const take = (token: string): boolean => tokens[at] === token && ++at > 0;
    const term = (depth: number): Condition => {
      if (depth < NESTING_MAX && take('!')) return not(term(depth + 1));
      if (depth < NESTING_MAX && take('(')) {
        const inner = any(depth + 1);
        isValid &&= take(')');
        return inner;
      }
      const [, name, result = ''] = TERM.exec(tokens[at++] ?? '') ?? [];
      isValid &&= name !== undefined;
      return name !== undefined && test(name, result);
    };
    const list = (operator: string, operand: () => Condition): Condition[] => {
      const operands = [operand()];
      while (take(operator)) operands.push(operand());
      return operands;
    };
    const any = (depth: number): Condition =>
      or(...list('||', () => and(...list('&&', () => term(depth)))));
    const condition = tokens.length === 0 || any(0);
    isValid &&= at === tokens.length;
    return condition;
  };
  const names = new Set<string>();
  evaluate((name) => names.add(name).size > 0);
  return isValid ? { names: [...names], isPlain: !/[.|!]/.test(text), evaluate } : undefined;
}

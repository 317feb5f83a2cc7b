/** Parses the `depends` expression of a DAG task. */
import { join, not, type Condition } from '../conditions/condition.ts';
import { Parser } from '../conditions/parser.ts';
import { attempt, refuse } from '../untranslatable.ts';

export interface Depends {
  readonly names: readonly string[];
  /** Whether it only joins task names with `&&`, so that the task never follows a failure. */
  readonly isPlain: boolean;
  /** @param test Returns when a task has a result. The result is '' for a bare name. */
  readonly evaluate: (test: (name: string, result: string) => Condition) => Condition;
}

const TERM =
  /^([\w-]+)(?:\.(Succeeded|Failed|Errored|Skipped|Omitted|Daemoned|AnySucceeded|AllFailed))?$/;

/** Returns undefined if the text is malformed. */
export function readDepends(text: string): Depends | undefined {
  const tokens = text.match(/[\w.-]+|&&|\|\||\S/g) ?? [];
  const evaluate: Depends['evaluate'] = (test) => {
    const operand = (parser: Parser<string, Condition>): Condition => {
      const [, name, result = ''] = TERM.exec(parser.next() ?? '') ?? refuse();
      return test(name!, result);
    };
    const parser = new Parser(tokens, { operand, not, join, unexpected: refuse });
    return tokens.length === 0 || parser.parse();
  };
  const names = new Set<string>();
  const collectName = (name: string): Condition => {
    names.add(name);
    return true;
  };
  const isValid = attempt(() => evaluate(collectName)) !== undefined;
  return isValid ? { names: [...names], isPlain: !/[.|!]/.test(text), evaluate } : undefined;
}

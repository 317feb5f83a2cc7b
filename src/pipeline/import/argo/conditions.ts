/** Translates Argo's `depends` and `when` into `if` expressions. */
import { literal } from '../../expressions/renaming.ts';

/**
 * The result of expanding an Argo task into modules. `ends` lists its final modules, on which
 * downstream tasks depend.
 */
export interface Task {
  readonly ends: readonly string[];
  /** Whether the task may be skipped. In Argo, a skipped task does not block downstream tasks. */
  readonly isConditional: boolean;
}

export interface Depends {
  readonly names: readonly string[];
  /** The `if` expression, or undefined if all named tasks simply have to succeed. */
  readonly condition: string | undefined;
}

const tokens = /\s*(&&|\|\||!|\(|\)|[\w-]+(?:\.[A-Z]\w+)?|\S)/y;

/** Maps the suffix in `depends: TASK.Suffix` to the module results that satisfy it. */
const results: Readonly<Record<string, readonly string[]>> = {
  Succeeded: ['success'],
  Failed: ['failure'],
  Errored: ['failure'],
  Skipped: ['skipped'],
  Omitted: ['skipped'],
  Daemoned: ['success'],
  AnySucceeded: ['success'],
  AllFailed: ['failure'],
};

/** Translates a `depends` expression. Returns undefined if it names an unknown task or result. */
export function readDepends(
  text: string,
  taskOf: (name: string) => Task | undefined,
): Depends | undefined {
  const names = new Set<string>();
  const parts: string[] = [];
  let isPlain = true;
  tokens.lastIndex = 0;
  for (let found = tokens.exec(text); found !== null; found = tokens.exec(text)) {
    const part = found[1]!;
    if (/^(?:&&|\|\||!|\(|\))$/.test(part)) {
      if (part === '||' || part === '!') isPlain = false;
      parts.push(part);
      continue;
    }
    const [name = '', how] = part.split('.');
    const task = taskOf(name);
    const allowed = how === undefined ? ['success', 'skipped'] : results[how];
    if (task === undefined || allowed === undefined) return undefined;
    names.add(name);
    if (task.isConditional || (how !== undefined && how !== 'Succeeded')) isPlain = false;
    parts.push(ended(task, task.isConditional || how !== undefined ? allowed : ['success']));
  }
  const condition = parts
    .join(' ')
    .replaceAll('( ', '(')
    .replaceAll(' )', ')')
    .replaceAll('! ', '!');
  return {
    names: [...names],
    condition: isPlain
      ? undefined
      : `!cancelled() && ${names.size > 1 ? `(${condition})` : condition}`,
  };
}

function ended({ ends }: Task, allowed: readonly string[]): string {
  // If the task was expanded into several modules, it has failed if any of them failed. Any other
  // result must hold for all of them.
  const joint = allowed.includes('failure') ? ' || ' : ' && ';
  const each = ends.map((end) => {
    const tests = allowed.map((result) => `${needOf(end)}.result == '${result}'`);
    return tests.length > 1 ? `(${tests.join(' || ')})` : tests[0]!;
  });
  return each.length > 1 ? `(${each.join(joint)})` : each[0]!;
}

export function needOf(module: string): string {
  return /^[A-Za-z_][\w-]*$/.test(module) ? `needs.${module}` : `needs['${module}']`;
}

/**
 * Translates a `when` condition such as `{{item.kind}} == even`. Its `{{…}}` tags must already have
 * been converted to expressions. Returns undefined if the condition cannot be translated.
 */
export function readWhen(text: string): string | undefined {
  const result: string[] = [];
  const pattern =
    /\s*(\$\{\{.*?\}\}|&&|\|\||==|!=|<=|>=|<|>|!|\(|\)|"[^"]*"|'[^']*'|[^\s()=!<>&|"']+)/y;
  for (;;) {
    const from = pattern.lastIndex;
    const part = pattern.exec(text)?.[1];
    if (part === undefined)
      return text.slice(from).trim() === '' && result.length > 0 ? result.join(' ') : undefined;
    if (part.startsWith('${{')) result.push(part.slice(3, -2).trim());
    else if (/^["']/.test(part)) {
      const inner = part.slice(1, -1);
      const alone = /^\$\{\{(.*)\}\}$/.exec(inner)?.[1];
      if (alone === undefined && inner.includes('${{')) return undefined;
      result.push(alone?.trim() ?? literal(inner));
    } else if (/^(?:&&|\|\||[=!<>]=|[<>!()]|true|false|-?\d+(?:\.\d+)?)$/.test(part))
      result.push(part);
    else result.push(literal(part));
  }
}

/** Makes changed copies of a workflow's YAML, which keep the positions of the original. */
import { renamed, type Rename } from '../../../pipeline/expressions/renaming.ts';
import {
  ExpressionProblem,
  hasExpression,
  parseTemplate,
} from '../../../pipeline/expressions/syntax.ts';
import type { InputEntry, InputNode } from '../../../pipeline/text/input.ts';
import { chargePipeline } from '../../../pipeline/work-limit.ts';
import { STEPS_PER_CHARACTER } from '../../limits.ts';
import { attempt } from '../../untranslatable.ts';
import { entriesOf } from '../../yaml-access.ts';

export interface Rewriting {
  readonly rename: Rename;
  /** Returns the template that replaces a whole `${{ … }}`, if there is one. */
  readonly paste?: (expression: string) => string | undefined;
}

/** Returns a copy of the YAML tree with every expression rewritten. */
export function rewritten(node: InputNode, how: Rewriting, start = ''): InputNode {
  const { rename } = how;
  const rewrite = (text: string, key: string): string => {
    if (key !== 'if') return rewrittenText(text, how);
    // The value of `if` is an expression even without `${{ }}`, so no text may be pasted into it.
    return hasExpression(text) ? rewrittenText(text, { rename }) : renamed(text, rename);
  };
  return withTexts(node, rewrite, start);
}

/** Returns a copy of the YAML tree with every string replaced. */
export function withTexts(
  node: InputNode,
  replace: (text: string, key: string) => string,
  key = '',
): InputNode {
  if (node.kind === 'list')
    return { ...node, items: node.items.map((item) => withTexts(item, replace)) };
  if (node.kind === 'map') {
    const entries = node.entries.map((entry) => ({
      ...entry,
      value: withTexts(entry.value, replace, entry.key),
    }));
    return { ...node, entries };
  }
  if (node.kind !== 'scalar' || typeof node.value !== 'string') return node;
  const { value } = node;
  // An invalid expression is reported when it is translated.
  return attempt(() => textNode(replace(value, key), node), ExpressionProblem) ?? node;
}

export function rewrittenText(template: string, { rename, paste }: Rewriting): string {
  if (!hasExpression(template)) return template;
  return parseTemplate(template)
    .map(({ kind, text }) => {
      if (kind === 'literal') return text;
      const result = paste?.(text.trim()) ?? `\${{${renamed(text, rename)}}}`;
      chargePipeline(STEPS_PER_CHARACTER * result.length, 'expanding its actions');
      return result;
    })
    .join('');
}

export function textNode(text: string, { span }: InputNode): InputNode {
  return { kind: 'scalar', span, value: text, source: text };
}

export function entryOf(key: string, value: InputNode): InputEntry {
  return { key, keySpan: { ...value.span }, value };
}

/** Returns a copy of a map in which the given keys are added or replaced. */
export function withEntries(
  node: InputNode,
  values: Readonly<Record<string, string | InputNode>>,
): InputNode {
  const entries = new Map(entriesOf(node).map((entry) => [entry.key, entry]));
  for (const [key, given] of Object.entries(values)) {
    const old = entries.get(key);
    const value = typeof given === 'string' ? textNode(given, old?.value ?? node) : given;
    entries.set(key, old === undefined ? entryOf(key, value) : { ...old, value });
  }
  return { kind: 'map', span: node.span, entries: [...entries.values()] };
}

/** Gives the secrets of a called workflow the names that they have in its caller. */
import { renamedTemplate } from '../../pipeline/expressions/renaming.ts';
import { ExpressionProblem } from '../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import type { PassedSecrets } from '../import-context.ts';
import { at, entriesOf, has } from '../yaml-access.ts';

export function withPassedSecrets(root: InputNode, passed: PassedSecrets | undefined): InputNode {
  if (passed === undefined || passed === 'inherit') return root;
  // A secret that is not passed is empty, unless a job's environment provides it.
  const hasEnvironment = entriesOf(at(root, 'jobs')).some(({ value }) => has(value, 'environment'));
  const declared = hasEnvironment ? [] : entriesOf(at(root, 'on', 'workflow_call', 'secrets'));
  const expressions = new Map([
    ...declared.map(({ key }) => [key.toUpperCase(), "''"] as const),
    ...Object.entries(passed),
  ]);
  return renamed(root, expressions);
}

function renamed(node: InputNode, expressions: ReadonlyMap<string, string>): InputNode {
  if (node.kind === 'list')
    return { ...node, items: node.items.map((item) => renamed(item, expressions)) };
  if (node.kind === 'map')
    return {
      ...node,
      entries: node.entries.map((entry) => ({
        ...entry,
        value: renamed(entry.value, expressions),
      })),
    };
  if (node.kind !== 'scalar' || typeof node.value !== 'string') return node;
  try {
    const value = renamedTemplate(node.value, (context, [name = '']) => {
      const text = expressions.get(name.toUpperCase());
      return context.toLowerCase() === 'secrets' && text ? { text, parts: 1 } : undefined;
    });
    return { ...node, value, source: value };
  } catch (error) {
    // An invalid expression is reported when it is translated.
    if (error instanceof ExpressionProblem) return node;
    throw error;
  }
}

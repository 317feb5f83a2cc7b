/** Gives the secrets of a called workflow the names that they have in its caller. */
import { renamedTemplate, type Rename } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import type { PassedSecrets } from '../import-context.ts';
import { at, entriesOf, has } from '../yaml-access.ts';
import { withTexts } from './actions/rewrite-yaml.ts';

export function withPassedSecrets(root: InputNode, passed: PassedSecrets | undefined): InputNode {
  if (passed === undefined || passed === 'inherit') return root;
  // A secret that is not passed is empty, unless a job's environment provides it.
  const hasEnvironment = entriesOf(at(root, 'jobs')).some(({ value }) => has(value, 'environment'));
  const declared = hasEnvironment ? [] : entriesOf(at(root, 'on', 'workflow_call', 'secrets'));
  const expressions = new Map([
    ...declared.map(({ key }) => [key.toUpperCase(), "''"] as const),
    ...Object.entries(passed),
  ]);
  const rename: Rename = (context, [name = '']) => {
    const text = expressions.get(name.toUpperCase());
    return context.toLowerCase() === 'secrets' && text ? { text, parts: 1 } : undefined;
  };
  return withTexts(root, (text) => renamedTemplate(text, rename));
}

/** Translates the outputs that a reusable workflow declares under `workflow_call`. */
import { renamedTemplate, type Rename } from '../../../pipeline/expressions/renaming.ts';
import { ExpressionProblem } from '../../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { at, readEntries, textOf, type YamlMap } from '../../yaml-access.ts';
import { attempt } from '../../untranslatable.ts';
import { oneLine } from '../../notes.ts';
import type { WorkflowScope } from '../workflow-scope.ts';
import { mapAt, refuse, scalarAt } from '../typed-values.ts';

export function readCallOutputs(
  root: InputNode,
  ids: ReadonlyMap<string, string>,
  scope: WorkflowScope,
): YamlMap {
  const { notes } = scope;
  const outputs = mapAt(at(root, 'on', 'workflow_call'), 'outputs', notes);
  if (outputs === undefined) return {};
  // The context `jobs` is what `needs` would be in a job that follows all others.
  const last = scope.job('', jobAfter([...ids.values()], outputs));
  return Object.fromEntries(
    readEntries(outputs).flatMap(({ key, value: output }) => {
      const node = scalarAt(output, 'value', notes);
      if (node === undefined || !/^[A-Za-z_][\w-]{0,99}$/.test(key))
        return refuse(output, key, 'a map with `value`', notes) ?? [];
      const text = withContext(textOf(node)!, 'jobs', 'needs');
      const template = last.template(node, { contexts: ['needs', 'params'] }, text);
      const value = withContext(template ?? '', 'needs', 'modules');
      const description = oneLine(textOf(scalarAt(output, 'description', notes)) ?? '');
      return [[key, description === '' ? value : { description, value }]];
    }),
  );
}

function jobAfter(ids: readonly string[], { span }: InputNode): InputNode {
  const items = ids.map((id) => ({ kind: 'scalar', span, value: id, source: id }) as const);
  const needs = { key: 'needs', keySpan: span, value: { kind: 'list', span, items } } as const;
  return { kind: 'map', span, entries: [needs] };
}

function withContext(template: string, from: string, to: string): string {
  const rename: Rename = (name) =>
    name.toLowerCase() === from ? { text: to, parts: 0 } : undefined;
  // An invalid expression is reported when it is translated.
  return attempt(() => renamedTemplate(template, rename), ExpressionProblem) ?? template;
}

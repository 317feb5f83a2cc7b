/**
 * Translates Argo's `onExit` and `hooks` into modules that run after other modules have finished.
 */
import type { InputNode } from '../../text/input.ts';
import { at, itemsOf, readEntries, markRead, textAt } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { needOf } from './conditions.ts';
import { textIn } from './text.ts';
import type { Task, TemplateUse } from './template-use.ts';

export interface Hook {
  readonly template: string;
  readonly use: TemplateUse;
}

/**
 * Returns the hooks of a task or of the whole workflow.
 * @param task The task that the hooks run after.
 * @param use The context of that task; its name is empty for the whole workflow.
 */
export function hooksOf(node: InputNode, task: Task, use: TemplateUse, notes: Notes): Hook[] {
  const exit = textAt(node, 'onExit');
  const hooks = readEntries(at(node, 'hooks')).flatMap(({ key, value }): Hook[] => {
    const expression = textAt(value, 'expression');
    const condition = expression === undefined ? 'always()' : conditionOf(expression, task, use);
    if (condition === undefined) {
      markRead(value);
      notes.add(
        at(value, 'expression')!,
        `the hook \`${key}\` (${expression}) cannot be converted`,
        'to run something at the end, add a module with `if: always()` or `if: failure()`',
      );
      return [];
    }
    return [hookOf(key, textAt(value, 'template') ?? '', condition, value)];
  });
  return [
    ...(exit === undefined ? [] : [hookOf('exit', exit, 'always()', at(node, 'onExit')!)]),
    ...hooks,
  ];

  function hookOf(key: string, template: string, condition: string, place: InputNode): Hook {
    const own: TemplateUse = {
      ...use,
      name: use.name === '' ? key : `${use.name}/${key}`,
      needs: task.ends,
      conditions: [condition],
      continues: false,
      place,
    };
    const { foreach: _foreach, ...once } = own;
    const inputs = itemsOf(at(place, 'arguments', 'parameters')).map((each): [string, string] => [
      textAt(each, 'name') ?? '',
      textIn(textAt(each, 'value') ?? '', once, notes),
    ]);
    return { template, use: { ...once, inputs: new Map([...use.inputs, ...inputs]) } };
  }
}

const standing: Readonly<Record<string, string>> = {
  Succeeded: 'success()',
  Failed: 'failure()',
  Error: 'failure()',
};

/**
 * Translates a hook expression such as `workflow.status == "Failed"` or `steps["a"].status ==
 * "Succeeded"`. Returns undefined unless the expression tests for a final status.
 */
function conditionOf(expression: string, { ends }: Task, use: TemplateUse): string | undefined {
  const [, whose = '', sign = '', status = ''] =
    /^\s*(workflow|(?:tasks|steps)\S*)\.status\s*([=!]=)\s*["'](\w+)["']\s*$/.exec(expression) ??
    [];
  const found = Object.hasOwn(standing, status) ? standing[status] : undefined;
  if (found === undefined) return undefined;
  if (whose === 'workflow' && use.name === '')
    return sign === '==' ? found : `always() && !${found}`;
  const isGood = (status === 'Succeeded') === (sign === '==');
  const all = ends.map((end) => `${needOf(end)}.result ${isGood ? '==' : '!='} 'success'`);
  return `always() && ${all.length > 1 ? `(${all.join(isGood ? ' && ' : ' || ')})` : all[0]}`;
}

/**
 * Replaces Argo's `{{…}}` tags with expressions, or with their values if those are known at import
 * time.
 */
import { hasExpression, parseTemplate } from '../../expressions/syntax.ts';
import { literal } from '../../expressions/renaming.ts';
import { chargePipeline } from '../../work-limit.ts';
import { STEPS_PER_CHARACTER } from '../limits.ts';
import type { YamlValue } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { escapeInDoubleQuotes, word } from '../shell-text.ts';
import { needOf } from './conditions.ts';
import type { Task, TemplateUse } from './template-use.ts';

export function textIn(written: string, use: TemplateUse, notes: Notes, item?: YamlValue): string {
  return written
    .replaceAll('${{', "${{ '${{' }}")
    .replaceAll(/(?<!\$)\{\{([^{}]*)\}\}/g, (whole, inner: string) => {
      const name = inner.trim().replace(/^=\s*(?=[\w.-]+$)/, '');
      const found =
        item !== undefined && /^item\b/.test(name) ? partOf(item, name) : nameIn(name, use);
      chargePipeline(STEPS_PER_CHARACTER * (found?.length ?? 0), 'substituting its parameters');
      if (found !== undefined) return found;
      notes.add(
        use.place,
        `\`{{${name}}}\` in \`${use.name}\` cannot be converted`,
        'the command fails until you replace the tag with a value or an expression',
      );
      return whole;
    });
}

/** Resolves `item` or `item.KEY` for a loop item that is known at import time. */
function partOf(item: YamlValue, name: string): string {
  const value = name
    .split('.')
    .slice(1)
    .reduce<YamlValue>(
      (whole, key) =>
        typeof whole === 'object' && whole !== null
          ? ((whole as Record<string, YamlValue>)[key] ?? '')
          : '',
      item,
    );
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

function nameIn(name: string, use: TemplateUse): string | undefined {
  const [context = '', ...path] = name.split('.');
  const key = path.join('.');
  const last = path.slice(1).join('.');
  if (context === 'item')
    return `\${{ ${use.hasJsonItems === true && path.length > 0 ? `fromJSON(item).${key}` : name} }}`;
  if (name.startsWith('inputs.parameters.')) return use.inputs.get(last);
  switch (name) {
    case 'workflow.name':
      return '${{ run.name }}';
    case 'workflow.uid':
      return '${{ run.id }}';
    case 'workflow.parameters':
    case 'workflow.parameters.json':
      return '${{ toJSON(params) }}';
    case 'workflow.status':
      return `\${{ ${use.needs.map((need) => `${needOf(need)}.result == 'success'`).join(' && ') || 'true'} && 'Succeeded' || 'Failed' }}`;
    case 'pod.name':
      return '${SKEIN_MODULE}';
    case 'retries':
      return '$((SKEIN_ATTEMPT - 1))';
  }
  if (name.startsWith('workflow.parameters.')) return `\${{ ${paramOf(last)} }}`;
  return leftBy(name, use.tasks);
}

const results: readonly (readonly [string, string])[] = [
  ['success', 'Succeeded'],
  ['failure', 'Failed'],
  ['skipped', 'Skipped'],
];

function leftBy(name: string, tasks: ReadonlyMap<string, Task>): string | undefined {
  const [, task = '', what = ''] = /^(?:tasks|steps)\.([\w-]+)\.(.+)$/.exec(name) ?? [];
  const { ends = [], parameters } = tasks.get(task) ?? {};
  const [end, ...more] = ends;
  if (end === undefined || more.length > 0) return parameters?.get(what.replace(/^.*\./, ''));
  if (what === 'status') {
    const cases = results.map(([from, to]) => `${needOf(end)}.result == '${from}', '${to}'`);
    return `\${{ case(${cases.join(', ')}, 'Error') }}`;
  }
  const value = /^outputs\.(?:parameters\.([\w-]+)|(result|parameters|exitCode))$/.exec(what);
  if (value === null) return undefined;
  return (
    parameters?.get(value[1] ?? '') ?? `\${{ ${needOf(end)}.outputs.${value[1] ?? value[2]} }}`
  );
}

export function paramOf(name: string): string {
  return /^[A-Za-z_][\w-]*$/.test(name) ? `params.${name}` : `params[${literal(name)}]`;
}

/** Escapes text for use inside shell double quotes, leaving `${{ }}` expressions intact. */
export function withinTemplate(text: string): string {
  return parseTemplate(text)
    .map((part) =>
      part.kind === 'literal' ? escapeInDoubleQuotes(part.text) : `\${{${part.text}}}`,
    )
    .join('');
}

export function shellWord(text: string): string {
  return hasExpression(text) ? `"${withinTemplate(text)}"` : word(text);
}

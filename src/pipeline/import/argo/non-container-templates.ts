/**
 * Translates Argo templates that start no container but have a shell equivalent: `suspend` and
 * `http`.
 */
import type { InputNode } from '../../text/input.ts';
import { Draft } from '../draft.ts';
import { at, entriesOf, itemsOf, markRead, textAt } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { shellWord, textIn } from './text.ts';
import type { TemplateUse } from './template-use.ts';

const words = new Set(['name', 'inputs', 'outputs', 'metadata']);

/**
 * Returns the module for a `suspend` or `http` template. For an unsupported template, returns the
 * name of its kind.
 */
export function otherKind(
  template: InputNode,
  use: TemplateUse,
  notes: Notes,
): { readonly module: Draft; readonly run: string } | string {
  const textOf = (text: string): string => textIn(text, use, notes);
  const seconds = textAt(template, 'suspend', 'duration');
  if (seconds !== undefined)
    return { module: new Draft().set('timeout', 0), run: `sleep ${shellWord(textOf(seconds))}` };
  const url = textAt(template, 'http', 'url');
  if (url !== undefined) {
    const method = textAt(template, 'http', 'method');
    const body = textAt(template, 'http', 'body');
    const headers = itemsOf(at(template, 'http', 'headers')).flatMap((each) => {
      const value = textAt(each, 'value');
      return value === undefined ? [] : [`${textAt(each, 'name') ?? ''}: ${value}`];
    });
    const run = [
      'curl -fsS',
      ...(method === undefined ? [] : [`-X ${method}`]),
      ...headers.map((header) => `-H ${shellWord(textOf(header))}`),
      ...(body === undefined ? [] : [`--data ${shellWord(textOf(body))}`]),
      shellWord(textOf(url)),
    ].join(' ');
    return { module: new Draft().lead(...notes.unread(at(template, 'http'), {}, 'http')), run };
  }
  const kind = entriesOf(template).find(({ key }) => !words.has(key))?.key ?? 'nothing';
  markRead(template);
  return kind;
}

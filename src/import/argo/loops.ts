/** Reads the items of `withItems`, `withParam` and `withSequence`. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { isRecord } from '../../records/json.ts';
import { type Condition } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import { needOf, property } from '../expression-text.ts';
import { at, has, yamlValueOf, type YamlMap, type YamlValue } from '../yaml-access.ts';
import { comparison, endedAs } from './comparisons.ts';
import { fixedIn, textIn, type Items, type Scope } from './scope.ts';
import { constantOf, expressionOf, fixedOf, templateOf, type Text } from './text.ts';

/** The most items that a sequence is written out with. */
const ITEMS_MAX = 10_000;

export interface Loop {
  /** Returns the items for a module with `foreach`, and the condition on which they exist. */
  readonly open: () => { readonly items: Items; readonly ready: Condition };
  /** Returns the items, if the file gives them. */
  readonly list: () => readonly YamlValue[] | undefined;
  /** Whether an item was used where it must be a literal, so that each needs its own module. */
  isUnrolled: boolean;
}

/** Returns the text of `item` or `item.PATH`. */
export function itemText(item: YamlValue, path: string): string | undefined {
  if (path !== '')
    return isRecord(item) && Object.hasOwn(item, path) ? itemText(item[path]!, '') : undefined;
  if (typeof item === 'string') return item;
  // Go writes the keys of a map in order.
  return JSON.stringify(item, (_, value: unknown) =>
    isRecord(value)
      ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
}

export function loopOf(task: InputNode, scope: Scope): Loop | undefined {
  const { fields } = scope.workflow;
  // If there are several, the others stay unread and are reported.
  if (has(task, 'withItems')) {
    const items = fields.list(task, 'withItems');
    if (items.length > 0) return literalLoop(items.map((item) => itemOf(item, scope)));
  }
  if (has(task, 'withParam')) return parameterLoop(task, scope);
  const sequence = fields.map(task, 'withSequence');
  return sequence && sequenceLoop(sequence, scope);
}

function itemOf(node: InputNode, scope: Scope): YamlValue {
  if (node.kind === 'list') return node.items.map((item) => itemOf(item, scope));
  if (node.kind === 'map')
    return Object.fromEntries(
      Object.keys(yamlValueOf(node) as YamlMap).map((key) => {
        const value = at(node, key);
        return [key, value === undefined ? null : itemOf(value, scope)];
      }),
    );
  if (node.kind !== 'scalar' || typeof node.value !== 'string') return yamlValueOf(node);
  const entries = [{ key: 'withItems', keySpan: node.span, value: node }];
  return fixedIn({ kind: 'map', span: node.span, entries }, 'withItems', scope) ?? '';
}

function literalLoop(list: readonly YamlValue[]): Loop {
  const item = (path: string): Text | undefined => {
    const samples = list.map((each) => itemText(each, path));
    if (!samples.every((each) => each !== undefined)) return undefined;
    const fix = (): string => {
      loop.isUnrolled = true;
      return samples[0] ?? '';
    };
    // Skein has its own `item.index`, and writes maps and null differently.
    const isComplex = (each: YamlValue): boolean =>
      typeof (path === '' ? each : (each as YamlMap)[path]) === 'object';
    if (path === 'index' || list.some(isComplex)) return [fix()];
    return [{ expression: path === '' ? 'item' : property('item', path), samples, fix }];
  };
  const loop: Loop = {
    open: () => ({ items: { foreach: list, item, isEmpty: false }, ready: true }),
    list: () => list,
    isUnrolled: list.length === 0 || JSON.stringify(list).includes('${{'),
  };
  return loop;
}

/** Returns the items of a list that is known only at run time. */
export function itemsOf(
  list: string,
  isEmpty: Condition,
  samples: readonly YamlValue[] = [],
): Items {
  const item = (path: string): Text | undefined => {
    if (path === 'index') return undefined;
    const known = samples.flatMap((each) => itemText(each, path) ?? []);
    return [{ expression: path === '' ? 'item' : property('item', path), samples: known }];
  };
  return { foreach: `\${{ ${list} }}`, item, isEmpty };
}

function parseList(json: string | undefined): readonly YamlValue[] | undefined {
  try {
    const value: unknown = JSON.parse(json ?? '');
    return Array.isArray(value) ? (value as YamlValue[]) : undefined;
  } catch {
    return undefined;
  }
}

function parameterLoop(task: InputNode, scope: Scope): Loop {
  const { fields } = scope.workflow;
  const written = fields.text(task, 'withParam') ?? '';
  const [, name = '', output = ''] =
    /^\{\{\s*(?:tasks|steps)\.([\w-]+)\.outputs\.([\w.-]+)\s*\}\}$/.exec(written.trim()) ?? [];
  const gathered = scope.tasks.get(name)?.loop?.over(output);
  if (gathered !== undefined)
    return {
      open: () => ({ items: gathered, ready: true }),
      list: () => undefined,
      isUnrolled: false,
    };
  const text = textIn(task, 'withParam', scope) ?? [];
  const constant = constantOf(text);
  if (constant !== undefined)
    return literalLoop(
      parseList(constant) ??
        fields.invalid(at(task, 'withParam')!, 'withParam', 'a JSON list') ?? [''],
    );
  const list = `fromJSON(${expressionOf(text)})`;
  const isEmpty = comparison(`toJSON(${list})`, '==', "'[]'");
  const [first] = text;
  const samples = typeof first === 'object' ? parseList(first.samples?.[0]) : undefined;
  const open: Loop['open'] = () => {
    if (/^fromJSON\((?:params\.[\w-]+|needs[^\s(]+\.outputs\.[\w-]+)\)$/.test(list))
      return { items: itemsOf(list, isEmpty, samples), ready: true };
    return listingModule(
      scope,
      { ITEMS: templateOf(text) },
      `printf 'items<<END\\n%s\\nEND\\n' "$ITEMS"`,
    );
  };
  return { open, list: () => parseList(fixedOf(text)), isUnrolled: false };
}

/** Adds a module that computes a list, because `foreach` cannot. */
function listingModule(scope: Scope, env: YamlMap, command: string): ReturnType<Loop['open']> {
  const module = scope.workflow.modules.add({ ...scope, name: `${scope.name}/items` }, () =>
    new Draft().set('env', env).set('run', `${command} >> "$SKEIN_OUTPUT"`),
  );
  const list = `${needOf(module)}.outputs.items`;
  return {
    items: itemsOf(list, comparison(`toJSON(fromJSON(${list}))`, '==', "'[]'")),
    ready: endedAs(module, scope.mayFail ? 'outcome' : 'result', 'success'),
  };
}

function sequenceLoop(sequence: InputNode, scope: Scope): Loop {
  const { fields } = scope.workflow;
  const start = textIn(sequence, 'start', scope) ?? ['0'];
  const key = has(sequence, 'end') ? 'end' : 'count';
  const bound = textIn(sequence, key, scope) ?? [];
  const format = fixedIn(sequence, 'format', scope) ?? '%d';
  const parts = /^([\w .:/-]*)%(0\d)?([dxX])([\w .:/-]*)$/.exec(format);
  const listFor = (from: string | undefined, to: string | undefined): string[] | undefined => {
    if (parts === null || ![from, to].every((each) => /^-?\d{1,15}$/.test(each ?? '')))
      return undefined;
    const [first, limit] = [Number(from), Number(to)];
    if (key === 'count' && limit === 0) return [];
    const last = key === 'end' ? limit : first + limit - 1;
    if (Math.abs(last - first) >= ITEMS_MAX) return undefined;
    return Array.from({ length: Math.abs(last - first) + 1 }, (_, index) => {
      const number = first <= last ? first + index : first - index;
      const sign = number < 0 ? '-' : '';
      const digits = Math.abs(number).toString(parts[3] === 'd' ? 10 : 16);
      const padded = digits.padStart(Number(parts[2] ?? 0) - sign.length, '0');
      return `${parts[1]}${sign}${parts[3] === 'X' ? padded.toUpperCase() : padded}${parts[4]}`;
    });
  };
  const [from, to] = [constantOf(start), constantOf(bound)];
  if (parts === null || (from !== undefined && to !== undefined))
    return literalLoop(
      listFor(from, to) ??
        fields.invalid(
          sequence,
          'withSequence',
          `a range of up to ${ITEMS_MAX} integers with a format such as %02d`,
        ) ?? [''],
    );
  // `test` fails for a value that is not an integer, before `seq` could read it as something else.
  const name = key.toUpperCase();
  const command = [
    'test "$START" -eq "$START"',
    `test "$${name}" -${key === 'end' ? 'eq "$END"' : 'ge 0'}`,
    key === 'end'
      ? 'numbers=$(seq "$START" "$(test "$START" -le "$END" && echo 1 || echo -1)" "$END")'
      : 'numbers=$(seq "$START" 1 "$(expr "$START" + "$COUNT" - 1)")',
    `items=$(for n in $numbers; do printf '"${format}",' "$n"; done)`,
    'echo "items=[${items%,}]"',
  ].join('\n');
  return {
    open: () =>
      listingModule(scope, { START: templateOf(start), [name]: templateOf(bound) }, command),
    list: () => listFor(fixedOf(start), fixedOf(bound)),
    isUnrolled: false,
  };
}

/** The searchable columns of the history, and the conditions that a filter puts on them. */
import type { HistoryFilter } from '../../../runtime/api/history.ts';
import { fitsPattern } from '../../../runtime/client/views/run-list.ts';
import type { SummaryHead } from './summary.ts';
import { hasWholeWords } from '../../../runtime/client/views/run-search.ts';

export const columnNames = [
  'run',
  'name',
  'phase',
  'trigger',
  'branch',
  'tag',
  'commit',
  'text',
] as const;
export type ColumnName = (typeof columnNames)[number];

/** What all columns but `text` are derived from. */
export type Listed = Pick<SummaryHead, 'runId' | 'name' | 'phase' | 'git'> & {
  readonly trigger?: { readonly name: string };
};

/**
 * Returns a run's value in a column, which is one line.
 * @param head Called only for the column `text`.
 */
export function cellOf(column: ColumnName, run: Listed, head: () => SummaryHead): string {
  switch (column) {
    case 'run':
      return run.runId;
    case 'name':
    case 'phase':
      return oneLine(run[column]);
    case 'trigger':
      return oneLine(run.trigger?.name ?? '');
    case 'branch':
    case 'tag':
    case 'commit':
      return oneLine(run.git?.[column] ?? '');
    case 'text':
      return oneLine(searchText(head())).toLowerCase();
  }
}

function searchText(run: SummaryHead): string {
  const { shortId, name, trigger, startedBy, git, params, reason, failure } = run;
  const starter = startedBy === `trigger ${trigger?.name}` ? undefined : startedBy;
  const pairs = Object.entries(params).map(([key, value]) => `${key}=${value}`);
  const cause = [reason, failure?.module, failure?.code, failure?.message];
  return [shortId, name, trigger?.name, starter, git?.branch, git?.tag, git?.message, run.file]
    .concat(pairs, cause)
    .filter(Boolean)
    .join('\t');
}

function oneLine(text: string): string {
  return text.includes('\n') ? text.replaceAll('\n', ' ') : text;
}

export interface Test {
  readonly column: ColumnName;
  /** Text that every fitting value contains, so that most columns need not be split into lines. */
  readonly contains: string;
  fits(value: string): boolean;
}

/** Returns the conditions of a filter, cheapest first. A run must pass one test of each. */
export function conditionsOf(filter: HistoryFilter): (readonly Test[])[] {
  const when = (text: string | undefined, tests: (text: string) => Test[]): Test[][] =>
    text === undefined ? [] : [tests(oneLine(text))];
  return [
    ...when(filter.tag, (tag) => [equals('tag', tag)]),
    ...when(filter.pipeline, (name) => [equals('name', name)]),
    ...when(filter.name, (pattern) => [matches(pattern)]),
    ...when(filter.trigger, (trigger) => [equals('trigger', trigger)]),
    ...when(filter.branch, (branch) => [equals('branch', branch)]),
    ...when(filter.phase, (phase) => [equals('phase', phase)]),
    ...when(filter.commit?.toLowerCase(), (prefix) => [begins('commit', prefix)]),
    ...when(filter.run?.toLowerCase(), (prefix) => [begins('run', prefix)]),
    ...when(filter.find?.toLowerCase(), (text) => [
      { column: 'text', contains: text, fits: (value) => hasText(value, text) },
      ...(/^[\da-f]{4,}$/.test(text) ? [begins('commit', text)] : []),
      ...(/^[a-z2-9]{4,}-[\da-f]*$/.test(text) ? [begins('run', text)] : []),
    ]),
  ];
}

/** `key=value` must be a whole parameter, or whole words of another field. */
function hasText(cell: string, text: string): boolean {
  return /^[\w.-]+=./.test(text) ? hasWholeWords(cell, text) : cell.includes(text);
}

function equals(column: ColumnName, text: string): Test {
  return { column, contains: text, fits: (value) => value === text };
}

function begins(column: ColumnName, prefix: string): Test {
  return { column, contains: prefix, fits: (value) => value.startsWith(prefix) };
}

function matches(pattern: string): Test {
  const contains = pattern.split('*').reduce((a, b) => (b.length > a.length ? b : a));
  return { column: 'name', contains, fits: (value) => fitsPattern(value, pattern) };
}

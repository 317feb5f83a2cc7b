/** Chooses one section of a sheet that has titles in brackets, as Illumina's sample sheets do. */
import { commaList } from '../../../core/text/list.ts';
import { quote } from '../../text/problems.ts';
import { columnKey, declaredColumn, knownNames } from './columns.ts';
import { findHeader, TOP_ROWS } from './header.ts';
import { readRecords } from './records.ts';
import { positionsOf, sharedNames } from './resemblance.ts';
import { quoteRows, valuesOf } from './row-text.ts';
import {
  TABLE_SECTIONS_MAX,
  TableProblem,
  type GridRow,
  type SheetText,
  type TableRequest,
} from './table.ts';

const TITLE = String.raw`\[([\p{L}\d][^\[\]\n",;\t]{0,99})\]`;
const TITLE_CELL = new RegExp(`^${TITLE}$`, 'u');
/** The sections in which Illumina's sheets have settings instead of samples. */
const SETTINGS = /^(?:header|reads|manifests|.*settings)$/i;

interface Section {
  readonly name: string;
  /** The number of the title's row. */
  readonly number: number;
  /** The lines below the title. */
  readonly text: string;
}

/**
 * Returns the lines of the chosen section, or the whole text if the sheet has no sections. Empty
 * lines replace those above the section, so that its rows keep their numbers.
 */
export function chooseSection(
  text: string,
  delimiters: readonly string[],
  request: TableRequest,
): SheetText {
  const titles = findTitles(text, delimiters);
  if (titles.length === 0 && request.section !== undefined) throw noSections(request.section);
  if (titles.length === 0) return { text, warnings: [] };
  const preface = text.slice(0, titles[0]!.index);
  if (request.section === undefined && !startsWithSections(text, titles[0]!, delimiters, request))
    return { text, warnings: [] };
  if (titles.length > TABLE_SECTIONS_MAX)
    throw new TableProblem(`has more than ${TABLE_SECTIONS_MAX} sections`);

  const sections = splitSections(text, titles);
  const chosen =
    request.section === undefined
      ? byColumns(text, sections, delimiters, request)
      : byName(sections, request.section);
  if (chosen === undefined) return { text, warnings: [] };
  refuseRepeated(chosen, sections);
  if (topRows(chosen.text, delimiters).length === 0)
    throw new TableProblem(`has nothing in its section ${listOf([chosen])}`);

  const warnings: string[] = [];
  const delimiter = delimiters.find((each) => preface.includes(each)) ?? delimiters[0]!;
  const { rows: skipped } = readRecords(preface, delimiter, { rowsMax: TOP_ROWS });
  if (skipped.length > 0)
    warnings.push(`has text above its first section, which is ignored: ${quoteRows(skipped)}`);
  const others = sections.filter((section) => section !== chosen);
  const ignored = others.length > 0 ? `, ignoring ${listOf(others)}` : '';
  if (request.section === undefined)
    warnings.push(
      `is read from its section ${listOf([chosen])}${ignored}; set \`section\` to choose one`,
    );
  return { text: '\n'.repeat(chosen.number) + chosen.text, warnings };
}

export function noSections(wanted: string): TableProblem {
  return new TableProblem(`has no sections, but \`section\` is ${quote(wanted)}; remove that key`);
}

/**
 * Checks for a section below a table that has no title itself. A value may be in brackets too, so
 * the row is refused only if an empty row sets it apart, in a table of several columns.
 */
export function checkLaterSection(header: GridRow, body: readonly GridRow[]): string[] {
  const isTitle = (row: GridRow): boolean =>
    TITLE_CELL.test(row.cells[0]!) && valuesOf(row).length === 1;
  const at = body.findIndex(isTitle);
  if (at === -1 || body.every(isTitle)) return [];
  const { number, cells } = body[at]!;
  const followsGap = (index: number): boolean =>
    body[index]!.number > (body[index - 1] ?? header).number + 1;
  const doubt = `has only ${quote(cells[0]!)} in row ${number}, which may start a section; if so, add a title such as \`[Data]\` above the header, or set \`section\``;
  const isSetApart = at > 0 && followsGap(at) && !followsGap(at - 1);
  if (isSetApart && valuesOf(header).length > 1) throw new TableProblem(doubt);
  return [doubt];
}

/** Returns the lines that have only a title, and stops after one more than the limit. */
function findTitles(text: string, delimiters: readonly string[]): RegExpExecArray[] {
  const escaped = delimiters.map((each) => `\\u{${each.codePointAt(0)!.toString(16)}}`);
  const padding = `[ "\ufeff${escaped.join('')}]*`;
  const lines = text.matchAll(new RegExp(`^${padding}${TITLE}${padding}$`, 'gmu'));
  const titles: RegExpExecArray[] = [];
  for (const line of lines) {
    titles.push(line);
    if (titles.length > TABLE_SECTIONS_MAX) break;
  }
  return titles;
}

/** Whether the first title precedes the table, and so is neither its header nor one of its values. */
function startsWithSections(
  text: string,
  title: RegExpExecArray,
  delimiters: readonly string[],
  request: TableRequest,
): boolean {
  const isWide = (row: GridRow): boolean => valuesOf(row).length > 1;
  const end = title.index + title[0].length;
  const before = topRows(text.slice(0, end), delimiters);
  if (namesColumn(before, request)) return false;
  if (requiredKeys(request).length > 0) return true;
  const after = topRows(text.slice(end), delimiters);
  return namesColumn(after, request) || (!before.some(isWide) && after.some(isWide));
}

function splitSections(text: string, titles: readonly RegExpExecArray[]): Section[] {
  let number = 1;
  let counted = 0;
  return titles.map(({ 0: line, 1: name, index }, at) => {
    for (; counted < index; counted++) if (text[counted] === '\n') number++;
    return {
      name: name!,
      number,
      text: text.slice(index + line.length + 1, titles[at + 1]?.index),
    };
  });
}

function byName(sections: readonly Section[], wanted: string): Section {
  const key = columnKey(wanted.replaceAll(/^\[|\]$/g, ''));
  const found = sections.find(({ name }) => columnKey(name) === key);
  if (found !== undefined) return found;
  throw new TableProblem(`has no section ${quote(wanted)}; its sections are ${listOf(sections)}`);
}

/** Returns the only section that can be the pipeline's table, or undefined for a titled table. */
function byColumns(
  whole: string,
  sections: readonly Section[],
  delimiters: readonly string[],
  request: TableRequest,
): Section | undefined {
  const known = [...knownNames(request).keys()];
  const required = requiredKeys(request);
  const isHeader = ({ cells }: GridRow): boolean => {
    const keys = new Set(cells.map(columnKey));
    return required.every((key) => keys.has(key)) && known.some((key) => keys.has(key));
  };
  const preferences: readonly ((section: Section) => boolean)[] = [
    ({ text }) => topRows(text, delimiters).length > 0,
    ({ text }) => topRows(text, delimiters).some(isHeader),
    ({ name }) => !SETTINGS.test(name),
  ];
  let candidates = sections;
  for (const isPreferred of preferences) {
    const preferred = candidates.filter(isPreferred);
    if (preferred.length > 0) candidates = preferred;
  }
  // Rows without a header of their own may continue the table, as they do below `[Plate 2]`.
  const next = sections[sections.indexOf(candidates[0]!) + 1];
  const mayContinue =
    next !== undefined &&
    !SETTINGS.test(next.name) &&
    !namesColumn(topRows(next.text, delimiters), request);
  if (candidates.length === 1 && !mayContinue) return candidates[0]!;
  if (isTitledTable(whole, sections, delimiters, request)) return undefined;
  refuseRepeated(candidates[0]!, candidates);
  throw new TableProblem(
    `has the sections ${listOf(sections)}; choose one, for example with ${quote(`section: ${candidates[0]!.name}`)}`,
  );
}

/** Whether the sheet's header is in its last section, and no other section has a header like it. */
function isTitledTable(
  whole: string,
  sections: readonly Section[],
  delimiters: readonly string[],
  request: TableRequest,
): boolean {
  let header: GridRow;
  try {
    header = findHeader(whole, delimiters, request).row;
  } catch (error) {
    if (error instanceof TableProblem) return false;
    throw error;
  }
  if (header.number <= sections.at(-1)!.number) return false;
  const names = new Set(valuesOf(header));
  const positions = positionsOf(header);
  const isAlike = ({ cells }: GridRow): boolean =>
    cells.some((cell) => names.has(cell)) || sharedNames(cells, positions).size > 1;
  return !sections.slice(0, -1).some(({ text }) => topRows(text, delimiters).some(isAlike));
}

function refuseRepeated(chosen: Section, sections: readonly Section[]): void {
  const [first, second] = sections.filter(({ name }) => columnKey(name) === columnKey(chosen.name));
  if (second !== undefined)
    throw new TableProblem(
      `has the section ${listOf([chosen])} in row ${first!.number} and again in row ${second.number}; put all its rows under one header`,
    );
}

function namesColumn(rows: readonly GridRow[], request: TableRequest): boolean {
  const known = knownNames(request);
  return rows.some(({ cells }) => cells.some((cell) => known.has(columnKey(cell))));
}

function requiredKeys(request: TableRequest): string[] {
  const keys = [...knownNames(request).keys()];
  return keys.filter((key) => declaredColumn(request, key)?.required !== false);
}

/** Returns the first rows as each of the delimiters splits them, or none if one finds no value. */
function topRows(text: string, delimiters: readonly string[]): GridRow[] {
  const readings = delimiters.map((each) => readRecords(text, each, { rowsMax: TOP_ROWS }));
  const isEmpty = readings.some(({ rows, problem }) => rows.length === 0 && problem === undefined);
  return isEmpty ? [] : readings.flatMap(({ rows }) => rows);
}

function listOf(sections: readonly Section[]): string {
  return commaList(
    sections.map(({ name }) => quote(`[${name}]`)),
    TABLE_SECTIONS_MAX,
  );
}

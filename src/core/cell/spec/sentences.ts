/**
 * Writes the sentences of `sentence-table.ts`, recognises them, and translates them for display.
 * The reducer stores `sentence(…)`. Code that shows stored text to users passes it through
 * `shownNote`, `shownReason` or `shownError`, which return any other text unchanged.
 */
import { errors, losses, notes, reasons } from './sentence-table.ts';
import type { ModuleError } from './types.ts';

const table = { ...notes, ...reasons, ...losses, ...errors };

export type SentenceCode = keyof typeof table;

type Placeholders<Text> = Text extends `${string}{${infer Name}}${infer Rest}`
  ? Name | Placeholders<Rest>
  : never;

type Values = Readonly<Record<string, string | number>>;

type Arguments<Names extends string> = [Names] extends [never]
  ? []
  : [values: Readonly<Record<Names, string | number>>];

/** A parsed template. Placeholder `names[i]` stands between `literals[i]` and `literals[i + 1]`. */
interface Template {
  readonly literals: readonly string[];
  readonly names: readonly string[];
}

interface Sentence {
  readonly stored: Template;
  readonly shown: Template;
}

function parse(text: string): Template {
  const pieces = text.split(/[{}]/);
  return {
    literals: pieces.filter((_piece, at) => at % 2 === 0),
    names: pieces.filter((_piece, at) => at % 2 === 1),
  };
}

const sentences = Object.fromEntries(
  Object.entries(table).map(([code, row]) => [
    code,
    { stored: parse(row.stored), shown: parse('shown' in row ? row.shown : row.stored) },
  ]),
) as Readonly<Record<SentenceCode, Sentence>>;

function fill({ literals, names }: Template, values: Values): string {
  return names.reduce((text, name, at) => text + values[name]! + literals[at + 1]!, literals[0]!);
}

/** Returns the text that the reducer stores for a sentence. */
export function sentence<Code extends SentenceCode>(
  code: Code,
  ...[values]: Arguments<Placeholders<(typeof table)[Code]['stored']>>
): string {
  return fill(sentences[code].stored, values ?? {});
}

/**
 * Whether `text` starts with the part of a sentence that precedes its first placeholder. Reducer
 * decisions depend on this test, so it must stay as lenient as it is in released versions.
 * @param form `shown` if the text has already been translated for display.
 */
export function beginsAs(
  text: string,
  code: SentenceCode,
  form: keyof Sentence = 'stored',
): boolean {
  return text.startsWith(sentences[code][form].literals[0]!.trimEnd());
}

/**
 * Extracts the placeholder values from stored text. Returns undefined if the text does not match
 * the sentence `code`.
 */
export function valuesIn(text: string, code: SentenceCode): Record<string, string> | undefined {
  return match(sentences[code].stored, text);
}

/**
 * Matches text against a template, and returns the placeholder values. It takes the first
 * occurrence of each literal and never backtracks, so it runs in linear time.
 */
function match({ literals, names }: Template, text: string): Record<string, string> | undefined {
  const [first, last] = [literals[0]!, literals.at(-1)!];
  if (names.length === 0) return text === first ? {} : undefined;
  if (!text.startsWith(first) || !text.endsWith(last)) return undefined;
  const values: Record<string, string> = {};
  let from = first.length;
  for (const [at, name] of names.entries()) {
    const next = literals[at + 1]!;
    const to = at === names.length - 1 ? text.length - last.length : text.indexOf(next, from);
    if (to < from) return undefined;
    values[name] = text.slice(from, to);
    from = to + next.length;
  }
  return values;
}

/**
 * Orders sentences so that the most specific one is tried first: by the length of the text before
 * the first placeholder, then by the length of all fixed text.
 */
function candidates(rows: object): readonly Sentence[] {
  const opening = ({ stored }: Sentence): number => stored.literals[0]!.length;
  const length = ({ stored }: Sentence): number => stored.literals.join('').length;
  return (Object.keys(rows) as SentenceCode[])
    .map((code) => sentences[code])
    .sort((a, b) => opening(b) - opening(a) || length(b) - length(a));
}

const byKind: ReadonlyMap<string, readonly Sentence[]> = new Map([
  ['note', candidates({ ...notes, ...errors })],
  ['reason', candidates(reasons)],
  ['loss', candidates(losses)],
  ['error', candidates(errors)],
]);

/**
 * The maximum depth to which sentences nested in other sentences are translated. The limit keeps
 * the running time linear.
 */
const DEPTH_MAX = 8;

/** Returns the title under which a module is shown, given its stored name. */
type TitleOf = (module: string) => string;

function translate(text: string, kind: string, depth = 0, titleOf?: TitleOf): string {
  if (text === '' || depth === DEPTH_MAX) return text;
  for (const { stored, shown } of byKind.get(kind) ?? []) {
    const values = match(stored, text);
    if (values === undefined) continue;
    for (const name of stored.names) values[name] = translate(values[name]!, name, depth + 1);
    const module = values['module'];
    if (module !== undefined && titleOf !== undefined) values['module'] = titleOf(module);
    return fill(shown, values);
  }
  return text;
}

/** Translates the stored note of a module, or of its event, for display. */
export function shownNote(note: string, titleOf?: TitleOf): string {
  return translate(note, 'note', 0, titleOf);
}

/** Translates the stored reason of a run for display. */
export function shownReason(reason: string): string {
  return translate(reason, 'reason');
}

/**
 * The error codes whose messages may come from the sentence table and are translated for display.
 * Messages with other codes may quote user code, and are shown unchanged.
 */
const translatedCodes: ReadonlySet<string> = new Set([
  'INPUT_MISSING',
  'MODULE_CONDITION',
  'MODULE_FOREACH',
  'MODULE_OUTPUT',
  'MODULE_TIMEOUT',
  'POISON',
]);

/** Translates the stored error of a module for display. Returns null if there is no error. */
export function shownError(error: ModuleError | null | undefined): ModuleError | null {
  if (error == null || !translatedCodes.has(error.code)) return error ?? null;
  return { ...error, message: translate(error.message, 'error') };
}

const warnings: readonly SentenceCode[] = [
  'failedValuesUnset',
  'noFilesKept',
  'inputsIncomplete',
  'itemsDiscarded',
  'nodeFailedElsewhere',
  'nodesLeftOut',
  'nodesSkipped',
  'rowsNotPublished',
  'usedResultDiscarded',
  'imageDoubtful',
  'valueLoses',
  'unhandledError',
  'filesRemain',
  'sharedInstalls',
  'noFixedPath',
  'untypedNode',
  'untypedResult',
  'untypedRun',
  'keepsRestarting',
  'resultRenamed',
  'resultDoubtful',
  'filesDoubtful',
  'resultsMayNotFit',
  'leftUnpublished',
];

/** Returns the warning that Skein has added to a module's note. */
export function warningIn(note: string): string | undefined {
  const warning = (valuesIn(note, 'warning') ?? valuesIn(note, 'withWarning'))?.['warning'] ?? '';
  return warnings.some((code) => valuesIn(warning, code) !== undefined) ? warning : undefined;
}

/** Returns the name of the module or item because of which a note says that another was skipped. */
export function blockerIn(note: string): string | undefined {
  return (valuesIn(note, 'dependencyFailed') ?? valuesIn(note, 'dependencyEnded'))?.['module'];
}

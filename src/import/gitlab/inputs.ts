/**
 * Prepares the text of a GitLab file for the YAML parser: substitutes `$[[ inputs.NAME ]]`, and
 * turns the tag `!reference` into the first item of its list. Line numbers are preserved.
 */
import { parseAllDocuments, visit, type Document } from 'yaml';
import { chargePipeline } from '../../pipeline/work-limit.ts';
import { STEPS_PER_CHARACTER } from '../limits.ts';
import type { YamlMap, YamlValue } from '../yaml-access.ts';

/** The first item of a list that had the tag `!reference`. */
export const REFERENCE = '$reference';
/** Matches an input. One that is still in a prepared file has no valid value. */
export const INPUT = /\$\[\[([^[\]]*)\]\]/g;

interface Declared {
  readonly default?: YamlValue;
  readonly options?: YamlValue;
}

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** @param given The inputs from the including file. They override the defaults in `spec`. */
export function withInputs(text: string, given: YamlMap): string {
  if (!text.includes('$[[') && !text.includes('!reference')) return text;
  // The parser would print its warnings, which quote the file, directly to stderr.
  const documents = parseAllDocuments(text, { logLevel: 'error', uniqueKeys: false });
  const inputs = documents.length > 1 ? inputsOf(documents[0]!, given) : new Map<string, never>();
  const edits: Edit[] = [];
  for (const document of documents)
    visit(document, {
      Seq(_, { tag, range }) {
        if (tag !== '!reference' || !range || text[range[0]] !== '[') return;
        const start = text.lastIndexOf(tag, range[0]);
        const between = text.slice(start + tag.length, range[0]);
        edits.push({ start, end: range[0] + 1, text: `${between.trimStart()}[${REFERENCE}, ` });
      },
      Scalar(_, { value, range }) {
        if (inputs.size === 0 || typeof value !== 'string' || !value.includes('$[[')) return;
        const [start, end] = range!;
        const lines = text.slice(start, end).replaceAll(/[^\n]+/g, '');
        edits.push({ start, end, text: JSON.stringify(substituted(value, inputs)) + lines });
      },
    });
  const edited = edits.map((edit, at) => text.slice(edits[at - 1]?.end, edit.start) + edit.text);
  return edited.join('') + text.slice(edits.at(-1)?.end);
}

function inputsOf(header: Document, given: YamlMap): Map<string, YamlValue> {
  let declared: Readonly<Record<string, Declared | null>>;
  try {
    declared = (header.toJS() as { spec?: { inputs?: typeof declared } }).spec?.inputs ?? {};
  } catch {
    // The header is not valid YAML, which is reported when the file is parsed.
    return new Map();
  }
  return new Map(
    Object.entries(declared).flatMap(([name, input]): [string, YamlValue][] => {
      const value = Object.hasOwn(given, name) ? given[name] : input?.default;
      const isAllowed = !Array.isArray(input?.options) || input.options.includes(value);
      return value !== undefined && isAllowed ? [[name, value]] : [];
    }),
  );
}

/** An input that is the whole value keeps its type. */
function substituted(text: string, inputs: ReadonlyMap<string, YamlValue>): YamlValue {
  let result: YamlValue | undefined;
  const joined = text.replaceAll(INPUT, (whole, inner: string) => {
    const [, name = '', from, length] =
      /^inputs\.([\w-]+)(?: *\| *truncate\((\d+), *(\d+)\))?$/.exec(inner.trim()) ?? [];
    const value = inputs.get(name);
    if (value === undefined) return whole;
    const written = typeof value === 'string' ? value : JSON.stringify(value);
    chargePipeline(STEPS_PER_CHARACTER * written.length, 'substituting its inputs');
    if (from !== undefined) return written.slice(Number(from), Number(from) + Number(length));
    if (whole === text) result = value;
    return value === null ? '' : written;
  });
  return result === undefined ? joined : result;
}

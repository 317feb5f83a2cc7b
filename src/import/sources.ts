/**
 * Reads and parses the files of an import: the main workflow and the files that it includes from
 * the same repository.
 */
import { getOrCreate } from '../core/lib/collections/get-or-create.ts';
import { isSkeinError } from '../errors.ts';
import { readText, type InputEntry, type InputNode } from '../pipeline/text/input.ts';
import { PIPELINE_FILE_BYTES_MAX } from '../pipeline/limits.ts';
import { Problems, quote, type Span } from '../pipeline/text/problems.ts';
import { chargePipeline } from '../pipeline/work-limit.ts';
import { Comments } from './comments.ts';
import { STEPS_PER_INCLUDE } from './limits.ts';
import { documentsOf, withIndentedQuotes } from './lenient-yaml.ts';

/**
 * Returns the text of a file, given its path in the repository, or undefined if it does not exist.
 */
export type ReadRepositoryFile = (file: string) => string | undefined;

/** The maximum number of files that one workflow may include. */
const FILES_MAX = 100;

export class Sources {
  readonly comments = new Comments();
  readonly #readBeside: ReadRepositoryFile;
  /**
   * The files read so far. Source positions are offsets into the concatenation of all files, and
   * `from` is the offset at which a file starts.
   */
  readonly #texts: { readonly from: number; readonly file: string; readonly problems: Problems }[] =
    [];
  readonly #known = new Map<string, InputNode | string>();
  #end = 0;

  constructor(readBeside: ReadRepositoryFile) {
    this.#readBeside = readBeside;
  }

  /**
   * Parses the main workflow file and returns all its YAML documents.
   * @throws SkeinError PIPELINE_INVALID
   */
  readMain(file: string, text: string): InputNode[] {
    return this.#read('', file, text);
  }

  /**
   * Parses another file of the repository. Returns its last YAML document, or a phrase that
   * explains why it cannot be read.
   * @param change Transforms the text before it is parsed.
   */
  readIncluded(
    file: string,
    change: (text: string) => string = (text) => text,
  ): InputNode | string {
    const text = this.#readBeside(file);
    if (text === undefined) return 'was not found';
    const changed = change(text);
    chargePipeline(STEPS_PER_INCLUDE + changed.length, `including ${quote(file)}`);
    const key = `${file}\n${changed}`;
    return getOrCreate(this.#known, key, () => this.#readNew(file, changed));
  }

  /** Returns the text of another file of the repository, or '' if it does not exist. */
  readPlain(file: string): string {
    const text = (this.#readBeside(file) ?? '').slice(0, PIPELINE_FILE_BYTES_MAX);
    chargePipeline(1 + text.length, `reading ${quote(file)}`);
    return text;
  }

  placeOf(offset: number): { readonly file: string; readonly line: number } {
    const { from, file, problems } = this.#texts.findLast((text) => text.from <= offset)!;
    return { file, line: problems.position(offset - from).line };
  }

  #readNew(file: string, text: string): InputNode | string {
    if (this.#texts.length > FILES_MAX || text.length > PIPELINE_FILE_BYTES_MAX)
      return 'exceeds the limit on the size or number of included files';
    try {
      return this.#read(file, file, text).at(-1) ?? 'is empty';
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      return 'is not valid YAML';
    }
  }

  #read(name: string, file: string, written: string): InputNode[] {
    const { text, roots } = readAll(file, written);
    const from = this.#end;
    this.#texts.push({ from, file: name, problems: new Problems(file, text) });
    this.comments.read(text, from);
    this.#end += text.length + 1;
    return from === 0 ? roots : roots.map((root) => moved(root, from));
  }
}

interface ReadTexts {
  /**
   * The text that the spans refer to. It differs from the original if quoted strings had to be
   * re-indented.
   */
  readonly text: string;
  readonly roots: InputNode[];
}

/**
 * Parses all documents of a file. On a syntax error, tries again with quoted strings re-indented.
 * @throws SkeinError PIPELINE_INVALID
 */
function readAll(file: string, text: string): ReadTexts {
  const problems = new Problems(file, text);
  const roots = rootsOf(text, problems);
  if (problems.count === 0) return { text, roots };
  const mended = withIndentedQuotes(text);
  const others = new Problems(file, mended);
  const found = rootsOf(mended, others);
  if (others.count > 0) problems.throwIfAny();
  return { text: mended, roots: found };
}

function rootsOf(text: string, problems: Problems): InputNode[] {
  return documentsOf(text).flatMap((document) => readText(document, problems) ?? []);
}

function moved(node: InputNode, by: number): InputNode {
  const spanOf = ({ start, end }: Span): Span => ({ start: start + by, end: end + by });
  const seen = new Map<InputNode, InputNode>();
  const entryOf = ({ key, keySpan, value }: InputEntry): InputEntry => ({
    key,
    keySpan: spanOf(keySpan),
    value: walk(value),
  });
  const make = (each: InputNode): InputNode => {
    const span = spanOf(each.span);
    if (each.kind === 'map') return { ...each, span, entries: each.entries.map(entryOf) };
    if (each.kind === 'list') return { ...each, span, items: each.items.map(walk) };
    return { ...each, span };
  };
  // Copy each node only once, so that nodes shared through YAML aliases stay shared.
  const walk = (each: InputNode): InputNode => getOrCreate(seen, each, () => make(each));
  return walk(node);
}

/** Finds what a Python file imports, and which names it defines at its top level. */
import { logicalLines, type Token } from './statements.ts';

export interface PythonImport {
  /** The number of leading dots; 0 for an absolute import. */
  readonly level: number;
  /** The parts of the dotted module name. */
  readonly module: readonly string[];
  /** The names after `from … import`, which may be submodules. `*` stands for all of them. */
  readonly names: readonly string[];
}

export interface Outline {
  /** All imports, including those in functions and in branches that may never run. */
  readonly imports: readonly PythonImport[];
  /**
   * Undefined unless the file imports modules by name at run time. It then lists the strings in the
   * file that could be such a name, or the start of one.
   */
  readonly computedImports: readonly string[] | undefined;
  /** The public functions that are defined at the top level. */
  readonly functions: readonly string[];
  /** The names that are bound at the top level, or undefined if only running the file can tell. */
  readonly names: ReadonlySet<string> | undefined;
}

const IMPORTERS = new Set(['import_module', '__import__', 'pkgutil', 'run_module']);
/** At the top level, these functions can bind any name. */
const BINDERS = new Set(['locals', 'vars', 'exec', 'setattr']);
const BLOCKS = /^(?:if|elif|else|try|except|finally|for|while|with|def|class|async)$/;
const MODULE_NAME = /^\.{0,20}[\p{XID_Continue}][\p{XID_Continue}.]{0,200}(?=$|[:{%])/u;

/** @throws PythonSyntaxError */
export function outlineOf(source: string): Outline {
  const imports: PythonImport[] = [];
  const functions = new Set<string>();
  const names = new Set<string>();
  const strings = new Set<string>();
  let isOpen = false;
  let isImporter = false;
  /** The indentation of the outermost `def` or `class` around the current line. */
  let scope = Infinity;
  for (const { indent, tokens } of logicalLines(source)) {
    if (indent <= scope) scope = Infinity;
    for (const statement of statementsOf(tokens)) {
      const words = statement.map(({ kind, text }) => (kind === 'string' ? '""' : text));
      const isTop = scope === Infinity;
      const [first, second = ''] = words[0] === 'async' ? words.slice(1) : words;
      if (first === 'import' || first === 'from') {
        const found = importsIn(words);
        for (const each of found.imports) imports.push(each);
        if (isTop) for (const name of found.bound) names.add(name);
      } else if (isTop && (first === 'def' || first === 'class')) {
        names.add(second);
        if (first === 'def' && !second.startsWith('_')) functions.add(second);
        scope = indent;
      } else if (isTop || first === 'global')
        for (const name of boundBy(statement)) names.add(name);
      isOpen ||= words.some((word, at) => bindsAnyName(word, words[at - 1], words[at + 1], isTop));
      isImporter ||= words.some((word) => IMPORTERS.has(word));
    }
    for (const { kind, text } of tokens) {
      const name = kind === 'string' ? MODULE_NAME.exec(text)?.[0] : undefined;
      if (name !== undefined) strings.add(name);
    }
  }
  return {
    imports,
    computedImports: isImporter ? [...strings] : undefined,
    functions: [...functions],
    names: isOpen || names.has('*') || names.has('__getattr__') ? undefined : names,
  };
}

function bindsAnyName(word: string, before = '', after = '', isTop = false): boolean {
  if (before === '.') return word === 'modules' && after === '[';
  return after === '(' && (word === 'globals' || (isTop && BINDERS.has(word)));
}

/** Splits a logical line at semicolons, and after the header of a block, as in `try: import a`. */
function statementsOf(tokens: readonly Token[]): Token[][] {
  const statements: Token[][] = [[]];
  for (const token of tokens) {
    const current = statements.at(-1)!;
    const mark = token.kind === 'other' && token.depth === 0 ? token.text : '';
    const [first, second] = current;
    const isCase = first?.text === 'case' && second !== undefined;
    const endsHeader = mark === ':' && (isCase || BLOCKS.test(first?.text ?? ''));
    if (mark === ';' || endsHeader) statements.push([]);
    else current.push(token);
  }
  return statements;
}

/** Parses an `import` or `from … import` statement. */
function importsIn(words: readonly string[]): { imports: PythonImport[]; bound: string[] } {
  const at = words.indexOf('import');
  const clauses = words
    .slice(at + 1)
    .filter((word) => word !== '(' && word !== ')')
    .join(' ')
    .split(',')
    .map((clause) => clause.split(' as ').map((part) => part.replaceAll(' ', '')))
    .filter(([name]) => name !== '');
  const named = clauses.map(([name]) => name!);
  const bound = clauses.map(([name, alias]) => alias ?? name!.split('.')[0]!);
  if (at < 0) return { imports: [], bound: [] };
  if (at === 0) return { imports: named.map((name) => importOf(name, [])), bound };
  return { imports: [importOf(words.slice(1, at).join(''), named)], bound };
}

/** @param dotted A module name, with leading dots if it is relative. */
export function importOf(dotted: string, names: readonly string[]): PythonImport {
  const level = /^\.*/.exec(dotted)![0].length;
  return { level, module: dotted.split('.').filter((part) => part !== ''), names };
}

/**
 * Returns the names that a statement may bind. One too many only delays an error until the module
 * runs, so this does not tell targets from the names in their annotations and subscripts.
 */
function boundBy(statement: readonly Token[]): string[] {
  const first = statement[0]?.text ?? '';
  const assigns = statement.findLastIndex(
    ({ kind, text, depth }) => kind === 'other' && text === '=' && depth === 0,
  );
  const end = /^(?:for|with|global|case|type)$/.test(first) ? statement.length : assigns;
  return statement
    .filter(({ kind }, at) => kind === 'name' && (at < end || statement[at + 1]?.text === ':='))
    .map(({ text }) => text);
}

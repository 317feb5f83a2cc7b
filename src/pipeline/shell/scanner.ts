/** Follows the quoting and the commands of a shell script, without running it. */
import { ARITHMETIC, ARRAY, SimpleCommand, type Role } from './simple-command.ts';

/** The deepest nesting of quotes, substitutions and inner shells that is followed. */
const DEPTH_MAX = 64;
/** Only this many characters at each end of a word decide a role. */
const CONTEXT_LENGTH = 256;

/** The offsets of a part of the command. `end` is exclusive. */
export interface TextRange {
  readonly start: number;
  readonly end: number;
}

export interface QuotedDocument {
  /** The delimiter as written after `<<`, with its quotes. */
  readonly word: TextRange;
  readonly delimiter: string;
  readonly body: TextRange;
}

/** An expression, from `${{` to `}}`, and what keeps the shell from expanding it. */
export type Unexpanded = TextRange &
  (
    | { readonly cause: 'single-quotes' | 'dollar-quotes' | 'backslash' | 'dollar' | 'nesting' }
    | { readonly cause: 'document'; readonly document: QuotedDocument }
  );

/** What the shell would make of text that is inserted in place of an expression. */
export interface Place {
  readonly quoting: 'none' | 'double' | 'single' | 'document' | 'quoted-document';
  readonly role: Role;
}

export interface ShellOutline {
  /** Every command that has words, including those in substitutions and inner shells. */
  readonly commands: SimpleCommand[];
  /** The file of each redirection as written, with its offset. The operator is `<`, `>` or `>>`. */
  readonly redirections: {
    readonly operator: string;
    readonly text: string;
    readonly start: number;
  }[];
  /** The place of each expression, by its start offset. */
  readonly places: Map<number, Place>;
  /** False if a quote or an expansion is not closed, or is nested too deeply. */
  isComplete: boolean;
  readonly unexpanded: Unexpanded[];
  /** The first word of each command, as written. */
  readonly programs: Set<string>;
  /** The offset of each `&` that starts a background job. */
  readonly jobStarts: number[];
  /** Each `$!` that the shell expands. A block is a loop, braces, or code such as that of a trap. */
  readonly lastJobReads: (TextRange & { readonly isInBlock: boolean })[];
}

/** @param ends The end offset of each expression in the text, by its start offset. */
export function scanShell(text: string, ends: Scan['ends'] = new Map()): ShellOutline {
  const scan: Scan = {
    text,
    ends,
    commands: [],
    redirections: [],
    places: new Map(),
    unexpanded: [],
    programs: new Set(),
    jobStarts: [],
    lastJobReads: [],
    isComplete: true,
  };
  new Scanner(scan, { start: 0, end: text.length }, 0).commands();
  return scan;
}

/** Stands for an expression in the script that `placesIn` reads. */
export const HOLE = '\0';

/** Returns the place of each `HOLE` in a script, in order. */
export function placesIn(script: string): Place[] {
  const starts = Array.from(script.matchAll(new RegExp(HOLE, 'g')), ({ index }) => index);
  const { places } = scanShell(script, new Map(starts.map((start) => [start, start + 1])));
  // Only the last line of a here-document has no place.
  return starts.map((start) => places.get(start) ?? { quoting: 'none', role: 'syntax' });
}

const WORD_END = /[\s;&|()<>]/;

interface OpenDocument {
  readonly word: TextRange;
  readonly delimiter: string;
  readonly isQuoted: boolean;
  readonly stripsTabs: boolean;
  readonly command: SimpleCommand;
  readonly role: Role;
}

interface OpenWord {
  readonly command: SimpleCommand;
  readonly start: number;
  readonly isRedirecting?: boolean;
}

interface Scan extends ShellOutline {
  readonly text: string;
  /** The end offset of each expression, by its start offset. */
  readonly ends: ReadonlyMap<number, number>;
}

class Scanner {
  readonly #scan: Scan;
  readonly #end: number;
  #at: number;
  #depth: number;
  #openBlocks = 0;
  /** The innermost word that is being read. */
  #openWord: OpenWord;
  /** The here-documents whose bodies start on the next line. */
  #documents: OpenDocument[] = [];

  constructor(scan: Scan, { start, end }: TextRange, depth: number) {
    this.#scan = scan;
    this.#at = start;
    this.#end = end;
    this.#depth = depth;
    this.#openWord = { command: new SimpleCommand(), start };
  }

  /** Reads commands up to the end of the text, or up to the `)` that closes them. */
  commands(isInParentheses = false, command = new SimpleCommand()): void {
    let openCases = 0;
    let isRedirecting = false;
    while (this.#at < this.#end) {
      const char = this.#peek();
      if (char === '#') this.#comment();
      else if (this.#take('\\\n')) continue;
      else if (['<<<', '>&', '<&', '&>'].some((token) => this.#take(token))) isRedirecting = true;
      else if (this.#take('<<')) this.#openDocument(command);
      else if (this.#take('<') || this.#take('>')) isRedirecting = this.#peek() !== '(';
      else if (this.#take('((')) this.#nested(() => this.#arithmetic());
      else if (this.#take('(')) {
        const first = new SimpleCommand(this.#peek(-2) === '=' ? ARRAY : '');
        this.#nested(() => this.commands(true, first));
        // Arguments may follow, as in `diff <(sort a) b`.
        command = command.continued();
      } else if (!WORD_END.test(char)) {
        this.#openWord = { command, start: this.#at, isRedirecting };
        const word = this.#word(command);
        if (command.program === '' && word === 'case') openCases++;
        if (command.program === '' && word === 'esac') openCases--;
        // The descriptor and the target of a redirection are not arguments.
        const isDescriptor = /^\d+$/.test(word) && /[<>]/.test(this.#peek());
        if (!isRedirecting && !isDescriptor) this.#addWord(command, word);
        if (isRedirecting) this.#addRedirection(word);
        command.endsInRedirection = isRedirecting;
        isRedirecting = false;
      } else {
        this.#at++;
        // Inside `case`, a `)` ends a pattern.
        if (char === ')' && isInParentheses && openCases <= 0) return;
        if (char === '\n') this.#readDocuments();
        if (char === '&' && !this.#take('&')) this.#scan.jobStarts.push(this.#at - 1);
        if (char === '|' && !this.#take('|')) {
          this.#take('&');
          command = command.piped = command.next();
        } else if ('\n;&|)'.includes(char)) command = command.next();
      }
    }
  }

  #comment(): void {
    const start = this.#at;
    this.#at = this.#find('\n');
    this.#place({ start, end: this.#at }, 'quoted-document', 'argument');
  }

  #addWord(command: SimpleCommand, word: string): void {
    if (command.program === '' || command.program === 'function') {
      if (/^(?:\{|for|select|until|while)$/.test(word)) this.#openBlocks++;
      if (word === '}' || word === 'done') this.#openBlocks--;
    }
    if (command.words.length === 0) this.#scan.commands.push(command);
    command.add(word, this.#openWord.start);
    if (command.head !== undefined) this.#scan.programs.add(command.head);
  }

  #addRedirection(text: string): void {
    const { start } = this.#openWord;
    const before = this.#scan.text.slice(Math.max(0, start - CONTEXT_LENGTH), start).trimEnd();
    const operator = ['<<<', '>>', '>', '<'].find((token) => before.endsWith(token));
    if (operator !== undefined && operator !== '<<<')
      this.#scan.redirections.push({ operator, text, start });
  }

  #takeLastJob(): boolean {
    const start = this.#at;
    const isNext = this.#take('$!') || this.#take('${!}');
    if (isNext)
      this.#scan.lastJobReads.push({ start, end: this.#at, isInBlock: this.#openBlocks > 0 });
    return isNext;
  }

  #word(command: SimpleCommand): string {
    const start = this.#at;
    while (this.#at < this.#end && !WORD_END.test(this.#peek())) {
      if (this.#at === start && this.#peek() === "'" && command.runsNextWord) this.#quotedCode();
      else this.#unquoted();
    }
    return this.#scan.text.slice(start, this.#at);
  }

  /** Reads one character or quoted string outside double quotes. */
  #unquoted(): void {
    if (this.#takeLastJob()) return;
    if (this.#take("'")) this.#literal(this.#find("'"), 'single-quotes');
    else if (this.#take("$'")) this.#literal(this.#findUnescaped("'"), 'dollar-quotes');
    else if (this.#take('"')) this.#nested(() => this.#expanded('"'));
    else if (this.#take('${')) this.#nested(() => this.#parameter());
    else this.#expansion('none');
  }

  #parameter(): void {
    while (this.#at < this.#end && this.#peek() !== '}') this.#unquoted();
    if (!this.#take('}')) this.#scan.isComplete = false;
  }

  /** Reads text in which variables are expanded and single quotes have no meaning. */
  #expanded(closer?: '"' | '}'): void {
    while (this.#at < this.#end) {
      if (closer !== undefined && this.#take(closer)) return;
      if (this.#takeLastJob()) continue;
      if (this.#take('${')) this.#nested(() => this.#expanded('}'));
      else if (closer === '}' && this.#take('"')) this.#nested(() => this.#expanded('"'));
      else this.#expansion('double');
    }
    if (closer !== undefined) this.#scan.isComplete = false;
  }

  /** Reads one character, escape or substitution. */
  #expansion(quoting: Place['quoting']): void {
    this.#place({ start: this.#at, end: this.#at + (this.#peek() === '\\' ? 2 : 1) }, quoting);
    if (this.#take('\\')) this.#literal(this.#at + 1, 'backslash', 0);
    else if (this.#take('$((')) this.#nested(() => this.#arithmetic());
    else if (this.#take('$(')) this.#nested(() => this.commands(true));
    else if (this.#take('`')) {
      const end = this.#findUnescaped('`');
      this.#inner({ start: this.#at, end }, 'commands');
      this.#at = end + 1;
    } else if (this.#take('$$')) return;
    else if (this.#take('$')) this.#report({ start: this.#at, end: this.#at + 1 }, 'dollar');
    else this.#at++;
  }

  /** Reads up to the matching parenthesis. In arithmetic, `<<` is a shift and `#` is a base. */
  #arithmetic(): void {
    this.#openWord = { command: new SimpleCommand(ARITHMETIC), start: this.#at };
    for (let open = 2; open > 0 && this.#at < this.#end;) {
      if (this.#take('(')) open++;
      else if (this.#take(')')) open--;
      else this.#unquoted();
    }
  }

  /** Reads single-quoted shell code. It can be followed only if it is a whole word. */
  #quotedCode(): void {
    this.#at++;
    const end = this.#find("'");
    if (end + 1 < this.#end && !WORD_END.test(this.#scan.text[end + 1]!))
      return this.#literal(end, 'single-quotes');
    this.#place({ start: this.#at, end }, 'single');
    this.#inner({ start: this.#at, end }, 'commands');
    this.#at = end + 1;
  }

  #openDocument(command: SimpleCommand): void {
    const stripsTabs = this.#take('-');
    while (this.#take(' ') || this.#take('\t'));
    const start = this.#at;
    let delimiter = '';
    while (this.#at < this.#end && !WORD_END.test(this.#peek())) {
      if (this.#peek(1) === "'" || this.#peek(1) === '"') this.#take('$');
      const quote = ["'", '"'].find((char) => this.#take(char));
      if (quote === undefined) this.#take('\\');
      const end = quote === undefined ? this.#at + 1 : this.#find(quote);
      delimiter += this.#scan.text.slice(this.#at, end);
      this.#at = quote === undefined ? end : end + 1;
    }
    const word = { start, end: this.#at };
    const isQuoted = delimiter.length !== word.end - start;
    const role = command.inputRole;
    this.#place(word, 'none', 'syntax');
    this.#documents.push({ word, delimiter, isQuoted, stripsTabs, command, role });
  }

  #readDocuments(): void {
    for (const open of this.#documents.splice(0)) {
      const { word, delimiter, isQuoted, command } = open;
      const body = this.#documentBody(open);
      this.#place(body, isQuoted ? 'quoted-document' : 'document', open.role);
      const reader = command.program === 'cat' ? (command.piped ?? command) : command;
      if (!isQuoted) this.#inner(body, 'text');
      else if (reader.runsInput) this.#inner(body, 'commands');
      // `envsubst` replaces the variables itself, unless it is given a list of them.
      else if (reader.program !== 'envsubst' || reader.hasOperand)
        this.#report(body, { word, delimiter, body });
    }
  }

  /** Skips a here-document and its last line, and returns its body. */
  #documentBody({ delimiter, stripsTabs }: OpenDocument): TextRange {
    const start = this.#at;
    while (this.#at < this.#end) {
      const [from, to] = [this.#at, this.#find('\n')];
      const line = this.#scan.text.slice(from, to);
      this.#at = to + 1;
      if ((stripsTabs ? line.replace(/^\t+/, '') : line) === delimiter) return { start, end: from };
    }
    return { start, end: this.#end };
  }

  #inner(range: TextRange, as: 'commands' | 'text'): void {
    const scanner = new Scanner(this.#scan, range, this.#depth);
    scanner.#openBlocks = this.#openBlocks + Number(as === 'commands');
    scanner.#nested(() => (as === 'text' ? scanner.#expanded() : scanner.commands()));
  }

  #nested(read: () => void): void {
    if (this.#depth >= DEPTH_MAX) return this.#literal(this.#end, 'nesting');
    const outer = this.#openWord;
    this.#depth++;
    read();
    this.#depth--;
    this.#openWord = outer;
  }

  /** Reports the expressions up to `end`, and continues after the closing quote there. */
  #literal(end: number, cause: Cause, quoteLength = 1): void {
    this.#report({ start: this.#at, end }, cause);
    this.#place({ start: this.#at, end }, 'single', cause === 'nesting' ? 'syntax' : undefined);
    this.#at = end + quoteLength;
    if (this.#at > this.#end) this.#scan.isComplete = false;
  }

  /** Records the places of the expressions in a range. An inner shell does not change them. */
  #place({ start, end }: TextRange, quoting: Place['quoting'], role?: Role): void {
    const { text, ends, places } = this.#scan;
    const isExpanded = quoting !== 'single' && quoting !== 'quoted-document';
    for (let at = start; at < end; at++) {
      if (!ends.has(at) || places.has(at)) continue;
      const before = text
        .slice(Math.max(0, at - CONTEXT_LENGTH), at)
        .replaceAll(/\\[^]/g, (pair) => (pair === '\\\n' ? '' : '.'));
      const isSyntax = isExpanded && /(?:\$\{?(?:[A-Za-z_]\w*)?|\\)$/.test(before);
      places.set(at, { quoting, role: isSyntax ? 'syntax' : (role ?? this.#roleAt(at)) });
    }
  }

  #roleAt(at: number): Role {
    const { text, ends } = this.#scan;
    const { command, start, isRedirecting } = this.#openWord;
    const before = text.slice(start, Math.min(at, start + CONTEXT_LENGTH));
    return isRedirecting ? 'word' : command.roleIn(before, text.charAt(ends.get(at)!));
  }

  #report(range: TextRange, cause: Cause | QuotedDocument): void {
    for (let start = range.start; start < Math.min(range.end, this.#end); start++) {
      const end = this.#scan.ends.get(start);
      if (end === undefined) continue;
      this.#scan.unexpanded.push(
        typeof cause === 'string'
          ? { start, end, cause }
          : { start, end, cause: 'document', document: cause },
      );
    }
  }

  #peek(ahead = 0): string {
    return this.#scan.text[this.#at + ahead] ?? '';
  }

  #take(token: string): boolean {
    const { length } = token;
    const isNext = this.#at + length <= this.#end && this.#scan.text.startsWith(token, this.#at);
    if (isNext) this.#at += length;
    return isNext;
  }

  /** Returns the offset of the next `char`, or the end of the text. */
  #find(char: string): number {
    let at = this.#at;
    while (at < this.#end && this.#scan.text[at] !== char) at++;
    return Math.min(at, this.#end);
  }

  #findUnescaped(char: string): number {
    const { text } = this.#scan;
    let at = this.#at;
    while (at < this.#end && text[at] !== char) at += text[at] === '\\' ? 2 : 1;
    return Math.min(at, this.#end);
  }
}

type Cause = Exclude<Unexpanded['cause'], 'document'>;

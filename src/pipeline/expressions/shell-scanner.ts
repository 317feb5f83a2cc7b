/** Follows the quoting and the commands of a shell script, without running it. */

/** The deepest nesting of quotes, substitutions and inner shells that is followed. */
const DEPTH_MAX = 64;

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

export interface ShellOutline {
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
  const outline: ShellOutline = {
    unexpanded: [],
    programs: new Set(),
    jobStarts: [],
    lastJobReads: [],
  };
  new Scanner({ text, ends, ...outline }, { start: 0, end: text.length }, 0).commands();
  return outline;
}

const SHELL = /^(?:a|ba|da|k|mk|z)?sh$/;
/** Programs and keywords that run the rest of their line with the same environment variables. */
const WRAPPER = /^(?:command|env|exec|find|flock|nice|nohup|setsid|stdbuf|time|timeout|xargs)$/;
const BEFORE_PROGRAM = /^(?:[!{]|do|elif|else|if|then|until|while|\w+=.*)$/s;
const WORD_END = /[\s;&|()<>]/;

/** One command of a pipeline or list, as far as it has been read. */
class SimpleCommand {
  program = '';
  /** Whether the program is a shell, or starts one that inherits the environment variables. */
  isShell = false;
  lastWord = '';
  /** Whether a shell or `envsubst` has an argument other than options, such as a script file. */
  hasOperand = false;
  /** Whether a shell's arguments tell it to run its standard input. */
  #namesInput = false;
  /** The command that receives this one's output through a pipe. */
  piped: SimpleCommand | undefined;

  add(word: string): void {
    const name = word.slice(word.lastIndexOf('/') + 1);
    const previous = this.lastWord;
    this.lastWord = word;
    if (this.isShell || this.program === 'envsubst') return this.#addArgument(word, previous);
    if (this.program === '' && BEFORE_PROGRAM.test(word)) return;
    if (this.program === '') this.program = name;
    else if (!WRAPPER.test(this.program)) return;
    else if (/(?:^|\/)env$/.test(previous) && /^-(?:i|-ignore-environment)?$/.test(word))
      this.program = 'env -i';
    // These start a shell with other environment variables, or on another machine.
    else if (/^(?:docker|kubectl|podman|ssh|su|sudo)$/.test(name)) this.program = name;
    this.isShell ||= SHELL.test(name);
  }

  #addArgument(word: string, previous: string): void {
    if (this.hasOperand || /^[-+][a-zA-Z]*[oO]$/.test(previous)) return;
    this.#namesInput ||= word === '/dev/stdin' || (/^-[a-zA-Z]+$/.test(word) && word.includes('s'));
    this.hasOperand = !/^[-+]/.test(word);
  }

  /** Whether standard input is shell code. It is data for a shell that has a script or `-c`. */
  get runsInput(): boolean {
    return this.isShell && (this.#namesInput || !this.hasOperand);
  }

  /** Whether the next word is shell code. */
  get runsNextWord(): boolean {
    return (
      this.program === 'eval' ||
      (this.program === 'trap' && /^(?:trap|--)$/.test(this.lastWord)) ||
      (this.isShell && /^-[a-z]*c[a-z]*$/.test(this.lastWord))
    );
  }
}

interface OpenDocument {
  readonly word: TextRange;
  readonly delimiter: string;
  readonly isQuoted: boolean;
  readonly stripsTabs: boolean;
  readonly command: SimpleCommand;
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
  /** The here-documents whose bodies start on the next line. */
  #documents: OpenDocument[] = [];

  constructor(scan: Scan, { start, end }: TextRange, depth: number) {
    this.#scan = scan;
    this.#at = start;
    this.#end = end;
    this.#depth = depth;
  }

  /** Reads commands up to the end of the text, or up to the `)` that closes them. */
  commands(isInParentheses = false): void {
    let command = new SimpleCommand();
    let openCases = 0;
    let isRedirecting = false;
    while (this.#at < this.#end) {
      const char = this.#peek();
      if (char === '#') this.#at = this.#find('\n');
      else if (this.#take('\\\n')) continue;
      else if (['<<<', '>&', '<&', '&>'].some((token) => this.#take(token))) isRedirecting = true;
      else if (this.#take('<<')) this.#openDocument(command);
      else if (this.#take('<') || this.#take('>')) isRedirecting = this.#peek() !== '(';
      else if (this.#take('((')) this.#nested(() => this.#arithmetic(2));
      else if (this.#take('(')) {
        this.#nested(() => this.commands(true));
        command = new SimpleCommand();
      } else if (!WORD_END.test(char)) {
        const word = this.#word(command);
        if (command.program === '' && word === 'case') openCases++;
        if (command.program === '' && word === 'esac') openCases--;
        // The descriptor and the target of a redirection are not arguments.
        const isDescriptor = /^\d+$/.test(word) && /[<>]/.test(this.#peek());
        if (!isRedirecting && !isDescriptor) this.#addWord(command, word);
        isRedirecting = false;
      } else {
        this.#at++;
        // Inside `case`, a `)` ends a pattern.
        if (char === ')' && isInParentheses && openCases <= 0) return;
        if (char === '\n') this.#readDocuments();
        if (char === '&' && !this.#take('&')) this.#scan.jobStarts.push(this.#at - 1);
        if (char === '|' && !this.#take('|')) {
          this.#take('&');
          command = command.piped = new SimpleCommand();
        } else if ('\n;&|)'.includes(char)) command = new SimpleCommand();
      }
    }
  }

  #addWord(command: SimpleCommand, word: string): void {
    if (command.program === '' || command.program === 'function') {
      if (/^(?:\{|for|select|until|while)$/.test(word)) this.#openBlocks++;
      if (word === '}' || word === 'done') this.#openBlocks--;
    }
    if (command.program === '' && !BEFORE_PROGRAM.test(word)) this.#scan.programs.add(word);
    command.add(word);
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
    else this.#expansion();
  }

  #parameter(): void {
    while (this.#at < this.#end && !this.#take('}')) this.#unquoted();
  }

  /** Reads text in which variables are expanded and single quotes have no meaning. */
  #expanded(closer?: '"' | '}'): void {
    while (this.#at < this.#end) {
      if (closer !== undefined && this.#take(closer)) return;
      if (this.#takeLastJob()) continue;
      if (this.#take('${')) this.#nested(() => this.#expanded('}'));
      else if (closer === '}' && this.#take('"')) this.#nested(() => this.#expanded('"'));
      else this.#expansion();
    }
  }

  /** Reads one character, escape or substitution. */
  #expansion(): void {
    if (this.#take('\\')) this.#literal(this.#at + 1, 'backslash', 0);
    else if (this.#take('$((')) this.#nested(() => this.#arithmetic(2));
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
  #arithmetic(parentheses: number): void {
    for (let open = parentheses; open > 0 && this.#at < this.#end;) {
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
    this.#documents.push({ word, delimiter, isQuoted, stripsTabs, command });
  }

  #readDocuments(): void {
    for (const open of this.#documents.splice(0)) {
      const { word, delimiter, isQuoted, command } = open;
      const body = this.#documentBody(open);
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
    this.#depth++;
    read();
    this.#depth--;
  }

  /** Reports the expressions up to `end`, and continues after the closing quote there. */
  #literal(end: number, cause: Cause, quoteLength = 1): void {
    this.#report({ start: this.#at, end }, cause);
    this.#at = end + quoteLength;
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

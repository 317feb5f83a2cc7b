/** Finds out what the shell would make of text that is inserted at given offsets of a script. */

export interface Place {
  readonly quoting: 'none' | 'double' | 'single' | 'document' | 'quoted-document';
  /**
   * - `argument`: any number of arguments of a command.
   * - `word`: one word, as in an assignment or a redirection.
   * - `program`: the name of a command.
   * - `code`: the program that `eval` or an interpreter runs.
   * - `syntax`: the rest of a variable's name or of an escape sequence.
   */
  readonly role: 'argument' | 'word' | 'program' | 'code' | 'syntax';
}

/** Stands for an expression in the script that `placesIn` reads. */
export const HOLE = '\0';

const BEFORE_PROGRAM =
  /^(?:[!{]|command|do|elif|else|env|exec|if|nohup|sudo|then|time|until|while|xargs|-.*|\w+\+?=.*)$/s;
const INTERPRETER = /^(?:(?:ba|da|k|z)?sh|node|perl|php|pwsh|python[\d.]*|ruby|Rscript)$/;
/** Commands whose arguments are not split into words. `((` stands for arithmetic. */
const UNSPLIT = /^(?:\[\[|\(\(|case|declare|export|local|readonly)$/;
const DOCUMENT = /<<(-?)[ \t]*((?:'[^'\n]*'|"[^"\n]*"|[^\s;&|()<>'"])+)/y;
/** Only the end of a word decides a role, so the rest is not kept. */
const WORD_LENGTH_MAX = 256;

/** The state of the script, or of a substitution or subshell in it. */
class Frame {
  readonly closer: string;
  quote = '';
  word = '';
  program: string;
  previous = '';
  /** Whether an interpreter was given a script, so that its standard input is data. */
  hasOperand = false;
  isRedirecting = false;

  constructor(closer: string, program = '') {
    this.closer = closer;
    this.program = program;
  }

  add(text: string): void {
    const word = this.word + text;
    this.word = word.length > WORD_LENGTH_MAX ? word.slice(0, 128) + word.slice(-64) : word;
  }

  endWord(): void {
    const { word } = this;
    if (word === '') return;
    this.word = '';
    if (this.isRedirecting) this.isRedirecting = false;
    else if (this.program === '' && !BEFORE_PROGRAM.test(word))
      this.program = word.slice(word.lastIndexOf('/') + 1);
    else if (word === ']]') this.program = 'test';
    else if (this.program !== '' && !word.startsWith('-')) this.hasOperand = true;
    this.previous = word;
  }

  endCommand(): void {
    this.endWord();
    // Operators and line breaks do not end a test, an arithmetic expression or an array.
    if (/^(?:\[\[|\(\(|=\()$/.test(this.program)) return;
    this.program = this.previous = '';
    this.hasOperand = this.isRedirecting = false;
  }

  /** @param next The character after the expression. */
  place(next: string): Place {
    const quoting = this.quote === '' ? 'none' : this.quote === '"' ? 'double' : 'single';
    return { quoting, role: this.#role(next) };
  }

  #role(next: string): Place['role'] {
    const { word, program } = this;
    if (this.quote !== "'" && continuesSyntax(word)) return 'syntax';
    if (this.isRedirecting) return 'word';
    if (
      program === 'eval' ||
      (INTERPRETER.test(program) && /^-(?:[a-z]*[ce]|Command|-eval)$/.test(this.previous))
    )
      return 'code';
    if (program !== '') return UNSPLIT.test(program) ? 'word' : 'argument';
    // A part of a path selects a file, like any argument.
    return /^\w+\+?=|\/|^-/.test(word) || next === '/' ? 'word' : 'program';
  }
}

function continuesSyntax(before: string): boolean {
  return /(?:\$\{?(?:[A-Za-z_]\w*)?|\\)$/.test(before.replaceAll(/\\[^]/g, '.'));
}

interface OpenDocument {
  readonly delimiter: string;
  readonly stripsTabs: boolean;
  readonly place: Place;
}

/** Returns the place of each `HOLE` in a script, in order. */
export function placesIn(script: string): Place[] {
  const places: Place[] = [];
  const frames = [new Frame('')];
  const documents: OpenDocument[] = [];
  let at = 0;
  const take = (token: string): boolean => script.startsWith(token, at) && (at += token.length) > 0;
  /** Reads up to the end of the line, where nothing but expressions has a meaning. */
  const line = (place: Place): string => {
    const end = script.indexOf('\n', at);
    const text = script.slice(at, end === -1 ? undefined : end);
    at += text.length;
    for (const before of text.split(HOLE).slice(0, -1)) {
      const isSyntax =
        place.quoting === 'document' && continuesSyntax(before.slice(-WORD_LENGTH_MAX));
      places.push(isSyntax ? { ...place, role: 'syntax' } : place);
    }
    return text;
  };
  while (at < script.length) {
    const frame = frames.at(-1)!;
    const char = script[at]!;
    const open = (closer: string, program?: string): void => {
      frame.add('()');
      frames.push(new Frame(closer, program));
    };
    DOCUMENT.lastIndex = at;
    if (take(HOLE)) {
      places.push(frame.place(script[at] ?? ''));
      frame.add('.');
    } else if (char === frame.quote) {
      frame.quote = '';
      frame.add(script[at++]!);
    } else if (frame.quote === "'") frame.add(script[at++]!);
    else if (take('\\\n')) continue;
    else if (take('\\')) frame.add(script[at] === HOLE ? '\\' : `\\${script[at++] ?? ''}`);
    else if (frame.quote === '' && frame.closer !== '' && take(frame.closer)) frames.pop();
    else if (take('$((')) open('))', '((');
    else if (take('$(')) open(')');
    else if (take('`')) open('`');
    else if (frame.quote === '"') frame.add(script[at++]!);
    else if (char === '"' || char === "'") frame.add((frame.quote = script[at++]!));
    else if (char === '#' && frame.word === '')
      line({ quoting: 'quoted-document', role: 'argument' });
    else if (take('((')) open('))', '((');
    else if (take('('))
      frames.push(
        new Frame(')', frame.program === '((' ? '((' : frame.word.endsWith('=') ? '=(' : ''),
      );
    else if (frame.program !== '((' && DOCUMENT.test(script)) {
      frame.endWord();
      DOCUMENT.lastIndex = at;
      const [whole, dash, word] = DOCUMENT.exec(script)!;
      const role = INTERPRETER.test(frame.program) && !frame.hasOperand ? 'code' : 'argument';
      const delimiter = word!.replaceAll(/['"\\]/g, '');
      const quoting = delimiter === word ? 'document' : 'quoted-document';
      for (const _ of word!.split(HOLE).slice(1)) places.push({ quoting: 'none', role: 'syntax' });
      documents.push({ delimiter, stripsTabs: dash === '-', place: { quoting, role } });
      at += whole.length;
    } else if (['<<<', '>&', '&>', '<', '>'].some(take)) {
      if (/^\d$/.test(frame.word)) frame.word = '';
      frame.endWord();
      frame.isRedirecting = true;
    } else if (/[\n;&|)]/.test(char)) {
      at++;
      frame.endCommand();
      for (const { delimiter, stripsTabs, place } of char === '\n' ? documents.splice(0) : [])
        while (at < script.length) {
          const text = line(place);
          at++;
          if ((stripsTabs ? text.replace(/^\t+/, '') : text) === delimiter) break;
        }
    } else if (/\s/.test(script[at++]!)) frame.endWord();
    else frame.add(char);
  }
  return places;
}

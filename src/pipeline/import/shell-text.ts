/** Helpers for building shell commands: quoting, and isolating steps from each other. */
import { hasExpression, parseTemplate } from '../expressions/syntax.ts';

/** Quotes arbitrary text as a single shell word. */
export function word(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** Escapes text for use inside shell double quotes. */
export function escapeInDoubleQuotes(text: string): string {
  return text.replaceAll(/[\\"$`]/g, String.raw`\$&`);
}

/**
 * Returns shell text that writes a script to a file with a here-document, runs it and removes the
 * file. The shell substitutes the values of expressions.
 * @param form The interpreter command, with `{0}` in place of the file.
 * @param quoted Escapes text with expressions for use inside double quotes.
 */
export function hereScript(
  form: string,
  text: string,
  quoted: (text: string) => string,
  file = '.step',
): string {
  const isTemplate = hasExpression(text);
  const body = isTemplate ? quoted(text).replaceAll(String.raw`\"`, '"') : text;
  const end = isTemplate ? 'END_OF_STEP' : "'END_OF_STEP'";
  return `cat > ${file} <<${end}\n${body}\nEND_OF_STEP\n${form.replaceAll('{0}', file)}\nrm ${file}`;
}

/** Indents shell text, unless that could change a here-document or a multi-line string. */
export function indented(text: string): string {
  const isPlain = !text.includes('<<') && text.split('\n').every(hasWholeQuotes);
  return isPlain ? text.replaceAll(/^(?=.)/gm, '  ') : text;
}

function hasWholeQuotes(line: string): boolean {
  return line.split("'").length % 2 === 1 && line.split('"').length % 2 === 1;
}

/**
 * Whether a command might exit the shell or change its directory, variables or options. Such a step
 * must run in a subshell.
 */
export function needsSubshell(command: string): boolean {
  return /(?:^|[\s;&|({])(?:cd|pushd|popd|exit|exec|set|shopt|export|unset|source|trap|alias|umask|eval|return|\.)(?=[\s;]|$)|^\s*\w+\+?=|\(\)\s*\{/m.test(
    command,
  );
}

export function group(command: string): string {
  return `(\n${indented(command)}\n)`;
}

/**
 * Closes and reopens single quotes around each expression. Expressions become shell variables,
 * which are not expanded inside single quotes.
 */
export function outOfSingleQuotes(command: string): string {
  if (!hasExpression(command)) return command;
  const scan = new QuoteScan();
  return parseTemplate(command)
    .map((part) => {
      if (part.kind === 'literal') {
        scan.read(part.text);
        return part.text;
      }
      const written = `\${{${part.text}}}`;
      return scan.isSingle ? `'"${written}"'` : written;
    })
    .join('');
}

/** Tracks quotes, comments and `$( )` while scanning a shell command. */
export class QuoteScan {
  /** The stack of open quotes and `(` of command substitutions, innermost last. */
  readonly #open: string[] = [];
  #isComment = false;

  get isSingle(): boolean {
    return !this.#isComment && this.#open.at(-1) === "'";
  }

  read(text: string): void {
    for (let at = 0; at < text.length; at++) {
      const char = text[at]!;
      const inner = this.#open.at(-1);
      if (this.#isComment) this.#isComment = char !== '\n';
      else if (inner === "'") {
        if (char === "'") this.#open.pop();
      } else if (char === '\\') at++;
      else if (char === '"') {
        if (inner === '"') this.#open.pop();
        else this.#open.push(char);
      } else if (char === '(' && (inner === '(' || text[at - 1] === '$')) this.#open.push(char);
      else if (inner === '"') continue;
      else if (char === "'") this.#open.push(char);
      else if (char === ')' && inner === '(') this.#open.pop();
      else if (char === '#' && (at === 0 || /\s/.test(text[at - 1]!))) this.#isComment = true;
    }
  }
}

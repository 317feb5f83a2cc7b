/** Commands put together from parts: quotes, and steps that leave nothing behind for the next. */
import { hasExpression, parseTemplate } from '../expressions/syntax.ts';

/** One word of a shell, whatever the text holds. */
export function word(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** Text within double quotes. */
export function withinDouble(text: string): string {
  return text.replaceAll(/[\\"$`]/g, String.raw`\$&`);
}

/**
 * A script of another language as a part of a command: in a file, where the shell puts the values of expressions.
 * @param form the command, with `{0}` for the file. @param quoted gives text with expressions as between double quotes.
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

/** Indents lines where no text of several lines would change by it. */
export function indented(text: string): string {
  const isPlain = !text.includes('<<') && text.split('\n').every(hasWholeQuotes);
  return isPlain ? text.replaceAll(/^(?=.)/gm, '  ') : text;
}

function hasWholeQuotes(line: string): boolean {
  return line.split("'").length % 2 === 1 && line.split('"').length % 2 === 1;
}

/** Whether a command could change folder, variables or options for what follows, or end it. */
export function leavesTraces(command: string): boolean {
  return /(?:^|[\s;&|({])(?:cd|pushd|popd|exit|exec|set|shopt|export|unset|source|trap|alias|umask|eval|return|\.)(?=[\s;]|$)|^\s*\w+\+?=|\(\)\s*\{/m.test(
    command,
  );
}

export function group(command: string): string {
  return `(\n${indented(command)}\n)`;
}

/** Expressions become variables, which nobody reads in single quotes: those are closed around them. */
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

/** Follows quotes, comments and `$( )` through a command. */
export class QuoteScan {
  /** Innermost last: a quote, or `(` of a substitution. */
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

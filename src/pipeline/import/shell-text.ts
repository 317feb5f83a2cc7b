/** Helpers for building shell commands: quoting, and isolating steps from each other. */
import {
  unexpandedExpressions,
  type QuotedDocument,
  type TextRange,
} from '../expressions/shell-scan.ts';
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
 * Rewrites the quoting around expressions so that the shell expands them. Other tools insert values
 * into the text of a command, whereas Skein passes them as variables.
 * @throws ExpressionProblem
 */
export function withExpandableExpressions(command: string): string {
  const all = unexpandedExpressions(command);
  const edits: (TextRange & { readonly text: string })[] = [];
  const documents = new Set<QuotedDocument>();
  for (const found of all) {
    const { start, end, cause } = found;
    const written = command.slice(start, end);
    if (found.cause === 'document') documents.add(found.document);
    else if (cause === 'single-quotes') edits.push({ start, end, text: `'"${written}"'` });
    else if (cause === 'dollar-quotes') edits.push({ start, end, text: `'"${written}"$'` });
  }
  for (const { word: opening, delimiter, body } of documents) {
    // Such a delimiter cannot be written without quotes, so validation reports the expression.
    if (!/^\w[\w.-]*$/.test(delimiter)) continue;
    const text = parseTemplate(command.slice(body.start, body.end))
      .map((part) =>
        part.kind === 'literal'
          ? part.text.replaceAll(/[\\$`]/g, String.raw`\$&`)
          : `\${{${part.text}}}`,
      )
      .join('');
    edits.push({ ...opening, text: delimiter }, { ...body, text });
  }
  edits.sort((a, b) => a.start - b.start);
  const edited = edits.map(
    ({ start, text }, at) => command.slice(edits[at - 1]?.end, start) + text,
  );
  return edited.join('') + command.slice(edits.at(-1)?.end);
}

/** Quotes text and expressions for the shell. */
import { singleQuote } from '../core/text/shell-quote.ts';
import { unexpandedExpressions } from '../pipeline/expressions/shell-scan.ts';
import type { QuotedDocument, TextRange } from '../pipeline/shell/scanner.ts';
import { parseTemplate } from '../pipeline/expressions/syntax.ts';
import { interpreterOf } from '../pipeline/fields/module/action/shebang.ts';
import { shellLineOf } from '../pipeline/fields/module/action/shell-line.ts';

/** Quotes arbitrary text as a single shell word. */
export function word(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : singleQuote(text);
}

/** Escapes text for use inside shell double quotes. */
export function escapeInDoubleQuotes(text: string): string {
  return text.replaceAll(/[\\"$`]/g, String.raw`\$&`);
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

/** Keeps a script's `#!` line a comment, as it is in GitHub Actions and GitLab CI. */
export function withInertShebang(script: string): string {
  return (interpreterOf(script) ?? shellLineOf(script)) === undefined ? script : `#\n${script}`;
}

/** Whether a pipeline may set an environment variable with this name. */
export function isSettableName(name: string): boolean {
  return /^(?!SKEIN_)[A-Za-z_]\w*$/.test(name);
}

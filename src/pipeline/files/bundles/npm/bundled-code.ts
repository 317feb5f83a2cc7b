/** Reads the bundler's output, which has a regular layout and hardly any comments. */
import type { Built } from '../build.ts';

/** Matches code that looks for files beside itself, or loads what the bundler could not follow. */
export const USES_OWN_FILES =
  /\b__(?:dirname|filename)\b|\bimport\.meta\.(?:url|dirname|filename|resolve)\b|\b__require\.resolve\b|\b(?:__require|import)\((?!"[^."][^"]*"[,)]|\))|\.node["'`]/;

/** Returns the code that each input has contributed. The bundler names it in a comment. */
export function codeByInput({ code, inputs }: Built): Map<string, string> {
  const sections = new Map<string, string>();
  let input = '';
  for (const section of code.split(/^\/\/ /m)) {
    const title = section.slice(0, section.indexOf('\n'));
    if (Object.hasOwn(inputs, title)) input = title;
    sections.set(input, (sections.get(input) ?? '') + section);
  }
  return sections;
}

/** Removes the `try` blocks that have a `catch`, because the code may work although they fail. */
export function withoutGuarded(code: string): string {
  const kept: string[] = [];
  const open: { readonly indent: string; readonly from: number }[] = [];
  for (const line of code.split('\n')) {
    const block = open.at(-1);
    if (block !== undefined && line.startsWith(`${block.indent}}`)) {
      open.pop();
      if (line.startsWith(`${block.indent}} catch`)) kept.length = block.from;
    }
    const indent = /^( *)(?:\S.* )?try \{$/.exec(line)?.[1];
    if (indent !== undefined) open.push({ indent, from: kept.length });
    kept.push(line);
  }
  return kept.join('\n');
}

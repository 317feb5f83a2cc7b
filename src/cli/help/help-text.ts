/** Lays out a help page for a terminal of a given width. */
import { wrap } from '../output/wrap.ts';
import type { HelpSection } from './documented-command.ts';
import type { HelpPage } from './help-page.ts';

/**
 * The maximum width of help text, in columns. Longer lines are hard to read, even on a wide
 * terminal.
 */
const WIDTH_MAX = 120;
/**
 * The minimum width of the description column. If the terminal is too narrow for it, each
 * description is printed below its option or command.
 */
const DESCRIPTION_WIDTH_MIN = 36;
const INDENT = '  ';

export function helpText(page: HelpPage, columns: number): string {
  const width = Math.min(columns, WIDTH_MAX);
  // Command lines are never wrapped, so that they can be copied.
  const examples = page.examples.map(([purpose, commandLine]) =>
    [...wrap(purpose, width, `${INDENT}# `), `${INDENT}$ ${commandLine}`].join('\n'),
  );
  const blocks = [
    `Usage: ${page.usage}`,
    ...page.paragraphs.map((paragraph) => wrap(paragraph, width).join('\n')),
    ...page.sections.map((section) => sectionText(section, width)),
    `Examples:\n${examples.join('\n\n')}`,
  ];
  return `${blocks.join('\n\n')}\n`;
}

function sectionText({ heading, rows }: HelpSection, width: number): string {
  const column = Math.max(...rows.map(([term]) => term.length)) + 2 * INDENT.length;
  const lines = rows.flatMap(([term, description]) => {
    if (width - column < DESCRIPTION_WIDTH_MIN)
      return [INDENT + term, ...wrap(description, width, INDENT.repeat(3))];
    const [first = '', ...rest] = wrap(description, width, ' '.repeat(column));
    return [(INDENT + term).padEnd(column) + first.slice(column), ...rest];
  });
  return [`${heading}:`, ...lines].join('\n');
}

/**
 * Generates the mutant table in docs/internals/scenarios.md from `hunts`, so that it cannot go
 * stale.
 */
import { hunts, redundantSafeguards } from './hunts.ts';
import { mutants } from './list.ts';

const BEGIN = '<!-- mutants: made by `npm run sim:mutants -- --table` -->';
const END = '<!-- end of mutants -->';

function row(cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`;
}

export function mutantTable(): string {
  const lines = [
    BEGIN,
    '',
    row(['rule', 'mutant', 'caught by', 'drill']),
    row(['---', '---', '---', '---']),
  ];
  for (const { name, rule } of mutants) {
    const found = hunts.find(({ mutant }) => mutant === name);
    if (found === undefined) continue;
    const partner = found.partner === undefined ? '' : `, with \`${found.partner}\``;
    lines.push(row([rule, `\`${name}\`${partner}`, found.invariants.join(', '), found.drill]));
  }
  lines.push(
    '',
    'Redundant safeguards: disabling one of these rules alone has no visible effect, because another rule masks it.',
    '',
  );
  for (const { mutant, why } of redundantSafeguards) lines.push(`- \`${mutant}\`: ${why}`);
  lines.push('', END);
  return lines.join('\n');
}

/** Returns the page with its table regenerated, or undefined if it has no table. */
export function withTable(page: string): string | undefined {
  const [from, to] = [page.indexOf(BEGIN), page.indexOf(END)];
  return from < 0 || to < from
    ? undefined
    : page.slice(0, from) + mutantTable() + page.slice(to + END.length);
}

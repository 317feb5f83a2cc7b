/** Shows which drill and which invariants catch each mutant. */
import { hunts, redundantSafeguards } from './hunts.ts';
import { mutants } from './list.ts';

function row(cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`;
}

export function mutantTable(): string {
  const lines = [row(['rule', 'mutant', 'caught by', 'drill']), row(['---', '---', '---', '---'])];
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
  return lines.join('\n');
}

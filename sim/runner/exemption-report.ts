/** Adds up and formats the uses of exemptions. */
import { exemptionId, exemptions, type ExemptionCounts } from '../checkers/exemptions.ts';

export function addCounts(total: ExemptionCounts, more: ExemptionCounts): ExemptionCounts {
  const sum = { ...total };
  for (const [id, count] of Object.entries(more)) sum[id] = (sum[id] ?? 0) + count;
  return sum;
}

/** Formats the exemptions that one seed has used, on one line. */
export function formatUsedExemptions(counts: ExemptionCounts): string {
  const used = Object.entries(counts).map(([id, count]) => `${id} ${count}`);
  return `exemptions ${used.join(', ') || 'none'}`;
}

/**
 * Formats the totals of several seeds. An invariant that has used an exemption gets a line with all
 * its counts, including zeros. The other invariants share the last line.
 */
export function formatExemptionTotals(counts: ExemptionCounts): string {
  const lines = ['exemptions'];
  const unused: string[] = [];
  for (const [invariant, reasons] of Object.entries(exemptions)) {
    const names = Object.keys(reasons);
    const countOf = (name: string): number => counts[exemptionId(invariant, name)] ?? 0;
    const uses = names.map((name) => `${name} ${countOf(name)}`);
    if (names.every((name) => countOf(name) === 0)) unused.push(invariant);
    else lines.push(`  ${invariant.padEnd(4)}  ${uses.join(', ')}`);
  }
  if (unused.length > 0) lines.push(`  all 0: ${unused.join(', ')}`);
  return lines.join('\n');
}

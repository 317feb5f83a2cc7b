import { addTax, formatCents } from '@shop/money';

export interface Line {
  readonly cents: number;
  readonly count: number;
}

export function countItems(lines: readonly Line[]): number {
  return lines.reduce((sum, { count }) => sum + count, 0);
}

export function formatTotal(lines: readonly Line[]): string {
  const net = lines.reduce((sum, { cents, count }) => sum + cents * count, 0);
  return formatCents(addTax(net, 20));
}

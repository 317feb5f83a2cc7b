export function addTax(cents: number, percent: number): number {
  return Math.round((cents * (100 + percent)) / 100);
}

export function formatCents(cents: number): string {
  return `€${(cents / 100).toFixed(2)}`;
}

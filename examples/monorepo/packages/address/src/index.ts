export function isPostcode(text: string): boolean {
  return /^\d{5}$/.test(text);
}

export function formatLabel(name: string, town: string): string {
  return `${name}\n${town.toUpperCase()}`;
}

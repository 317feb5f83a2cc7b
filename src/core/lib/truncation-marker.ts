/**
 * Returns the line that replaces the truncated middle of a log. Offsets into stored logs depend on
 * its length, so it must not be reworded.
 */
export function truncationMarker(cut: number): string {
  return `\n[${cut} bytes of this log were cut here]\n`;
}

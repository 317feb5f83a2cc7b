/** Draws terminal output as a looping SVG. It uses only CSS, because an image cannot run scripts. */
import { stripVTControlCharacters } from 'node:util';

export interface TimedLine {
  readonly atMs: number;
  /** The text, which may have ANSI styles that are not nested. */
  readonly text: string;
}

const COLUMN_PX = 8;
const ROW_PX = 17;
const MARGIN_PX = 16;
/** How long the complete output stays before the animation repeats. */
const HOLD_MS = 10_000;

/** The SVG attribute for each ANSI style code. */
const STYLES: Readonly<Record<string, string>> = {
  1: 'font-weight="bold"',
  31: 'fill="#ff7b72"',
  32: 'fill="#56d364"',
  36: 'fill="#56d4dd"',
  90: 'fill="#8b949e"',
};

function markup(text: string): string {
  const [plain = '', ...styled] = text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .split('\u001B[');
  const spans = styled.map((part) => {
    const end = part.indexOf('m');
    const style = STYLES[part.slice(0, end)];
    const content = part.slice(end + 1);
    return style === undefined ? content : `<tspan ${style}>${content}</tspan>`;
  });
  return plain + spans.join('');
}

/** Returns the SVG. A viewer that does not animate it shows the complete output. */
export function terminalSvg(lines: readonly TimedLine[]): string {
  const columns = Math.max(...lines.map(({ text }) => stripVTControlCharacters(text).length));
  const width = columns * COLUMN_PX + 2 * MARGIN_PX;
  const height = lines.length * ROW_PX + 2 * MARGIN_PX;
  const loopMs = Math.round(lines.at(-1)!.atMs) + HOLD_MS;
  const keyframes = lines.map(({ atMs }, row) => {
    const percent = ((100 * atMs) / loopMs).toFixed(2);
    return `@keyframes row${row} { 0% { opacity: 0 } ${percent}% { opacity: 1 } }`;
  });
  const rows = lines.map(({ text }, row) => {
    const y = MARGIN_PX + (row + 0.75) * ROW_PX;
    return `<text x="${MARGIN_PX}" y="${y}" style="animation-name: row${row}">${markup(text)}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" xml:space="preserve">
<style>
text { font: 13px Menlo, Consolas, 'DejaVu Sans Mono', monospace; fill: #e6edf3; white-space: pre }
@media (prefers-reduced-motion: no-preference) { text { animation: ${loopMs}ms step-end infinite } }
${keyframes.join('\n')}
</style>
<rect width="100%" height="100%" rx="8" fill="#0d1117"/>
${rows.join('\n')}
</svg>
`;
}

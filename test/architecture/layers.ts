/** Says which layer a source file belongs to. A part of a feature belongs to the layer that it is named after. */

const FEATURE_FILE = /^src\/features\/([^/]+)\/([^/]+)/;

/** Returns the name of the feature that a file belongs to, if any. */
export function featureOf(file: string): string | undefined {
  return FEATURE_FILE.exec(file)?.[1];
}

/** Returns `sim`, or the directory or file directly below `src` whose rules apply to a file. */
export function layerOf(file: string): string {
  const part = FEATURE_FILE.exec(file)?.[2];
  if (part !== undefined) return part === 'start.ts' ? 'src/start' : `src/${part}`;
  // The code for old data inside a cell's state belongs to the layer that reads that data.
  if (file.startsWith('src/upgrade/state/')) return 'src/core';
  if (file.startsWith('src/upgrade/exec/')) return 'src/core';
  if (file.startsWith('src/upgrade/services/')) return 'src/records';
  if (file.startsWith('src/upgrade/requests/')) return 'src/runtime';
  if (file.startsWith('src/upgrade/replay/')) return 'src/runtime';
  if (file.startsWith('src/upgrade/frozen/')) return 'src/upgrade/frozen';
  const [top = '', next] = file.split('/');
  return top === 'src' ? `src/${next}` : top;
}

export function isInLayer(file: string, ...layers: readonly string[]): boolean {
  return layers.includes(layerOf(file));
}

/** Returns a line without its comments and strings, which may speak of clocks. */
export function code(line: string): string {
  return line
    .replace(/^\s*(?:\/?\*|\/\/).*$/, '')
    .replace(/\s\/\/ .*$/, '')
    .replace(/'(?:[^'\\]|\\.)*'|`[^`]*`/g, "''");
}

/** Names of shells, which may be variables that always hold the same. */
import type { InputNode } from '../../text/input.ts';
import { textAt } from '../node.ts';

/** What a variable of job or workflow holds, inner first, where the whole text is one. */
export function literalOf(written: string, within: readonly (InputNode | undefined)[]): string {
  const name = /^\$\{\{\s*env\.([\w-]+)\s*\}\}$/.exec(written)?.[1];
  if (name === undefined) return written;
  return (
    within.map((node) => textAt(node, 'env', name)).find((text) => text !== undefined) ?? written
  );
}

export function shellOf(
  written: string | undefined,
  within: readonly (InputNode | undefined)[],
): string | undefined {
  const shell = written === undefined ? undefined : literalOf(written, within);
  return shell === 'powershell' ? 'pwsh' : shell;
}

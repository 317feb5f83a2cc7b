/** Resolves the `shell` of a step, which may be given through a constant environment variable. */
import type { InputNode } from '../../text/input.ts';
import { textAt } from '../yaml-access.ts';

/**
 * If the text is exactly `${{ env.NAME }}`, returns that variable's value from the first scope in
 * `within` that defines it. Otherwise returns the text unchanged.
 */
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

/** Applies the user's umask to the rewritten files of a run that had the node's. */
import type { RunSpec } from '../../../../core/cell/spec/types.ts';
import { readCommand } from '../command/read-command.ts';

/** Returns undefined on Windows, which has none. The owner's bits are left out. */
export function userUmask(): number | undefined {
  // The other form sets the mask, which would affect the files that are being created meanwhile.
  // oxlint-disable-next-line typescript/no-deprecated
  return process.platform === 'win32' ? undefined : process.umask() & 0o077;
}

/**
 * Returns the permission bits that a rewritten file must not gain, because the run had the node's
 * umask. There are none if the command calls `chmod`, whose effect cannot be told from that umask's.
 */
export function withheldBits({ modules }: RunSpec): number {
  const invocation = modules[0]?.invocation;
  if (invocation === undefined || invocation.umask !== undefined) return 0;
  const words = invocation.words.map(({ pieces }) => pieces.join(''));
  const { calls } = readCommand({ words, isShell: invocation.isShell });
  return calls.some(({ program }) => program === 'chmod') ? 0 : (userUmask() ?? 0);
}

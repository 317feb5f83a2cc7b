/** Decides whether one file of a package leaves this machine. */

export interface FileFacts {
  /** What the package's `.skeinignore` says. `send-directory` is a `!` rule for a directory above. */
  readonly rule: 'send' | 'send-directory' | 'omit' | undefined;
  /** Whether git ignores the file, or it lies behind a symlink that leaves the checkout. */
  readonly isPrivate: boolean;
  readonly isCredential: boolean;
  /** Whether sent code imports the file, or has its name or its ignored directory's in a string. */
  readonly use: 'imported' | 'named' | undefined;
  readonly isBuildOutput: boolean;
}

/** `withhold` and `send-despite-rule` have a warning. The last two refuse the upload. */
export type FileOutcome =
  | 'send'
  | 'omit'
  | 'withhold'
  | 'send-despite-rule'
  | 'undecided'
  | 'contradicted';

export function sendOrWithhold(facts: FileFacts): FileOutcome {
  const { rule, isPrivate, isCredential, use, isBuildOutput } = facts;
  if (rule === 'send') return 'send';
  if (rule === 'omit') {
    if (use !== 'imported') return 'omit';
    // A bundle would contain an imported file too.
    return isPrivate && (isCredential || !isBuildOutput) ? 'contradicted' : 'send-despite-rule';
  }
  if (!isPrivate) return 'send';
  const isWanted = isBuildOutput || rule === 'send-directory';
  if (isWanted && !isCredential) return 'send';
  if (use !== undefined) return 'undecided';
  return isWanted ? 'withhold' : 'omit';
}

/** Decides whether one file of a package leaves this machine, and whether the user is warned. */

export interface FileFacts {
  /** What the package's `.skeinignore` says. `send-directory` is a `!` rule for a directory above. */
  readonly rule: 'send' | 'send-directory' | 'omit' | undefined;
  /** Whether git ignores the file, or it lies behind a symlink that leaves the checkout. */
  readonly isPrivate: boolean;
  readonly isCredential: boolean;
  /** Whether sent code imports the file, or has its name in a string. */
  readonly use: 'imported' | 'named' | undefined;
  /** Whether it is in a private directory from which code is loaded, such as `dist`. */
  readonly isBuildOutput: boolean;
}

/** Every outcome except `send` and `omit` has a warning. */
export type FileOutcome =
  | 'send'
  | 'send-private'
  | 'send-credential'
  | 'send-despite-rule'
  | 'withhold'
  | 'omit';

export function sendOrWithhold(facts: FileFacts): FileOutcome {
  const { rule, isPrivate, isCredential, use, isBuildOutput } = facts;
  if (rule === 'send') return 'send';
  // A bundle would contain an imported file too.
  if (rule === 'omit') return use === 'imported' ? 'send-despite-rule' : 'omit';
  if (!isPrivate) return 'send';
  if (isCredential) return use === undefined ? 'withhold' : 'send-credential';
  return isBuildOutput || rule === 'send-directory' ? 'send' : 'send-private';
}

/** Formats the version, commit and level of a build of Skein. */

export interface Build {
  readonly version: string;
  readonly commit?: string;
  readonly level?: number;
}

/** Abbreviates the hash, and keeps a `-dirty` after it. */
export function shortCommit(commit = ''): string {
  return commit.replace(/^([0-9a-f]{8})[0-9a-f]+/, '$1');
}

/** Returns text such as `0.8.0 (commit 1a2b3c4d, level 11)`, without the parts that are unknown. */
export function buildText({ version, commit = '', level }: Build): string {
  const known = [
    ...(commit === '' ? [] : [`commit ${shortCommit(commit)}`]),
    ...(level === undefined ? [] : [`level ${level}`]),
  ];
  return known.length === 0 ? version : `${version} (${known.join(', ')})`;
}

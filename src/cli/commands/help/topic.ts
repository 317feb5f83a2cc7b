/** The topics of `skein help`: pipeline keys, node options and error codes. */

export interface Topic {
  readonly kind: 'module key' | 'top-level key' | 'node option' | 'error code';
  /** The name as the reference writes it, such as `retry.backoff`, `--slots` or `NO_QUORUM`. */
  readonly name: string;
  /** The environment variable of a node option. */
  readonly variable?: string;
  /** The entry of the reference, which begins with a heading. Links start at the repository's root. */
  readonly markdown: string;
}

/** Returns a name that no command and no other topic has, such as `module.run`. */
export function qualifiedName({ kind, name }: Topic): string {
  if (kind === 'module key') return `module.${name}`;
  return kind === 'top-level key' ? `pipeline.${name}` : name;
}

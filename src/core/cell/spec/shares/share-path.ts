/** The names of shares, and paths on them, which users write as `share:NAME/PATH`. */

const PREFIX = 'share:';

export const SHARE_NAME = /^[A-Za-z0-9][\w-]{0,62}$/;

export interface SharePath {
  readonly name: string;
  /** The path below the share's root, with `/` as the separator. It is '' for the root. */
  readonly path: string;
}

/** Returns the tool that a node advertises while it can use the share. */
export function shareTool(name: string): string {
  return `${PREFIX}${name}`;
}

/** Returns the share that a tool stands for, if any. */
export function shareOfTool(tool: string): string | undefined {
  return isSharePath(tool) ? tool.slice(PREFIX.length) : undefined;
}

export function isSharePath(text: string): boolean {
  return text.startsWith(PREFIX);
}

/** Parses `share:NAME/PATH`. A `problem` continues a sentence that starts with the text. */
export function readSharePath(text: string): SharePath | { readonly problem: string } {
  const [name = '', ...parts] = text.slice(PREFIX.length).split('/');
  if (!isSharePath(text) || !SHARE_NAME.test(name))
    return { problem: 'does not name a share; write share:NAME/PATH' };
  if (parts.includes('..')) return { problem: 'contains `..`, which could leave the share' };
  if (text.includes('\0') || !text.isWellFormed())
    return { problem: 'contains a character that no path can have' };
  return { name, path: parts.filter((part) => part !== '' && part !== '.').join('/') };
}

export function sharePathText({ name, path }: SharePath): string {
  return `${PREFIX}${name}${path === '' ? '' : '/'}${path}`;
}

/** What a pooled process does about npm packages. */
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../../../errors.ts';
import { NPM_DIRECTORY } from '../../../../records/npm-packages.ts';

/** Lets the bundle find the unpacked packages, both by their path and by their name. */
export function linkPackages(unpacked: string, home: string): void {
  symlinkSync(unpacked, join(home, NPM_DIRECTORY), 'junction');
  symlinkSync(join(unpacked, 'node_modules'), join(home, 'node_modules'), 'junction');
}

/**
 * Returns a remedy to append to the message of an error that missing files may explain, or ''.
 * @param codeDirectory The directory of the bundle.
 */
export function packageAdvice(error: unknown, codeDirectory: string, isLoading = false): string {
  // The properties of a thrown value may throw too.
  return tryOr(() => {
    const { code = '', message, path, stack = '' } = error as NodeJS.ErrnoException;
    const name = /^ +at .*node_modules[/\\]((?:@[^/\\]+[/\\])?[^/\\]+)/m.exec(stack)?.[1];
    const isMissingModule = ['MODULE_NOT_FOUND', 'ERR_MODULE_NOT_FOUND'].includes(code);
    const isLikely =
      isMissingModule ||
      code === 'ERR_DLOPEN_FAILED' ||
      (code === 'ENOENT' && path?.startsWith(codeDirectory) === true) ||
      (error instanceof ReferenceError && /\b__(?:dirname|filename)\b/.test(message)) ||
      (isLoading && name !== undefined && name !== 'skein');
    if (!isLikely) return '';
    const shown = isMissingModule || name === 'skein' ? undefined : name?.replace('\\', '/');
    return `\nIf a package needs its installed files, add "skein": { "external": ["${shown ?? 'NAME'}"] } to your package.json.`;
  }, '');
}

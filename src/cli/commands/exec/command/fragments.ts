/**
 * Splits the arguments of a command into fragments, whatever their program. The directories that
 * follow from them are part of the request, so a request key depends on this exact rule.
 */
import path from 'node:path';
import { PLACEHOLDER } from '../inputs/placeholders.ts';

/** Returns the arguments and their pieces that could be relative paths, without duplicates. */
export function fragmentsOf(words: readonly string[]): string[] {
  const pieces = words.flatMap((word) => [
    word,
    word.slice(word.indexOf('=') + 1),
    ...word.split(/[\s"'`=<>|;&()]+/),
  ]);
  return [...new Set(pieces)].filter((text) => !path.isAbsolute(text) && !/^\.{0,2}$/.test(text));
}

/** Returns the directories that precede a placeholder, such as `out` for `out/{.}.mp4`. */
export function itemDirectories(words: readonly string[]): string[] {
  return fragmentsOf(words).flatMap((text) => {
    const start = text.search(PLACEHOLDER);
    const end = start === -1 ? -1 : text.lastIndexOf('/', start);
    return end === -1 ? [] : [text.slice(0, end)];
  });
}

/** Guesses which local paths a command mentions, to create directories and to explain failures. */
import path from 'node:path';
import { PLACEHOLDER } from './placeholders.ts';

/** Returns the arguments and their pieces that could be relative paths, without duplicates. */
export function mentionedPaths(words: readonly string[]): string[] {
  const pieces = words.flatMap((word) => [
    word,
    word.slice(word.indexOf('=') + 1),
    ...word.split(/[\s"'`=<>|;&()]+/),
  ]);
  return [...new Set(pieces)].filter((text) => !path.isAbsolute(text) && !/^\.{0,2}$/.test(text));
}

/** Returns the directories that precede a placeholder, such as `out` for `out/{.}.mp4`. */
export function itemDirectories(words: readonly string[]): string[] {
  return mentionedPaths(words).flatMap((text) => {
    const start = text.search(PLACEHOLDER);
    const end = start === -1 ? -1 : text.lastIndexOf('/', start);
    return end === -1 ? [] : [text.slice(0, end)];
  });
}

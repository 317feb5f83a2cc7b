/** Breaks text at spaces into lines that begin with `prefix`. Only a single word can make a line exceed `width`. */
export function wrap(text: string, width: number, prefix = ''): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= width)
      lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(prefix + word);
  }
  return lines;
}

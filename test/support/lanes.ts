/** Divides test files among processes or machines. A shard is the lane of one machine. */

export interface Lane {
  /** Counts from 1. */
  readonly index: number;
  readonly count: number;
}

/** Parses `I/N`. By default there is one lane, which has all files. */
export function parseLane(option: string, value = '1/1'): Lane {
  const [, index = 0, count = 0] = /^(\d{1,6})\/(\d{1,6})$/.exec(value)?.map(Number) ?? [];
  if (index < 1 || index > count)
    throw new Error(`${option} ${value}: expected I/N with I from 1 to N, such as 2/4`);
  return { index, count };
}

export function formatLane({ index, count }: Lane): string {
  return `${index}/${count}`;
}

/** Lanes take the files in turn, so every lane must be given the same list in the same order. */
export function filesOfLane(files: readonly string[], { index, count }: Lane): string[] {
  return files.filter((_file, at) => at % count === index - 1);
}

/** Returns two lanes that together have the files of this one. */
export function halvesOf({ index, count }: Lane): Lane[] {
  return [index, index + count].map((half) => ({ index: half, count: 2 * count }));
}

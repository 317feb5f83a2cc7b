/** The JSON documents that the story's modules pass to each other, and helpers that they share. */
import { readFile, writeFile } from 'node:fs/promises';
import type { ModuleContext } from 'skein';

export interface Story {
  readonly prompt: string;
  readonly title: string;
  readonly sentences: readonly string[];
}

export interface Analysis {
  readonly words: number;
  readonly sentences: number;
  readonly averageWordsPerSentence: number;
  /** The most frequent words of five or more letters, most frequent first. */
  readonly keywords: readonly string[];
  readonly characters: readonly string[];
  /** The mood of each sentence, from -1 (dark) to 1 (bright). */
  readonly moods: readonly number[];
  readonly mood: 'bright' | 'dark' | 'even';
}

/** The input that the hub passes to each of the four parallel modules. */
export interface Task {
  readonly story: Story;
  readonly analysis: Analysis;
  readonly language: string;
}

/** When a module ran. Each module returns this, and the final document lists it. */
export interface Timing {
  readonly startedAt: string;
  readonly finishedAt: string;
  readonly durationMs: number;
}

export async function read<T>({ inputs }: ModuleContext, variable: string): Promise<T> {
  return JSON.parse(await readFile(inputs[variable] ?? '', 'utf8')) as T;
}

export async function write(file: string, value: unknown): Promise<void> {
  await writeFile(file, `${JSON.stringify(value, null, 2)}\n`);
}

/** Runs `work`, waits until at least `atLeastMs` have passed, and returns the timing. */
export async function timed(
  { signal }: ModuleContext,
  work: () => Promise<void>,
  atLeastMs = 0,
): Promise<Timing> {
  const startedAt = Date.now();
  await work();
  const left = startedAt + atLeastMs - Date.now();
  if (left > 0)
    await new Promise<void>((resolve, reject) => {
      const timer = setTimeout(resolve, left);
      signal.addEventListener(
        'abort',
        () => (clearTimeout(timer), reject(signal.reason as Error)),
        { once: true },
      );
    });
  const finishedAt = Date.now();
  return {
    startedAt: new Date(startedAt).toISOString(),
    finishedAt: new Date(finishedAt).toISOString(),
    durationMs: finishedAt - startedAt,
  };
}

/**
 * Returns a random number generator seeded with `text`, so that a prompt gives the same story on
 * every machine.
 */
export function chance(text: string): (below: number) => number {
  let state = 2166136261;
  for (const char of text) state = Math.imul(state ^ (char.codePointAt(0) ?? 0), 16777619) >>> 0;
  return (below) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

/** Finds the results that an earlier process has set aside, so that `--resume` can deliver them. */
import fs from 'node:fs';
import path from 'node:path';
import { tryOr } from '../../../../errors.ts';
import { hashFile } from '../../../../io/blobs/import-file.ts';
import type { Writer } from '../batches/batch.ts';
import { filesOfTask, type SentFile } from './layout.ts';
import type { PlacerInit, Result } from './placer.ts';

export interface SetAsideResult extends Result {
  /** The files of all items that wrote this result, including `staged`. */
  readonly copies: readonly string[];
}

/** Leaves out the results that collide, and those that the user has since moved or changed. */
export async function setAsideResults(
  { batch, home }: PlacerInit,
  wanted: ReadonlySet<number>,
): Promise<SetAsideResult[]> {
  const layouts = Array.from(batch.runs.values(), ({ layout }) => layout);
  let sent: ReadonlyMap<string, SentFile> | undefined;
  const originalAt = (target: string): SentFile | undefined => {
    const files = (): SentFile[] =>
      layouts.flatMap(({ shared, tasks }) => [...shared, ...tasks.flatMap(filesOfTask)]);
    return (sent ??= new Map(files().map((file) => [file.path, file]))).get(target);
  };
  const results: SetAsideResult[] = [];
  for (const [target, { writers, placement, problem }] of batch.results) {
    const writer = writers.at(-1);
    if (writer === undefined || placement !== undefined || problem === undefined) continue;
    const isSame = ({ isChange, content }: Writer): boolean =>
      !isChange && content === writer.content;
    if (writers.length > 1 && !writers.every(isSame)) continue;
    if (!writers.some(({ number }) => wanted.has(number))) continue;
    const copies: string[] = [];
    for (const { number, aside } of writers) {
      const run = batch.ended.get(number)?.runId.split('-')[0];
      const copy = path.join(home, `skein-${run}`, String(number), aside);
      if ((await contentOf(copy, target)) === writer.content) copies.push(copy);
    }
    const [staged] = copies;
    if (staged === undefined) continue;
    const link = fs.lstatSync(staged).isSymbolicLink() ? writer.content : undefined;
    const original = writer.isChange ? originalAt(target) : undefined;
    const mode = writer.mode ?? original?.mode;
    results.push({ staged, target, writer, link, original, mode, copies });
  }
  return results;
}

/** Returns what `Writer.content` would be for a file that belongs at `target`. */
async function contentOf(file: string, target: string): Promise<string | undefined> {
  const link = tryOr(() => fs.readlinkSync(file), undefined);
  if (link !== undefined) return path.resolve(path.dirname(target), link);
  return (await hashFile(file).catch(() => undefined))?.cid;
}

/** Removes the copies of a result that has been delivered, and the directories that this empties. */
export function removeSetAside(home: string, { copies }: SetAsideResult): void {
  for (const copy of copies) {
    tryOr(() => fs.unlinkSync(copy), undefined);
    for (let above = path.dirname(copy); above !== home; above = path.dirname(above))
      if (!tryOr(() => (fs.rmdirSync(above), true), false)) break;
  }
}

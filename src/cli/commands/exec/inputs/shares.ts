/** The items and `--in` paths of `skein exec` that stay on a share. */
import path from 'node:path';
import { shareOfTool, sharePathText } from '../../../../core/cell/spec/shares/share-path.ts';
import { usageError } from '../../../../errors.ts';
import { hasPattern } from '../../../../pipeline/files/params/find-files.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import type { BlobPlace } from '../../../../pipeline/files/params/param-files.ts';
import { isOnShare } from '../../../../pipeline/files/params/share-files.ts';
import type { Client } from '../../../../client/client.ts';
import { uploading } from '../../../client/submission/uploading.ts';
import type { CliIo } from '../../../io.ts';
import { EXEC_ITEMS_MAX } from '../../../limits.ts';
import { withClient } from '../../../local/local-node.ts';
import type { Batch } from '../batches/batch.ts';
import type { ExecFlags } from '../flags.ts';
import { filesOfItem, type LocalFiles } from './local-files.ts';
import { say } from '../batches/resume.ts';
import { listOne } from './share-listing.ts';
import { mayHaveEdited } from '../batches/share-items.ts';

/** A smaller upload is not worth a request for the node's shares. */
const HINTED_BYTES_MIN = 1024 * 1024;
/** Any other item that starts with `share:`, such as `share: 5%`, is text. */
const NAMES_SHARE = /^share:[\w.-]+(?:\/|$)/;

/** Tells which items and `--out` paths are on a share. It asks the cluster at most once. */
export class DeclaredShares {
  readonly #io: CliIo;
  readonly #flags: ExecFlags;
  #names: ReadonlySet<string> | undefined;

  constructor(io: CliIo, flags: ExecFlags) {
    this.#io = io;
    this.#flags = flags;
  }

  /** @throws SkeinError OPTION_INVALID if an item names a share that no node declares */
  async pathsAmong(items: readonly string[] = []): Promise<Set<string>> {
    const { values, out } = this.#flags;
    const texts = [...(values === true ? [] : items), ...(out || [])];
    const paths = new Set<string>();
    for (const text of texts.filter((one) => isOnShare(one, this.#io.cwd))) {
      this.#names ??= await withClient(this.#io, this.#flags, shareNames);
      if (this.#names.has(shareOfTool(text.split('/')[0]!)!)) paths.add(text);
      else if (NAMES_SHARE.test(text) && !(out || []).includes(text))
        throw unknownShare(text, [...this.#names].sort());
    }
    return paths;
  }
}

function unknownShare(item: string, names: readonly string[]): Error {
  const known = names.length === 0 ? '' : `The shares are: ${names.join(', ')}. `;
  return usageError(
    `No node has the share of the item ${item}`,
    `${known}To pass the items as text, add --values.`,
  );
}

async function shareNames(client: Client): Promise<Set<string>> {
  const { nodes } = await client.call('GET /api/v1/nodes', {});
  return new Set(nodes.flatMap(({ capabilities }) => Object.keys(capabilities.shares ?? {})));
}

/** Says so if an argument looks like a path on a share, but the command gets it as text. */
export function hintAtIn(
  io: CliIo,
  words: readonly string[],
  { shareInputs = [] }: LocalFiles,
): void {
  const text = words.find(
    (word) =>
      word.includes('/') &&
      isOnShare(word, io.cwd) &&
      !shareInputs.some((input) => `${word}/`.startsWith(`${input}/`)),
  );
  if (text !== undefined)
    say(io, `hint: the command gets ${text} as text; for a path on a share, also name it in --in`);
}

/** Replaces each pattern on a share with its files, which no local shell can list. */
export async function expandPatterns(
  io: CliIo,
  flags: ExecFlags,
  lines: string[],
  shares: DeclaredShares,
): Promise<string[]> {
  const paths = await shares.pathsAmong(lines);
  const isPattern = (text: string): boolean => paths.has(text) && hasPattern(text);
  if (flags.values === true || !lines.some(isPattern)) return lines;
  const items: string[] = [];
  const warn = (warning: string): void => say(io, `warning: ${warning}`);
  const expand = async (place: BlobPlace): Promise<void> => {
    for (const text of lines) {
      if (isPattern(text)) {
        const { cid, share } = await listOne('An item', text, 'files', place, warn);
        for (const file of await place.files(cid))
          items.push(`${sharePathText(share!)}/${file.path}`);
      } else items.push(text);
      if (items.length > EXEC_ITEMS_MAX)
        throw usageError(`The patterns give more than ${EXEC_ITEMS_MAX} items`);
    }
  };
  await withClient(io, flags, (client) => uploading(io, client, expand));
  return items;
}

/** @throws SkeinError OPTION_INVALID if the remaining items would get other files of `--in` */
export async function checkStamps(place: BlobPlace, batch: Batch): Promise<void> {
  const layouts = Array.from(batch.runs.values(), ({ layout }) => layout);
  for (const [text, stamp] of layouts.at(-1)?.stamps ?? []) {
    if (mayHaveEdited(batch, text)) continue;
    if ((await listOne('--in', text, 'any', place)).cid === stamp) continue;
    if (batch.ended.size > 0)
      throw usageError(
        `${text} of --in has changed since the finished items ran`,
        'To run all items, omit --resume.',
      );
    batch.add({ type: 'redo', numbers: [...batch.runOf.keys()] });
  }
}

/** Says so if files that are about to be uploaded lie below the path of one of the node's shares. */
export async function hintAtShares(
  io: CliIo,
  client: Client,
  { files, items = [] }: LocalFiles,
): Promise<void> {
  const all = [...files, ...items.flatMap(filesOfItem)];
  if (all.reduce((sum, { size }) => sum + size, 0) < HINTED_BYTES_MIN) return;
  const answer = await client.call('GET /api/v1/nodes', {}).catch(() => undefined);
  const shares = answer?.nodes.find(({ self }) => self)?.capabilities.shares ?? {};
  for (const [name, root] of Object.entries(shares)) {
    const found = all.find((file) => root !== '' && isWithin(root, file.path));
    if (found === undefined) continue;
    const below = path.relative(root, found.path).replaceAll(path.sep, '/');
    return say(
      io,
      `hint: ${path.relative(io.cwd, found.path)} is on a share; to use it without an upload, write ${sharePathText({ name, path: below })}`,
    );
  }
}

/**
 * Collects the `files` messages that precede an execution's `start` message. See
 * ../node/file-sender.ts.
 */
import { assert } from '../../core/lib/assert.ts';
import type { FilesHead, JobHead, PlacedInput } from '../shared/messages.ts';
import { RecentSources } from '../shared/recent-sources.ts';

export class FileReceiver {
  readonly #lists = new Map<number, PlacedInput['files'][number][][]>();
  readonly #recent = new RecentSources<PlacedInput['files']>();

  add(id: number, { list, files }: FilesHead): void {
    const lists = this.#lists.get(id) ?? [];
    this.#lists.set(id, lists);
    (lists[list] ??= []).push(...files);
  }

  /**
   * Returns the header of a `start` message, completed with the file lists from the preceding
   * `files` messages.
   */
  fill(id: number, head: JobHead): JobHead {
    const { inputs, checkpoint } = head;
    if (!this.#lists.has(id) && inputs.every(({ recent }) => recent === undefined)) return head;
    const lists = this.#lists.get(id) ?? [];
    this.#lists.delete(id);
    return {
      ...head,
      inputs: inputs.map((input, list) => ({ ...input, files: this.#filesOf(input, lists[list]) })),
      ...(checkpoint === undefined
        ? {}
        : { checkpoint: { ...checkpoint, files: lists[inputs.length] ?? [] } }),
    };
  }

  #filesOf({ recent }: PlacedInput, sent: PlacedInput['files'] | undefined): PlacedInput['files'] {
    if (recent === undefined) return sent ?? [];
    const files = this.#recent.get(recent) ?? sent;
    assert(files !== undefined, 'the node must send a file list that the supervisor does not have');
    this.#recent.add(recent, files);
    return files;
  }
}

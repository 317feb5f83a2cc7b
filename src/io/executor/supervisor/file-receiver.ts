/**
 * Collects the `files` messages that precede an execution's `start` message. See
 * ../node/file-sender.ts.
 */
import type { FilesHead, JobHead, PlacedInput } from '../shared/messages.ts';

export class FileReceiver {
  readonly #lists = new Map<number, PlacedInput['files'][number][][]>();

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
    const lists = this.#lists.get(id);
    if (lists === undefined) return head;
    this.#lists.delete(id);
    const { inputs, checkpoint } = head;
    return {
      ...head,
      inputs: inputs.map((input, list) => ({ ...input, files: lists[list] ?? [] })),
      ...(checkpoint === undefined
        ? {}
        : { checkpoint: { ...checkpoint, files: lists[inputs.length] ?? [] } }),
    };
  }
}

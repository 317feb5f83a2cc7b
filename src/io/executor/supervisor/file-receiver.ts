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

  /** Returns the head with the file lists that were sent ahead of it. */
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

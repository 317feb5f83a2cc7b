/** Combines the fetched tables of a run with its event stream. This file does not use the DOM. */
import type { RunEventJson } from '../../http/views/events.ts';
import type { RunTableJson } from '../../http/views/runs.ts';
import { RunModel } from './run-model.ts';

export class LiveRun {
  #model: RunModel | undefined;
  /** The sequence number that the event stream has reached. */
  #streamed = 0;
  /** The events that have arrived since the pending fetch began. Its table may lack them. */
  #recent: RunEventJson[] | undefined;

  beginStream(after: number): void {
    this.#streamed = after;
  }

  beginFetch(): void {
    this.#recent = [];
  }

  /** Returns the model of a fetched table, and whether the table must be fetched again. */
  endFetch(table: RunTableJson): { readonly model: RunModel; readonly isStale: boolean } {
    const model = new RunModel(table, this.#model);
    let isStale = false;
    for (const event of this.#recent ?? []) isStale = model.apply(event) || isStale;
    this.#recent = undefined;
    this.#model = model;
    return { model, isStale };
  }

  /** Applies an event, and returns whether the table must be fetched again. */
  receive(event: RunEventJson): boolean {
    // A node that lacks the missed events, as after a takeover, sends the run's current state under
    // the stream's old sequence number. The model would ignore those events as duplicates.
    if (event.sequence <= this.#streamed) return true;
    this.#streamed = event.sequence;
    this.#recent?.push(event);
    return this.#model?.apply(event) ?? false;
  }
}

/** Serves the client of a run that may stream. See src/core/cell/streams/DESIGN.md. */
import type { CommandOf } from '../../core/cell/spec/commands.ts';
import { SkeinError } from '../../errors.ts';
import type { BlobCapacity } from '../blobs/housekeeper.ts';
import { ClusterClient } from '../client/cluster-client.ts';
import { promised } from '../client/promised.ts';
import type { DeliveryView } from '../client/views/delivery.ts';
import { run } from '../flow.ts';
import { NodeRuntime } from '../node-runtime.ts';

export interface StreamingCapacity extends BlobCapacity {
  /** The number of slots in the cluster. */
  readonly slots: number;
}

export function deliveriesApi(client: ClusterClient, runtime: NodeRuntime) {
  return {
    /** Returns how much this node could store, or undefined if the cluster's runs cannot stream. */
    async streamingCapacity(wantedBytes: number): Promise<StreamingCapacity | undefined> {
      // Without an answer the batch is sent whole, and its submission reports the problem.
      const slots = await client.read('streamingSlots', null).catch(() => null);
      if (slots === null) return undefined;
      const capacity = await new Promise<BlobCapacity>((done) =>
        run(runtime.housekeeper.capacity(wantedBytes), { done }),
      );
      return { ...capacity, slots };
    },

    async delivery(id: string): Promise<DeliveryView> {
      return client.read('delivery', (await client.resolve(id)).runId);
    },

    /** @param requestKey It proves that the caller has submitted the run. */
    async confirmDelivery(
      id: string,
      requestKey: string,
      items: CommandOf<'delivered'>['items'],
    ): Promise<void> {
      const found = await client.resolve(id);
      if (found.requestKey !== requestKey)
        throw new SkeinError(
          'REQUEST_INVALID',
          `run ${found.summary.shortId} has another request key; only its submitter can confirm its results`,
        );
      await client.withRunNumber(found, (number) =>
        promised(undefined, (done) =>
          runtime.request({ type: 'delivered', run: number, items }, done),
        ),
      );
    },
  };
}

/** Gives a real node what it needs for elastic capacity. It opens nothing that must be closed. */
import type { ElasticOptions } from '../../options/elastic.ts';
import type { ElasticInit } from '../../ports/elastic.ts';
import { elasticInit } from './io/elastic-init.ts';
import { sendWakePacket } from './io/wake-on-lan.ts';

export interface ElasticCapacity {
  /** It is undefined if none of the node's options for elastic capacity is set. */
  readonly settings: ElasticInit | undefined;
  /** A node without such options may still have to wake another one. */
  readonly sendWakePacket: typeof sendWakePacket;
}

/** @throws SkeinError OPTION_INVALID if this host cannot honour an option. */
export async function startElastic(options: ElasticOptions): Promise<ElasticCapacity> {
  return { settings: await elasticInit(options), sendWakePacket };
}

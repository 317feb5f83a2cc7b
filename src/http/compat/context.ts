/** What the routes of the compatible APIs share. They keep no state of their own. */
import type { ReadOptions } from '../../runtime/api.ts';

/** These clients expect to read their own writes through any node, so reads are strong. */
export const STRONG: ReadOptions = { consistency: 'strong' };

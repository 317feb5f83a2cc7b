/**
 * Finds the files of a list that would end their batch late if they waited for their turn. The
 * client uploads them first and the planner starts them first, so the choice depends only on sizes.
 */
import { UPLOAD_OUTLIERS_MAX } from '../../../records/upload.ts';

/** The size of a smaller file says little about the time that it takes. */
export const OUTLIER_BYTES_MIN = 256 * 1024;
/** An outlier is at least this many times as large as the average file. */
const OUTLIER_FACTOR = 2;
/** A file keeps its turn if the later ones can occupy this many slots while it is processed. */
const SLOTS_ASSUMED = 64;

/** Returns the positions of the outliers, largest first. */
export function outliersOf(sizes: Float64Array): number[] {
  let laterBytes = sizes.reduce((sum, size) => sum + size, 0);
  const bytesMin = Math.max(OUTLIER_BYTES_MIN, (OUTLIER_FACTOR * laterBytes) / sizes.length);
  const outliers: number[] = [];
  for (const [position, size] of sizes.entries()) {
    laterBytes -= size;
    if (size >= bytesMin && size * SLOTS_ASSUMED > laterBytes) outliers.push(position);
  }
  return outliers.sort((a, b) => sizes[b]! - sizes[a]!).slice(0, UPLOAD_OUTLIERS_MAX);
}

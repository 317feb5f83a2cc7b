/** The encoded form of a run's image pins in a snapshot. */
import { damaged, EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import type { PinnedImage, RunRecord } from '../state/state.ts';
import { newPin } from './pins.ts';

export function encodePins({ images }: RunRecord): EncodedValue {
  return images.map(({ name, arch, id, users }) => [name, arch, id, ...users]);
}

/** @throws SkeinError LOG_DAMAGED */
export function readPins(run: RunRecord, plain: readonly EncodedValue[]): PinnedImage[] {
  return plain.map((item) => {
    const reader = new EncodedReader(item, 'image');
    const image = newPin({ name: reader.text(), arch: reader.text(), id: reader.text() });
    while (reader.remaining > 0) {
      const template = reader.count();
      if (template >= run.spec.modules.length)
        throw damaged(`run ${run.number} has an image for a module that does not exist`);
      image.users.add(template);
    }
    return image;
  });
}

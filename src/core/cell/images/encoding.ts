/** The encoded form of a run's image pins in a snapshot. */
import { damaged, EncodedReader, type EncodedValue } from '../../lib/encoded-value.ts';
import type { PinnedImage, RunRecord } from '../state/state.ts';
import { newPin } from './pins.ts';
import { isPackagePin } from './package-pins.ts';

export function encodePins({ images }: RunRecord): EncodedValue {
  return images.map((pin) => {
    const { name, arch, id, lock = '', users } = pin;
    return [name, arch, id, ...(isPackagePin(pin) ? [lock] : []), ...users];
  });
}

/** @throws SkeinError LOG_DAMAGED */
export function readPins(run: RunRecord, plain: readonly EncodedValue[]): PinnedImage[] {
  return plain.map((item) => {
    const reader = new EncodedReader(item, 'image');
    const pin = { name: reader.text(), arch: reader.text(), id: reader.text() };
    const lock = isPackagePin(pin) ? reader.text() : '';
    const image = newPin(lock === '' ? pin : { ...pin, lock });
    while (reader.remaining > 0) {
      const template = reader.count();
      if (template >= run.spec.modules.length)
        throw damaged(`run ${run.number} has an image for a module that does not exist`);
      image.users.add(template);
    }
    return image;
  });
}

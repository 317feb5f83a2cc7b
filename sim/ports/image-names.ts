/** Simulated image names have no expressions and only one spelling. */
import type { EvaluateImageNames } from '../../src/ports/image-names.ts';
import { containersOf } from '../../src/records/container.ts';

export const literalImageNames: EvaluateImageNames = ({ spec }) =>
  containersOf(spec).map(({ image }) => ({ written: image, name: image }));

/** `skein exec` writes the same files as GNU parallel. */
import { compareWithParallel, noParallel } from '../support/features/gnu-parallel.ts';
import { scenario } from '../support/scenario.ts';

scenario(
  '`skein exec` replaces placeholders as GNU parallel does',
  { size: 1, skip: noParallel },
  (cluster) => compareWithParallel(cluster),
);

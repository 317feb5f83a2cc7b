/** The options of `skein bench`. */
import type { FlagsOf } from '../../flags.ts';
import { connectionOptions, duration, repeatable } from '../../options.ts';

export const benchOptions = {
  '--json <file>': 'Write the figures to this file too; `-` prints only the JSON',
  '--node <node>': repeatable('Measure the links of this node; repeat it for 2 to 6 nodes'),
  '--duration <duration>': {
    help: 'Limit each transfer to this time (default: 1s)',
    parse: duration,
  },
  '--max-bytes <size>': 'Limit each transfer to this size (default: 128MiB)',
  ...connectionOptions,
};

export type BenchFlags = FlagsOf<typeof benchOptions>;

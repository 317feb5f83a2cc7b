/** The limits of one measurement by `skein bench`. */

export const BENCH_MS_MIN = 100;
/** The longest transfer in `skein bench`. */
export const BENCH_MS_MAX = 10_000;
export const BENCH_BYTES_MIN = 2 ** 20;
/** The largest transfer in `skein bench`. */
export const BENCH_BYTES_MAX = 2 ** 30;
/** The time that a measurement may take beyond its transfer, for dialling and round trips. */
export const BENCH_SLACK_MS = 8000;

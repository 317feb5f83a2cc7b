/** The values of `--module-nice`. */

/** At this value, Linux gives a process about a tenth of the weight of one at the node's priority. */
export const MODULE_NICE_DEFAULT = 10;
/** The highest nice value, which is the lowest priority. */
export const MODULE_NICE_MAX = 19;

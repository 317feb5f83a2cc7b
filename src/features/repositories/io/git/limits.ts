/** Limits on the commits of followed repositories. */

/** Submodules of a commit in a followed repository, including nested ones. @limit repositories */
export const SUBMODULES_MAX = 256;
/** Files of a commit in a followed repository, with its submodules. @limit repositories */
export const CHECKOUT_FILES_MAX = 500_000;
/** Size of a commit in a followed repository, with its submodules. @limit repositories */
export const CHECKOUT_BYTES_MAX = 16 * 2 ** 30;
/** Time to compile the pipeline of a commit. @limit repositories */
export const COMMIT_COMPILE_MS_MAX = 300_000;
/** Time for which a node keeps the mirror of a repository that it does not use. */
export const MIRROR_UNUSED_MS_MAX = 7 * 24 * 3_600_000;
/** Commits since the last verdict that are searched for `[skip ci]`. Beyond it, none counts as marked. */
export const UNTESTED_COMMITS_MAX = 10_000;

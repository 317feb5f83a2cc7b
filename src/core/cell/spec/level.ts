/**
 * What a version of Skein understands, as a number that rises with each version that says or stores more than the one
 * before. Two versions work in one cluster since nobody is sent, and no log is given, what its level does not allow
 * (PROTOCOL §11).
 *
 * 0: commit 64ead81, the first release. Refuses messages and log entries with more fields than it knows.
 * 1: skips fields that a later version appended to a message or to the specification of a run. The log carries its level,
 *    and may have `remove`, and `rerun` with modules. Commit db159df, the second release.
 * 2: results say how long their executions took to begin, and a cell keeps when each one was under way.
 *    Modules have `condition` and `continueOnError`, and the log may have `decide`.
 *    Runs name the pipeline file that they were made of. Commit 9f9b8b6, the third release.
 * 3: Modules have `graceMs`, retries `memoryFactor`. Outputs may be `optional`.
 *    Runs have `concurrency`.
 *    Results name the files that a `foreach` goes over, may have a `remark`, and say how much memory was used.
 *    Modules have `after` and `together`, and an input may hold files of several modules.
 *    Leaders tell nodes without a log who votes, and how many runs there are.
 *    Modules have `caches`, which nodes find by asking one another.
 *    A failure that `never` of `retry` names ends both copies of a module.
 *    Some items of a list may fail where others may not: `excusedItems`. A module may leave a whole matrix.
 *    Lists name the order of their `fields`; finished runs keep `condition` and `continueOnError`.
 *    Cells part, meet and merge (PROTOCOL §7).
 *    Messages of Raft name members by their disks alone. Commit d70089f, the fourth release.
 * 4: A cell remembers the twins that it has forgotten, and raises fences by a spread of its own.
 *    Commit 97e97275, the fifth release.
 * 5: The current version. Drains and pauses are rows of replicated tables, and commands have write ids. A merge keeps every
 *    success, orders concurrency groups and carries runs of any size. Idempotency keys are derived from the request.
 */
export const LEVEL = 5;

/** The level that introduced replicated tables, write ids and the merge rules in `merge/`. */
export const TABLES_LEVEL = 5;

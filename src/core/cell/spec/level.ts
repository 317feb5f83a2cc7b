/**
 * The feature level of this version of Skein. It increases with every release that sends or stores
 * something new. Different versions can share a cluster, because no node or log receives anything
 * above its level. See docs/internals/versions.md.
 *
 * 0: Commit 64ead81, the first release. It rejects messages and log entries with unknown fields.
 * 1: Commit db159df. Unknown trailing fields of messages and run specs are skipped. The log records
 *    its level, and may contain `remove`, and `rerun` with `modules`.
 * 2: Commit 9f9b8b6.
 *    - Results report their start-up time, and the state keeps the times of each execution.
 *    - Modules have `condition` and `continueOnError`, and the log may contain `decide`.
 *    - Runs record the pipeline file that they were compiled from.
 * 3: Commit d70089f.
 *    - Modules have `graceMs`, `after`, `together`, and `caches`, which nodes look up on peers.
 *    - Retries have `memoryFactor`, outputs may be `optional`, and runs have `concurrency`.
 *    - Results report memory use, a `remark`, and the names of files used by a `foreach`.
 *    - An input may hold files of several modules, and a module may output a whole matrix.
 *    - Leaders send the voters and the number of runs to nodes without a log.
 *    - A failure listed in `retry.never` ends both executions of a hedged module.
 *    - Individual items may be allowed to fail (`excusedItems`), and lists record their `fields`.
 *    - Finished runs keep `condition` and `continueOnError`.
 *    - Cells can split and merge (docs/internals/merges.md).
 *    - Raft messages identify members by their disks alone.
 * 4: Commit 97e97275. A cell remembers removed duplicate runs, and offsets its fences by an amount
 *    derived from its id.
 * 5: Commit e8a103da.
 *    - Drains and pauses are rows of replicated tables, and commands have write ids.
 *    - A merge keeps every success, orders concurrency groups and carries runs of any size.
 *    - Idempotency keys are derived from the request.
 *    - Tokens are a replicated table, runs record who started them, and the log may contain `audit`.
 *    - Cache keys are per item. Modules have `cacheHints`, and results report `unread` files.
 *    - Runs record the git checkout that they were submitted from.
 *    - Services have their own logs, and fail a module with MODULE_SERVICE.
 *    - Runs may resume an earlier run. Outputs may contain expressions, and list exact paths.
 *    - Results have a log index and name the failed step, and runs have `keepFailed`.
 *    - Secrets are a replicated table. Modules name them, and `put` can reseal a value.
 *    - Runs have `notify`, and the log may contain `notified` and `alert`.
 *    - Triggers are a replicated table, with the commands `trigger`, `fire`, `watcher` and
 *      `forgetFiles`.
 *    - Modules have `wait`, and the log may contain `waits` and `answer`.
 *    - Nodes sleep and wake: the tables `sleepers` and `backlogs`, and the messages `backlog` and
 *      `wake`.
 * 6: Version 0.3.0.
 *    - Modules have `failedValues`, runs have `alignsValues`, and notes warn about failed values.
 *    - Modules keep their names of level 4 in `legacyName` and `legacyItemNames`, and a resume
 *      records that it matches modules by them.
 *    - Runs record the `tokenId` that submitted them, and assignments have a `submitter`.
 *    - Nodes may be `roaming`, and a successor records its `earlierLeader`.
 *    - Runs have `cancelCode` and `earlierRuns`, and there are the tables `runCancels`, `runPauses` and `runReruns`.
 *    - The table `triggerHolds` and the `fileTimes` of `fire` hold effects after a restore.
 *    - Cache keys tell musl from glibc.
 *    - Beacons have the node's `build` and `probeFailures`.
 *    - Image lookups name an architecture, and report a kind of error and a registry digest.
 *      Their reports have `ageDoubtMs`, and nodes answer the queries `imageHistory`,
 *      `pinnedImages` and `dryRun`.
 *    - Commands carry the leader's cache `lookups`. Modules have `strictCache`, and results report
 *      their `packages` and what a function read from its context, which items keep in `unread`.
 *      Assignments have `reusablePackages`. Cache keys have an epoch, or only mark one.
 *    - Runs have `given`, `noCache` and `repeats`, lists have `indexes`, and a resume keeps
 *      checkpoints. It records the changes that it ignored, and whether it is a rerun.
 *    - The table `epochs` keeps cached results replaced.
 *    - Values and short logs move to blobs, with the commands `pack`, `unpack` and `packLost`. Large
 *      commands are split with `commandPart`, and large results of HTTP workers travel in base64.
 *    - Runs have `keepsTypes` and `typedParams`, lists and assigned items have `types`, and Python
 *      functions report the types of an output NAME as the output `#types:NAME`.
 *    - Modules store `noteCodes` beside their notes.
 *    - A merge reports discarded items, and an order of runs that rests on clocks.
 */
export const LEVEL = 6;

/** The level that introduced replicated tables and write ids. */
export const TABLES_LEVEL = 5;

/** The level from which cells merge facts. Lower levels follow the rules in `merge/released`. */
export const MERGE_FACTS_LEVEL = 6;

/** The level from which values may be large, and results move to blobs instead of being dropped. */
export const PACKS_LEVEL = 6;

/** The level from which a cell keeps the logs of services. */
export const SERVICE_LOGS_LEVEL = 5;

/** The last level that added a kind of action. */
export const NEWEST_ACTIONS_LEVEL = 5;

/**
 * The feature level of this version of Skein. It increases with every release that sends or stores
 * something new. Different versions can share a cluster, because no node or log receives anything
 * above its level. See src/protocol/DESIGN.md.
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
 *    - Cells can split and merge (src/core/cell/merge/DESIGN.md).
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
 * 6: Commit 9dafa073, version 0.3.0.
 *    - Modules have `failedValues`, runs have `alignsValues`, and notes warn about failed values.
 *    - Modules keep their names of level 4 in `legacyName` and `legacyItemNames`, and a resume
 *      records that it matches modules by them.
 *    - Runs record the `tokenId` that submitted them, and assignments have a `submitter`.
 *    - An actor has the `cap` of its token, and runs keep it as `slotsMax`.
 *    - Nodes may be `roaming`, and a successor records its `earlierLeader`.
 *    - Runs have `cancelCode` and `earlierRuns`, and there are the tables `runCancels`, `runPauses` and `runReruns`.
 *    - The table `triggerHolds` and the `fileTimes` of `fire` hold effects after a restore.
 *    - Runs have an `occasion`, and `fire` has `push`. The progress of a trigger has results and its
 *      last success, and notifications have a `subject`.
 *    - Triggers have `expectMs`. Their problems are in the tables `triggerAlerts` and
 *      `triggerMarks`, with the commands `triggerAlert` and `triggerMark`.
 *    - Bursts of failures end with a `summary`: the table `burstSummaries` and the command `closeBursts`.
 *      Streaks have a `commit`, and a push has a `repository`.
 *    - Cache keys tell musl from glibc.
 *    - Modules have `packages`, and their pins have a `lock`.
 *    - File references may have a `share`, and a tree may list files that are larger than a blob.
 *      Results report `inputsDiffered`. Nodes answer the message `askShare` and the query
 *      `hasRequestKey`, and a watched directory may be on a share.
 *    - Modules have `publishes`, and their assignments have `submittedAt`.
 *    - Modules have `rows`. An output NAME may be a `table`, whose rows are the output `#rows:NAME`.
 *    - Beacons have the node's `build` and `probeFailures`.
 *    - Capabilities have `hasCgroups`, `enforcesLimits`, `moduleUser`, `noLocalTrust` and `shares`.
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
 *    - The tables `backfills` and `triggerTimes`, the commands `backfill`, `backfillCancel` and
 *      `backfillStep`, and `backfill` in the trigger of a run.
 *    - `backfillStep` has `compiled`. It and `fire` may bring a run that needs several entries.
 *    - Triggers have a `path`, and the origin of a run has `authored`.
 *    - The table `placement` holds the placement policy.
 *    - A `foreach` has up to 100,000 items, and large messages are split with `messagePart`.
 *    - Runs have `deadlineMs`, which the command `expire` enforces.
 *    - The modules of `skein exec` have an `invocation`.
 *    - A `foreach` may run over `nodes`, which its expansion stores, with the command
 *      `nodesUnavailable`. The table `nodes` keeps the `capabilities` of an offline node.
 *    - Files may arrive while their run is in progress: the table `uploads`, and the commands
 *      `upload` and `uploadFailed`. A submission has `awaitsFiles`.
 *    - Claims can be granted `ahead`, with the command `start` and the messages `started` and
 *      `recall`.
 *    - Small blobs are made durable by a journal, and travel in the message `push`.
 *    - Members of a large cell report its `nodes`, and answer the message `roster`.
 *    - Nodes answer the message `findTools`.
 *    - Runs have `retention`, with the tables `retention`, `keptRuns` and `retentionOverrides`, and
 *      the command `keep`. The command `retire` has `overrides` and `uncached`.
 *    - Results report `cpuMs` and `memoryExact`, and their logs may have a `summary`.
 *    - Tokens have `limits`, which only the query `tokensWithLimits` returns. An approval has
 *      `approvers`, with the table `approvalReruns`, and the command `answer` names its `token`.
 *    - The writes of clients carry their `audit` entry.
 *    - Secrets may have `triggers`, with the command `limitSecret` and the query `triggerSecret`.
 *      Triggers have `byAdmin`, their command has `isAdmin`, and an occasion has `trustedVersion`.
 *      Deleting a secret leaves a tombstone for each of its versions.
 *    - Triggers may follow a `repository`: the tables `repositories` and `repositoryRefs`, the
 *      commands `revisions` and `build`, and the query `knownRef`. An occasion has a `build`.
 * 7: Commit be7634bb, version 0.4.0.
 *    - The tables `fenceTimeout` and `fenceGrants`, the query `fenceTimeout`, and `fenceMs` in the
 *      replies that renew a lease. The messages `pollVoter` and `cellClosed`.
 *    - Results and claims carry large output values as JSON text.
 *    - An outcome with `keepsOrder` is logged and stored with its maps in their own order.
 *    - The rows of `runReruns` have a `kind`, and also link a succeeded run to its reruns. A resume
 *      lists the modules that are `repeated`. Nodes know the error code RUN_OUTDATED.
 *    - Retention settings have `cacheAgeMs`. The table `expiredResults`.
 *    - The refs of a repository have `coverage`, `pullRequest`, `isBaseInDoubt` and `unfetched`.
 *      A queued commit has `pushedFrom`, and the command `build` has `isRewind`.
 *    - The message `askDisk` with its replies, and the query `blobOwners`.
 *    - Audit entries have `details`. The query `pastClaim`.
 *    - Triggered runs have `tableWarnings`.
 *    - Runs have `readerNode`. Short file lists are stored in `blobs/lists`.
 *    - Triggers have `unplaceable`, and a repository has `skipsUnplaceable`.
 *    - Manual and scheduled builds wait for a push. A build that other work replaces is notified.
 *    - Publishers have `leftovers`, and their assignments have `inputItems`.
 *    - The assignments of a written table's rows have `booleanColumns`.
 *    - Progress has `isPreparing`, and the query `dryRun` has `solves` and `unsolved`.
 *    - The command `runProgress`. Repositories have `passFiltered`, and `build` has `isPassed`.
 * 8: Commit fa4cb333, version 0.5.0.
 *    - The address book, in `peers.json`.
 *    - The warning `unhandledError` in a result's remark.
 *    - The lists of an upload have `early`.
 *    - The rows of `skein exec` may have a `tree`, which needs the tool `skein:item-trees`.
 *    - Modules have `npmPackages`.
 *    - Keepalives have `exited`.
 *    - A module that was lost twice runs alone. Capabilities have `fatalMemoryLimit`, and notes may
 *      have the warning `keepsRestarting`.
 *    - Text keeps a byte order mark at its start, which is written twice.
 *    - An outcome with `keepsOrder` also keeps the order of its outputs.
 *    - Stored item names have a fixed order for the keys that a list's `fields` omit.
 *    - The messages `askDigest` and `stateDigest`, and the event `state-differs` in `alert`.
 *    - The messages `hurry` and `receipt`, `urgency` in blob requests, and `link` in keepalives and
 *      beacons. Runs have `oneCopy` and `watched`.
 *    - Modules have `requires.programs`, and nodes advertise the tools `skein:without:NAME`.
 *    - Assignments have `isFirstExecution`, and keepalive replies have `disturbedAt`.
 * 9: Commit 9c162002, version 0.6.0.
 *    - The lineage has `terms` and `importedUpTo`, and a predecessor may be `isContradicted`. The
 *      merge chunk `terms`, and the message `termHistory`.
 *    - A merge imports a run whose ID belongs to another run under a new ID.
 *    - An `invocation` has `umask` and `shareResults`. The warnings `resultRenamed` and
 *      `resultDoubtful` in a result's remark.
 *    - Modules have `hasFinalErrors`, and outcomes have `isFinal`. The query `runStarter`.
 *    - The table `nodes` keeps the last known `tools` of each node.
 *    - Runs have `delivers`, `streams` and `itemsMax`, outcomes have a `delivery`, uploads have
 *      `windows`, and assignments have a `round` or `streams`. The commands `stream` and
 *      `delivered`, and the queries `delivery` and `streamingSlots`. Keepalives have `shortage`,
 *      `quotaBytes` and `capacityBytes`, and their replies have `streams`. Notes may have the
 *      code `noSpace`.
 *    - The `failures` of an assignment's dependencies may be longer than a name.
 *    - A held run does not restart an effectful module after its duplicate has failed.
 * 10: Commit 0beb7b6d3, version 0.7.0.
 *    - The `shareResults` of an `invocation` have `markers`.
 *    - Modules have `fixedPath`, and nodes advertise the tool `skein:fixed-path`.
 *    - `independentRows` in a module, and the sentences `rowsSkipped` and `rowsNotPublished`.
 *    - The command `outOfSpace`, and `filledBy` in the `shortage` of a keepalive.
 *    - The warnings `filesDoubtful` and `resultsMayNotFit` in a result's remark.
 *    - The only voter has the later branch of a fork if it lacks a term that it began itself.
 *    - Modules have `failedFiles`, for which the failures of their dependencies have `holders`.
 *    - The command `adopt` has `staleSession`.
 *    - A module that runs again keeps the status of a failed or skipped ancestor.
 *    - A module that has run in a merged cell is not claimed ahead.
 *    - A job's delay has `dueAt`, and `submit`, `submitPart`, `fire` and `waits` have `agreedWall`.
 *    - Runs have `unique`, and a request key may be joined to the job of another.
 *    - The command `taskPause`, and the table `taskPauses`.
 *    - Runs have `repairs`, `rerun` has `skipRepaired`, and there is the table `repairedRuns`.
 *    - Triggers have `waiting`, an occasion has `code`, and a claim has `codeEdit`.
 *    - Jobs are stored as records: `job` and `storeFrom` in `fire`, the commands `promote` and
 *      `cancelJobs`, sections of snapshots, merge chunks, `wasStored` in runs, and the table
 *      `droppedFailures`.
 *    - Triggers have `keepKeysMs`, and snapshots and merges carry the kept keys.
 * 11: Version 0.8.0.
 */
export const LEVEL = 11;

/**
 * The level of the previous release. A node refuses peers below it, and only `src/upgrade` reads
 * what was stored below it.
 */
export const LEVEL_MIN = 10;

/** The level that introduced each feature. */
export const featureLevels = {
  /** The log may contain `remove`. */
  runRemoval: 1,
  /** A rerun may name the modules to run again. */
  moduleReruns: 1,
  /** Nodes know the error code REQUEST_KEY_USED. */
  keyUsedError: 1,

  /** The state keeps the times of each execution. */
  executionTimes: 2,
  /** A finished run keeps the names of its items. */
  keptItemNames: 2,

  /** A cell can import another cell. */
  merges: 3,
  /** Nodes exchange messages about dependency caches. */
  dependencyCaches: 3,
  /** A member ID of the form `node/disk` may be abbreviated to `/disk`. */
  shortMemberIds: 3,
  /** A finished run keeps `condition` and `continueOnError`. */
  keptConditions: 3,
  /** Items have distinct names, and the items of a list of files have names too. */
  distinctItemNames: 3,
  /**
   * A rerun copies the results of conditions that the leader evaluated. Without this, the items of
   * a `foreach` module with such a condition wait forever.
   */
  rerunDecisions: 3,
  /** A failure listed in `retry.never` ends both executions of a hedged module. */
  neverEndsHedges: 3,

  /** A cell remembers removed duplicate runs. */
  duplicateMarkers: 4,
  /** A cell offsets its fences by an amount derived from its id. */
  fenceSpread: 4,

  /** Replicated tables, and the merge rules that came with them. */
  tables: 5,
  /** A command with a write ID is applied only once. */
  writeIds: 5,
  /** Idempotency keys are derived from the request, not from the run ID. */
  requestIdempotency: 5,
  /** Tokens, the audit log, and the record of who started a run. */
  access: 5,
  secrets: 5,
  notifications: 5,
  triggers: 5,
  httpWorkers: 5,
  /** Nodes sleep and wake. */
  elastic: 5,
  /** An idle cell sends fewer messages. */
  idleCells: 5,
  /** A run can keep the working directories of failed modules. */
  keepFailed: 5,
  /** Every kind of action. Raise this level when you add a kind. */
  newestActions: 5,
  /** Nodes exchange messages about container images, and runs pin them. */
  images: 5,
  /** The message `inventory`, its reply and the `repair` field. */
  inventory: 5,
  /** Logs have timestamps and step boundaries. */
  logIndex: 5,
  /** A cell keeps the logs of services. */
  serviceLogs: 5,
  /** Nodes relay connections and accept relayed ones. */
  relay: 5,
  /** Nodes listen on the channel for cluster keys. */
  keyChannel: 5,
  /** A merge chunk may be larger than a submit. */
  largeMerges: 5,
  /**
   * If both merging cells track the same diverged cell, the merge combines their lists of the nodes
   * that could lead it (`absent`).
   */
  mergedAbsentNodes: 5,
  /** Cache keys are per item. */
  itemCacheKeys: 5,
  /** The state stores the names of `valueNames`. */
  shortItemNames: 5,
  /** The note of a module with an `if` names the dependency that stopped it. */
  dependencyNotes: 5,
  /** A failed module keeps the output values of its last attempt. */
  valuesOfFailures: 5,

  /** Cells merge facts. Lower levels follow the rules in `merge/released`. */
  mergeFacts: 6,
  /** A member that is cut off stands in for the leader until it gets a write. */
  standIns: 6,
  /** In a large cluster, nodes without the log connect to each other only on demand. */
  sparseMesh: 6,
  /** The message `push`. */
  blobPush: 6,
  /** A node relies on the journal of its blob store, which older versions do not read. */
  blobJournal: 6,
  /** Modules store codes beside their notes. */
  noteCodes: 6,
  /** The command `fire` has `fileTimes`. */
  fileTimes: 6,
  /** The problems of triggers are recorded, and a trigger may have `expect`. */
  triggerProblems: 6,
  /** Values may be large, and results move to blobs instead of being dropped. */
  packs: 6,
  /** The leader computes cache keys, and the reducer only applies them. */
  lookups: 6,
  /** Cache keys tell musl from glibc. */
  libcCacheKeys: 6,
  /** A run can bypass the result cache, and records its given parameters. */
  repeats: 6,
  /** A run fails if it waits only for reused files that are lost and cannot be rebuilt. */
  lostLeftOvers: 6,
  /** An item keeps `Outcome.unread`, so that `--resume` knows what it read. */
  unreadOfItems: 6,
  /** Outcomes keep their CPU time, and whether their peak memory is exact. */
  exactUsage: 6,
  /** Nodes search for tools on request. */
  toolSearches: 6,
  /** A result has a warning if its node is too old to keep a module's installs private. */
  installWarnings: 6,
  /** The key `failed-values`, its default and its warning. */
  alignedValues: 6,
  /** A finished run keeps the legacy names of its items. */
  keptLegacyNames: 6,
  /** Runs record the token that submitted them. */
  tokenIds: 6,
  /** Tokens may have limits, and answers name their token. */
  tokenLimits: 6,
  /** An actor may have a `cap`, which its runs keep as `slotsMax`. */
  slotLimits: 6,
  /** A leader answers the query `dryRun`. */
  dryRun: 6,
  /** Nodes queue claims that are granted ahead of a free slot. */
  claimsAhead: 6,
  /** A `foreach` may run over the cell's nodes. */
  everyNode: 6,
  /** The table `placement`. */
  placement: 6,
  /** Retention settings and kept runs. */
  retention: 6,
  /** A list may have more than 10,000 items, and a message may be split into parts. */
  longLists: 6,
  /** Triggers keep results and count reruns, and notifications tell separate work apart. */
  triggerResults: 6,
  /** The summaries of finished runs are kept in blobs. */
  history: 6,
  /** A trigger records the path of its pipeline file. */
  triggerPaths: 6,
  /** A schedule can be compiled for each run, and a watched directory can be on a share. */
  compiledTriggers: 6,
  /** A node lists a run's files on shares again before it requests a rerun. */
  shareReruns: 6,
  /** Backfills, and the table `triggerTimes`. */
  backfills: 6,
  /** A write and its audit entry are one log entry. */
  auditedWrites: 6,
  /** A secret can be limited to triggers. */
  limitedSecrets: 6,
  /** A trigger can follow a repository. */
  repositories: 6,
  /** The cluster has a fence timeout. */
  fenceTimeout: 7,
  /** Audit entries keep the name of their target and the user's reason. */
  auditDetails: 7,
  /** The message `pollVoter`. */
  voterPolls: 7,
  /** The `blob` channel can move to a TLS stream beside libp2p. */
  blobStream: 7,
  /** A large output value is sent and logged as JSON text. */
  opaqueValues: 7,
  /** The maps in output values keep the order of their keys. */
  keyOrder: 7,
  /** Short file lists are stored together in `blobs/lists`. */
  listTable: 7,
  /** The assignment of a publisher names the items that made its inputs. */
  leftovers: 7,
  /** The leader decides which undeclared columns of a written table are tested as booleans. */
  booleanColumns: 7,
  /** The table `runReruns` links all runs of a chain, and nodes know the error code RUN_OUTDATED. */
  chains: 7,
  /** Only a newer push replaces the build of a push, or else the receivers are notified. */
  protectedPushes: 7,
  /** A trigger can skip the modules that no node can run. */
  unplaceableInTriggers: 7,
  /** The refs of a repository record their verdicts, bases and failed fetches. */
  verdicts: 7,
  /** An `inventory` request can name a stripe of a list, and ask for a prompt copy. */
  stripes: 7,
  /** The message `cellClosed`. */
  closeNotices: 7,
  /** The retention setting `cacheAgeMs`, and the table `expiredResults`. */
  cacheAge: 7,
  /** A failing poll is notified, and a repository's problems reach its pipeline's receivers. */
  repositoryAlerts: 7,
  /** Commit statuses follow the command `runProgress`, and the base of a pull request. */
  statusProgress: 7,
  /** A followed repository may have `passFiltered`. */
  passFiltered: 7,
  /** Members answer the query `pastClaim`, for `skein debug`. */
  reproductions: 7,
  /** The message `askDisk`. */
  diskReports: 7,

  /** A node saves the addresses of its peers. */
  addressBook: 8,
  /** Two processes with one node key compare their uptimes instead of their start times. */
  cloneUptime: 8,
  /** The hello message has `pathCost`. */
  pathCosts: 8,
  /** Commands keep a byte order mark at the start of a text, and leaders read them back. */
  oneForm: 8,
  /** The answers to `blobNeeds` and `blobOwners` have the times of deletions and divergence. */
  sweepTimes: 8,
  /** Replies to `leave` have `isHandedOver`. */
  handOverConfirmation: 8,
  /** The leader compares the states of the members. */
  stateComparison: 8,
  /** Requests for blobs have an urgency, and receivers send receipts. */
  links: 8,
  /** Modules have `requires.programs`, and avoid the nodes that lack one. */
  requiredPrograms: 8,
  /** Assignments have `isFirstExecution`. */
  firstExecutions: 8,
  /** A module that was lost with its node twice runs alone. */
  suspects: 8,
  /** A module that is interrupted repeatedly without a checkpoint has a warning in its note. */
  interruptionWarnings: 8,

  /** The state records where terms began, and nodes compare that in the message `termHistory`. */
  termHistory: 9,
  /** A merge imports a run under a new ID if another run has or had its ID. */
  displacedIds: 9,
  /** The table of request keys is larger, and evicts generated keys before users' own. */
  ownKeysLast: 9,
  /** The command of `skein exec` runs under the user's umask. */
  execUmask: 9,
  /** Manual runs that may overlap do not fill their trigger, and members answer `triggerToStart`. */
  jobBacklog: 9,
  /** The stored specs of failed runs are evicted after the others. */
  failedSpecsLast: 9,
  /** A repeated item of `skein exec` does not find its half-written results on a share. */
  shareResults: 9,
  /** The table `nodes` keeps tools, so that the cached results of offline nodes are found. */
  offlinePlatforms: 9,
  /** A failure with `isFinal` is not retried. */
  finalFailures: 9,
  /** Members answer the query `runStarter`, so that a task can start a job. */
  childJobs: 9,
  /** A run that does not fit on the nodes keeps each item's files only until it is delivered. */
  streams: 9,
  /** Workers read the error messages of a module's dependencies at any length. */
  longFailures: 9,
  /** A run whose effectful module was stopped for a duplicate ends if that duplicate fails. */
  stoppedEffects: 9,

  /** A marker of `skein exec` tells which results on a share are finished. */
  shareMarkers: 10,
  /** The leader fails a list whose run has filled all nodes, and cannot stream. */
  outOfSpace: 10,
  /** A merge waits for the source's leader even if that has an old session in the target. */
  staleSenders: 10,
  /** The only voter leaves its cell if its log lacks a term that it began itself. */
  forgottenTerms: 10,
  /** A module that runs again keeps the status of a failed or skipped ancestor. */
  rebuildStatuses: 10,
  /** A module that has run in a merged cell is not claimed ahead. */
  mergedLosses: 10,
  /** A job's delay ends by the cluster's wall clock. */
  wallDelays: 10,
  /** The queue of one task can be paused. */
  taskPauses: 10,
  /** A cell records which failures have been repaired, so that a rerun can skip them. */
  repairs: 10,
  /** A trigger can give its accepted jobs new code, and jobs record their versions. */
  jobUpdates: 10,
  /** A job that cannot start soon is stored as a record. */
  storedJobs: 10,
  /** A trigger can keep the keys of its callers for a stated time. */
  keptKeys: 10,
  /** An upgrade from below level 6 records triggers' results in the same order on every member. */
  orderedResults: 10,
};

export type Feature = keyof typeof featureLevels;

/** Whether a cell or a node at this level has a feature. */
export function supports(level: number, feature: Feature): boolean {
  return level >= featureLevels[feature];
}

/**
 * The sentences that the reducer stores in the state: notes, reasons and error messages.
 *
 * `stored` is part of the snapshot format and of the state hash, so it must never change. Logs of
 * released versions have to replay to the same bytes. `shown` is the wording that users see, and
 * can be improved at any time; it defaults to `stored`. `sentences.ts` fills in and translates both.
 *
 * `{name}` is a placeholder. One that is named after a kind (`{note}`, `{reason}`, `{loss}` or
 * `{error}`) holds another sentence of that kind, which is translated too.
 */

/** Module notes, which explain why a module is in its current phase. */
export const notes = {
  declined: {
    stored: 'the node had no room for it',
    shown: 'requeued because its node was stopping or could not run it',
  },
  shareLost: {
    stored: 'its node lost a share: {why}',
    shown: 'requeued because its node lost a share: {why}',
  },
  noSpace: { stored: 'requeued because its node lacks disk space: {why}' },
  roundEnded: { stored: 'requeued for its next round of results' },
  shareFull: { stored: 'the share is full' },
  released: { stored: 'the node handed it back', shown: 'requeued by its node' },
  contactLost: { stored: 'lost contact with its node' },
  fenced: {
    stored: 'its node lost contact and stopped it',
    shown: 'stopped by its node, which lost contact with the leader',
  },
  nodeLost: { stored: 'node {node} was lost' },
  nodeLossCounted: {
    stored: '{note} (loss {losses} of {max})',
    shown: '{note} (node losses for this module: {losses}; it fails at {max})',
  },
  notRunning: {
    stored: 'node {node} does not execute it any more',
    shown: 'node {node} is no longer running it',
  },
  reconnected: { stored: 'its node came back', shown: 'its node reconnected' },
  poisoned: {
    stored: 'POISON: it is not tried again',
    shown: 'POISON: the module will not be retried',
  },
  retryExcluded: {
    stored: '{code}: `retry` says not to try again after this',
    shown: '{code}: not retried, because `retry` excludes this failure',
  },
  finalFailure: { stored: '{code}: not retried, because this failure is final' },
  postponed: { stored: 'postponed by RetryLater for {delayMs} ms' },
  retrying: {
    stored: 'attempt {attempt} of {attempts} failed ({code}), next one in {waitMs} ms',
    shown: 'attempt {attempt} of {attempts} failed ({code}), retrying in {waitMs} ms',
  },
  retryingWithMemory: {
    stored:
      'attempt {attempt} of {attempts} failed ({code}), next one in {waitMs} ms with {memory} of memory',
    shown:
      'attempt {attempt} of {attempts} failed ({code}), retrying in {waitMs} ms with {memory} of memory',
  },
  inputMissing: { stored: 'an input could not be fetched' },
  conditionPending: { stored: 'its `if` is evaluated', shown: 'evaluating its `if` condition' },
  conditionFalse: { stored: 'its `if` is false' },
  conditionFalseWithText: { stored: 'its `if` is false: {condition}' },
  /** This is `conditionFalseWithText` with the condition that `skein/tasks` generates. */
  taskConditionFalse: {
    stored:
      "its `if` is false: !failure() && !cancelled() && needs['{task}:if'].outputs['value'] == true",
    shown: '{task}:if did not return true',
  },
  conditionFalseForAll: { stored: 'its `if` is false for each item' },
  unplaceable: { stored: 'no node can run it: it needs {lacks}' },
  dependencyFailed: { stored: 'needs {module}, which failed' },
  dependencyEnded: { stored: 'needs {module}, which was {phase}' },
  dependencyRanAnyway: {
    stored:
      'needs {module}, which was executed in spite of a failure or a skipped module before it',
    shown: 'needs {module}, which ran although an earlier module failed or was skipped',
  },
  inputRemoved: { stored: 'the command removed its input {path}' },
  failFast: { stored: '{module} failed (fail-fast)' },
  warning: { stored: 'warning: {warning}' },
  withWarning: { stored: '{note}; warning: {warning}' },
  failedValuesUnset: {
    stored: '{differences}; choose with `failed-values: include` or `failed-values: omit`',
  },
  valuesOmitted: { stored: 'it did not get the values of {source}' },
  valuesIncluded: { stored: 'it got the values of {source}' },
  failedItemsOf: { stored: 'the failed items of {module} ({count} of {total})' },
  failedDependency: { stored: 'the failed module {module}' },
  noFilesKept: { stored: 'its inputs lack the files of {modules}, which kept none' },
  firstAndOthers: { stored: '{first} and {count} more' },
  inputsIncomplete: { stored: 'its inputs are incomplete: {losses}' },
  imageDoubtful: { stored: 'image {image} may be outdated: {why}' },
  valueLoses: { stored: 'in the return value, {losses}' },
  unhandledError: { stored: 'unhandled error {when}: {why}' },
  filesRemain: { stored: 'files of an earlier result remain: {files}; {advice}' },
  sharedInstalls: {
    stored:
      'despite `home: temporary`, what pip and npm install on an older node stays there for other modules; upgrade Skein on {node}',
  },
  noFixedPath: {
    stored:
      'despite `fixed-path`, it did not run in /skein/work, so tools that compare paths may lose results; that needs Linux with user namespaces and Skein 0.7 on {node}',
  },
  untypedNode: { stored: 'its node turns a number such as 1.0 into 1; upgrade Skein on {node}' },
  untypedResult: {
    stored:
      'an older version made this result, and stored any float such as 1.0 as 1; if that matters, run once with --no-cache',
  },
  untypedRun: {
    stored:
      'until all nodes and clients are upgraded and the pipeline is submitted or registered again, Python gets an integer for {value}',
  },
  listEmpty: { stored: 'its list is empty', shown: 'its `foreach` list is empty' },
  runCancelled: { stored: 'the run was cancelled' },
  runCancelledFor: { stored: 'the run was cancelled: {reason}' },
  runCancelledAgain: {
    stored: 'the run was cancelled once more',
    shown: 'the run was cancelled a second time, which stopped its clean-up',
  },
  runFailed: { stored: 'the run failed: {reason}' },
  cached: {
    stored: 'cached: its result is that of run {run}',
    shown: 'cached: reused the result of run {run}',
  },
  rebuilding: { stored: 'runs again: {loss}', shown: 'running again because {loss}' },
  rebuildingItem: {
    stored: '{item} runs again: {loss}',
    shown: '{item} is running again because {loss}',
  },
  awaitingRebuild: {
    stored: 'waits for {module}, which runs again',
    shown: 'waiting for {module}, which is running again',
  },
  awaitingWave: {
    stored: 'an earlier wave is open again',
    shown: 'waiting for a module of an earlier wave that is running again',
  },
  awaitingMergedNode: {
    stored: 'its node comes over from another cell, and may still execute it',
    shown: 'waiting for its node to rejoin after a partition; the node may still be running it',
  },
  ranElsewhere: {
    stored: 'executed while the cluster was in two parts',
    shown: 'ran on the other side of a partition',
  },
  ranTwice: {
    stored: 'executed twice, also on {node}: the cluster was in two parts',
    shown: 'ran twice during a partition, also on {node}',
  },
  usedResultDiscarded: {
    stored:
      '{module} may have used another result of {input}, which differed between the sides of a partition',
  },
  itemsDiscarded: {
    stored:
      '{module} had another list on one side of a partition; the results of its items are not recorded ({count} of {total} had started)',
  },
  nodeOffline: { stored: 'node {node} is offline' },
  nodeOfflineUnknown: { stored: 'node {node} is offline, and may meet the requirements' },
  nodeAsleep: { stored: 'node {node} is asleep' },
  nodeDrained: { stored: 'node {node} is drained' },
  nodeWithoutSlots: { stored: 'node {node} has no CPU slots' },
  nodeRemoved: { stored: 'node {node} is no longer in the cluster' },
  nodeUnfit: { stored: 'node {node} cannot run it without {lacks}' },
  nodeUnmatched: { stored: 'node {node} does not match: it lacks {lacks}' },
  nodesSkipped: { stored: '{count} of {total} nodes could not run it: {nodes}' },
  noMatchingNode: { stored: 'no node meets its requirements' },
  noNodeRan: { stored: 'it ran on no node: {reasons}' },
  nodeFailedElsewhere: {
    stored: 'skipped as offline, but it ran and failed on {node} on the other side of a partition',
  },
  rowsSkipped: { stored: 'without {count} of {total} items, whose earlier rows did not succeed' },
  rowsNotPublished: { stored: 'this run has published nothing for {rows}' },
  nodesLeftOut: {
    stored: 'no result is recorded for {nodes}, which only one side of a partition listed',
  },
  succeededElsewhere: {
    stored: 'succeeded during a partition, while the other side recorded it as {phase}',
  },
  succeededElsewhereOn: {
    stored: 'succeeded on {node} during a partition, while the other side recorded it as {phase}',
  },
  approved: { stored: 'approved by {by}' },
  rejected: { stored: 'rejected by {by}' },
  signalled: { stored: 'event {event} was sent by {by}' },
  askedAgain: { stored: 'needs approval again because {module} is being rebuilt' },
  keepsRestarting: {
    stored:
      'it keeps restarting from the beginning, because its nodes stop it within {seconds} s; give it a `checkpoint`, or a node or allocation that lasts longer',
  },
  resultRenamed: {
    stored: 'an unfinished execution had left {file}, which was renamed to {name}',
  },
  resultDoubtful: {
    stored:
      'the command found {file}, which an unfinished command may have left, so check that it is complete',
  },
  filesDoubtful: { stored: 'the files that it wrote may be incomplete, because {why}' },
  resultsMayNotFit: {
    stored:
      'the results of all items may take {expected}, but the nodes have {capacity} for files; the run fails if they fill up',
  },
  triggerPaused: { stored: 'it starts when its trigger is resumed' },
} as const;

/** The reasons why a run failed or was cancelled. */
export const reasons = {
  cancelled: { stored: 'cancelled' },
  replaced: { stored: 'replaced by run {run} of group {group}' },
  debounced: { stored: 'replaced by run {run}, which has the same `debounce` key' },
  approvalReplaced: { stored: 'a newer run asks for the approval of this pull request' },
  commitOvertaken: {
    stored:
      'run {run} started during a partition, and its commit may be newer; resume this run only if its effects are still wanted',
  },
  pullRequestClosed: { stored: 'the pull request was closed' },
  repositoryUnfollowed: { stored: 'the repository is no longer followed' },
  replacedByTrigger: { stored: 'replaced by run {run} of the same trigger' },
  overtaken: {
    stored: 'replaced by run {run} of group {group}, which is newer and started during a partition',
  },
  duplicate: {
    stored: 'the same request is run {run}',
    shown: 'duplicate of run {run}, which has the same request key',
  },
  overtakenByClock: {
    stored:
      'replaced by run {run} of group {group} after a partition; only the clocks of the two sides say that it is newer, by {seconds} s, so check which run should be last',
  },
  duplicateRemoved: {
    stored: 'the same request is run where the rest of the cluster was',
    shown: 'duplicate of a run on the other side of a partition',
  },
  duplicateCancelled: { stored: 'its duplicate was cancelled: {reason}' },
  replacedByRerun: { stored: 'its request was rerun as {run}' },
  effectRanElsewhere: {
    stored:
      'a partition hid an effectful module of run {run} from its rerun; check both runs, then resume or cancel this one',
  },
  timeWithdrawn: {
    stored: 'its trigger had been paused, rescheduled or removed on the other side of a partition',
  },
  triggerPausedElsewhere: {
    stored: 'its trigger had been paused on the other side of a partition',
  },
  mayBeRemoved: {
    stored:
      'it may have finished long ago on the other side of a partition; check, then resume or cancel it',
  },
  removedElsewhere: {
    stored: 'it ended where the rest of the cluster was, and was removed there',
    shown: 'it finished on the other side of a partition and was removed there',
  },
  lostEffectful: {
    stored: 'OUTPUT_LOST: {loss}, and {module} is effectful: it is not run again',
    shown: 'OUTPUT_LOST: {loss}, and {module} cannot run again because it is effectful',
  },
  lostTooOften: {
    stored: 'OUTPUT_LOST: {loss}, for the {times}th time',
    shown: 'OUTPUT_LOST: {loss} for the {times}th time',
  },
  lostDependency: {
    stored: 'OUTPUT_LOST: {loss}, and {module}, which it needs, was made again and did not succeed',
    shown: 'OUTPUT_LOST: {loss}, and its dependency {module} did not succeed when it ran again',
  },
  rejectedElsewhere: {
    stored: 'MODULE_REJECTED: on the other side of a partition, {module} was {note}',
  },
  approvedElsewhere: {
    stored: 'OUTPUT_LOST: {module} was approved for a result of {input} that a merge has discarded',
  },
  valuesDroppedElsewhere: {
    stored:
      'OUTPUT_LOST: {module} depends on {input}, whose output values were dropped when the run ended on the other side of a partition',
  },
  deadlinePassed: {
    stored: 'RUN_DEADLINE: the run did not finish within its deadline of {seconds} s',
  },
  packagesDiffer: {
    stored:
      'PACKAGES_CONFLICT: the two sides of a partition used different versions of the packages {packages}',
  },
  imagesDiffer: {
    stored:
      'IMAGE_CONFLICT: {image} changed during a partition, and the two sides used different images',
  },
  lostLeftOver: {
    stored: 'OUTPUT_LOST: {loss}, and {module} has already failed; a rerun will rebuild the files',
  },
  lostAfterApproval: {
    stored: 'OUTPUT_LOST: {loss}, and rebuilt outputs would bypass the approval {module}',
  },
  replacedBehindApproval: {
    stored: 'replaced by run {run} of group {group}, while run {holder} waits for approval',
  },
} as const;

/** Descriptions of lost outputs, which notes and reasons quote. */
export const losses = {
  notOnShare: { stored: 'the published files of {module} are no longer on the share' },
  outputLost: {
    stored: 'output {outputs} of {module} is lost',
    shown: 'output {outputs} of {module} was lost',
  },
  outputLostWith: {
    stored: 'output {outputs} of {module} ({nodes} had it) is lost',
    shown: 'output {outputs} of {module} (stored on {nodes}) was lost',
  },
  outputsLost: {
    stored: 'outputs {outputs} of {module} are lost',
    shown: 'outputs {outputs} of {module} were lost',
  },
  outputsLostWith: {
    stored: 'outputs {outputs} of {module} ({nodes} had them) are lost',
    shown: 'outputs {outputs} of {module} (stored on {nodes}) were lost',
  },
} as const;

/** Messages of errors that the reducer raises. Many also become the note of the module. */
export const errors = {
  leftUnpublished: { stored: '{loss}; run the pipeline again to make them' },
  publisherFailed: {
    stored: '{module} has failed, and the nodes have no space to keep the results',
  },
  failed: { stored: '{module} failed' },
  failedWithCode: { stored: '{module} failed: {code}' },
  andMore: { stored: '{first}, and {count} more' },
  noReason: { stored: 'no reason was given' },
  poison: {
    stored: '{count} nodes were lost while they executed this module',
    shown: '{count} nodes were lost while running this module',
  },
  timedOut: {
    stored: 'no result after its timeout of {timeoutMs} ms',
    shown: 'no result arrived within the timeout of {timeoutMs} ms',
  },
  packagesChanged: { stored: 'it ran with other package versions than those that the run uses' },
  imageChanged: { stored: 'it ran in another image than the one that the run uses for {image}' },
  inputsChanged: {
    stored: 'what it takes was made again while it was executed, and is not the same',
    shown: 'its inputs were rebuilt while it was running, and have changed',
  },
  conditionInvalid: {
    stored: 'nobody can read the answer',
    shown: 'the leader sent an invalid result for its `if` condition',
  },
  outputNameInvalid: {
    stored: 'the name of an output has over {max} characters or is not text',
    shown: 'an output name is longer than {max} characters or is not valid Unicode',
  },
  outputInvalid: { stored: 'output {output}: {problem}' },
  outputTooLarge: {
    stored: 'output {output} has {bytes} bytes, at most {max} are allowed',
    shown: 'output {output} is {bytes} bytes; the limit is {max}',
  },
  outputsTooLarge: {
    stored: 'the outputs have {bytes} bytes, at most {max} are allowed',
    shown: 'the outputs total {bytes} bytes; the limit is {max}',
  },
  runOutputsTooLarge: {
    stored: 'the outputs of this run have more than {max} bytes',
    shown: 'the outputs of this run exceed the limit of {max} bytes',
  },
  fileOutputsMiscounted: {
    stored: '{reported} outputs with files were reported, {declared} are declared',
    shown: 'the node reported {reported} file outputs, but the module declares {declared}',
  },
  fileOutputMissing: {
    stored: 'output {output} was not reported',
    shown: 'the node did not report output {output}',
  },
  fileOutputInvalid: {
    stored: 'what was reported of output {output} cannot be kept',
    shown: 'the node reported an invalid file reference for output {output}',
  },
  digestsInvalid: {
    stored: 'the digests of output {output} are not those of its files',
    shown: 'the digests of output {output} do not match its files',
  },
  listTooLong: {
    stored: 'its list has {count} items, at most {max} are allowed',
    shown: 'its `foreach` list has {count} items; the limit is {max}',
  },
  listExceedsCell: {
    stored: 'its list has {count} items, and live runs would have more than {max} modules',
    shown:
      'its `foreach` list has {count} items, which would exceed the limit of {max} modules in all active runs',
  },
  listExceedsRun: {
    stored: 'its list has {count} items, and the run would have more than {max} modules',
    shown:
      'its `foreach` list has {count} items, which would exceed the limit of {max} modules in a run',
  },
  listChanged: {
    stored: 'its list had {before} items, and has {count} after it was made again',
    shown: 'its `foreach` list had {before} items, but has {count} after being rebuilt',
  },
  listBroken: {
    stored: 'its list had {before} items, and cannot be used: {error} after it was made again',
    shown: 'its `foreach` list had {before} items, but is invalid after being rebuilt: {error}',
  },
  listLengthsDiffer: {
    stored:
      'its list has {count} items, and had {other} where the cluster was in two parts; some of those were executed',
    shown:
      'its `foreach` list has {count} items, but had {other} on the other side of a partition, where some of them ran',
  },
  listsDiffer: {
    stored:
      'the two sides of a partition computed different lists, and items of the other list were executed',
  },
  listMissing: {
    stored: 'there is no output {output} of {module}: it gave no values',
    shown: '{module} did not set output {output}, or any other output',
  },
  listMissingAmong: {
    stored: 'there is no output {output} of {module}: it gave {names}',
    shown: '{module} did not set output {output}; it set {names}',
  },
  notList: { stored: 'output {output} of {module} is not a list' },
  listNotJson: {
    stored: 'output {output} of {module} is text that is not JSON, and not a list',
    shown: 'output {output} of {module} must be a JSON list, but is not valid JSON',
  },
  listInvalid: { stored: 'output {output} of {module}: {problem}' },
  matrixNotJson: {
    stored: 'output {output} of {module} is text that is not JSON, and not a matrix',
    shown: 'output {output} of {module} must be a JSON matrix, but is not valid JSON',
  },
  matrixInvalid: { stored: 'the matrix in output {output} of {module} {problem}' },
  effectNotRepeated: {
    stored:
      'its result from run {run} cannot be reused, and it is effectful; name it in `--rerun` to repeat it',
    shown:
      'its result from run {run} cannot be reused, and it is effectful; name it in `--rerun` to repeat it, or in `--module` of `skein runs rerun`',
  },
  unanswered: { stored: 'nobody answered within the timeout of {timeoutMs} ms' },
  workerReleased: { stored: 'requeued because worker {worker} did not receive it or was removed' },
  workerLost: { stored: 'worker {worker} went silent or dropped it' },
  awaitingWorker: { stored: 'waiting for worker {worker}, which may still be running it' },
  rejectedFor: { stored: 'rejected by {by}: {comment}' },
  poisonAtMemoryLimit: {
    stored:
      '{count} nodes were lost while running this module; it probably exceeded the memory limit of {limit} on {node}, which kills the whole container; raise that limit, or make the module use less memory',
  },
} as const;

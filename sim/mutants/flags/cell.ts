/**
 * Test-only switches that each break one rule of the reducer, as described in `breaks`. The
 * simulator must detect every one (`npm run sim:mutants`). They are passed in through the hooks,
 * and the build removes them. See src/core/cell/README.md and src/core/cell/merge/DESIGN.md.
 */
export const cellMutants = [
  {
    name: 'gpus-not-held',
    rule: 'claims: GPUs',
    breaks: 'Small modules take each GPU that becomes free, so a large request starves.',
  },
  {
    name: 'suspect-not-alone',
    rule: 'claims: suspects',
    breaks: 'A module that was lost twice shares its node, so its neighbours fail with it.',
  },
  {
    name: 'suspect-holds-no-node',
    rule: 'claims: suspects',
    breaks: 'No node is emptied for a module that must run alone, so it starves.',
  },
  {
    name: 'queue-kept-in-pause',
    rule: 'claims: claims ahead',
    breaks: 'Queued claims are not recalled when their run or the queue is paused.',
  },
  {
    name: 'queue-ignores-priority',
    rule: 'claims: claims ahead',
    breaks: 'Queued claims do not yield to a waiting module of a higher priority.',
  },
  {
    name: 'queue-not-taken-over',
    rule: 'claims: claims ahead',
    breaks: 'An idle node does not take over the queued claims of a busy one.',
  },
  {
    name: 'slot-limit-per-run',
    rule: 'claims: users',
    breaks: 'The slot limit of a token applies to each of its runs, and not to all together.',
  },
  {
    name: 'shares-per-run',
    rule: 'claims: users',
    breaks: 'Slots are shared among runs, so a user with more runs gets more of them.',
  },
  {
    name: 'aging-ignores-users',
    rule: 'claims: users',
    breaks: 'The waiting runs of a user who holds slots age past the runs of other users.',
  },
  {
    name: 'queue-ignores-users',
    rule: 'claims: users',
    breaks: 'Queued claims do not yield to the waiting modules of another user.',
  },
  {
    name: 'queued-loss-counted',
    rule: 'claims: claims ahead',
    breaks: 'The loss of a node counts against the modules that only waited in its queue.',
  },
  {
    name: 'long-module-queued',
    rule: 'claims: claims ahead',
    breaks: 'Modules are claimed ahead however long they take.',
  },
  {
    name: 'answer-taken-apart',
    rule: 'claims: waits',
    breaks: 'Both sides of a partition take answers and let waits time out.',
  },
  {
    name: 'ambiguous-approver-accepted',
    rule: 'claims: waits',
    breaks: 'A token counts as an approver although another one has the same name.',
  },
  {
    name: 'audit-log-not-merged',
    rule: 'merges: tables',
    breaks: 'A merge imports writes without their audit entries.',
  },
  {
    name: 'refused-write-audited',
    rule: 'claims: writes',
    breaks: 'A write that the reducer refuses gets an audit entry.',
  },
  {
    name: 'token-limits-not-merged',
    rule: 'merges: tables',
    breaks: 'A merge keeps one copy of a token, whatever the limits of the other.',
  },
  {
    name: 'early-approval-taken',
    rule: 'claims: waits',
    breaks: 'An approval that comes before its wait is taken.',
  },
  {
    name: 'early-event-dropped',
    rule: 'claims: waits',
    breaks: 'An event that comes before its wait is acknowledged but not kept.',
  },
  {
    name: 'second-answer-accepted',
    rule: 'claims: waits',
    breaks: 'An answer that contradicts the first one is acknowledged.',
  },
  {
    name: 'rejection-not-merged',
    rule: 'claims: waits',
    breaks: 'A merge ignores a rejection on the other side.',
  },
  {
    name: 'approval-outlives-inputs',
    rule: 'claims: waits',
    breaks: 'An approval still counts after its inputs were rebuilt.',
  },
  {
    name: 'cache-ignores-images',
    rule: 'claims: images',
    breaks: 'A cached result is reused after the tag of its image has moved.',
  },
  {
    name: 'foreign-image-accepted',
    rule: 'claims: images',
    breaks: 'A result counts although it was made with an image that the run has not pinned.',
  },
  {
    name: 'mixed-images-merged',
    rule: 'claims: images',
    breaks: 'A run continues after a merge with results from two images of one name.',
  },
  {
    name: 'missing-secret-accepted',
    rule: 'secrets',
    breaks: 'A run is accepted although a secret that it names does not exist.',
  },
  {
    name: 'cache-ignores-secrets',
    rule: 'secrets',
    breaks: 'A cached result is reused after a secret of its module has changed.',
  },
  {
    name: 'runner-trigger-trusted',
    rule: 'secrets',
    breaks: 'A trigger that a runner has written gets limited secrets.',
  },
  {
    name: 'claimed-trigger-trusted',
    rule: 'secrets',
    breaks: 'A submitted spec that claims to come from a trigger gets its limited secrets.',
  },
  {
    name: 'merge-loosens-secret-limit',
    rule: 'secrets',
    breaks: 'The limit of a secret is lost to a concurrent change that wins the merge.',
  },
  {
    name: 'reseal-counts-as-write',
    rule: 'secrets',
    breaks: 'Resealing counts as a write, so an old value can replace a newer one.',
  },
  {
    name: 'removed-secret-returns',
    rule: 'secrets',
    breaks: 'A merge ignores that the other side has removed a secret.',
  },
  {
    name: 'tombstones-dropped',
    rule: 'merges: tables',
    breaks:
      'A deletion from a replicated table leaves no tombstone, so a merge brings the row back.',
  },
  {
    name: 'notification-id-of-cell',
    rule: 'notifications',
    breaks: 'The ID of a notification depends on the cell, so partitioned cells use different IDs.',
  },
  {
    name: 'failed-delivery-hidden',
    rule: 'notifications',
    breaks: 'A notification is given up without recording a delivery problem.',
  },
  {
    name: 'cancel-notified',
    rule: 'notifications',
    breaks: 'A cancelled run is notified as a failure.',
  },
  {
    name: 'refused-run-not-notified',
    rule: 'notifications',
    breaks: 'A trigger whose run is refused owes no failure notification.',
  },
  {
    name: 'missed-time-not-notified',
    rule: 'notifications',
    breaks: 'A scheduled time that was missed owes no notification.',
  },
  {
    name: 'blocked-schedule-not-notified',
    rule: 'notifications',
    breaks:
      'Occasions that are skipped or replaced because of an unfinished run owe no notification.',
  },
  {
    name: 'separate-work-suppressed',
    rule: 'notifications',
    breaks: 'The failure of one file, tag or delivery suppresses that of another.',
  },
  {
    name: 'new-commit-suppressed',
    rule: 'notifications',
    breaks: 'The failure of one commit suppresses that of the next on its branch.',
  },
  {
    name: 'burst-not-summarised',
    rule: 'notifications',
    breaks: 'The failures that a burst leaves out are never reported.',
  },
  {
    name: 'returning-problem-not-notified',
    rule: 'notifications',
    breaks: 'A problem of a trigger that has ended and returned is not notified again.',
  },
  {
    name: 'drained-node-fits',
    rule: 'notifications',
    breaks: 'A module that only drained nodes could run is not reported.',
  },
  {
    name: 'unwatched-not-notified',
    rule: 'notifications',
    breaks: 'A directory that no node watches causes no notification.',
  },
  {
    name: 'trigger-alert-repeated',
    rule: 'notifications',
    breaks: 'Each record of a problem of a trigger counts as a new problem.',
  },
  {
    name: 'offline-nodes-forgotten',
    rule: 'merges: tables',
    breaks: 'A node is no longer listed once its session has ended.',
  },
  {
    name: 'rows-do-not-establish',
    rule: 'merges: tables',
    breaks: 'A cell that has table rows but no runs is wiped when it meets another one.',
  },
  {
    name: 'run-pauses-not-merged',
    rule: 'merges: tables',
    breaks: 'A merge ignores the resumes of a run on the other side.',
  },
  {
    name: 'resent-write-applied',
    rule: 'claims: writes',
    breaks: 'A write that is sent twice is applied twice.',
  },
  {
    name: 'foreign-success-dropped',
    rule: 'merges: results',
    breaks: 'A module that succeeded on the other side stays cancelled or skipped.',
  },
  {
    name: 'cancel-not-recorded',
    rule: 'merges: tables',
    breaks: "A user's cancel is stored only in the run that it names, and misses its duplicates.",
  },
  {
    name: 'duplicate-not-held',
    rule: 'merges: duplicates',
    breaks: 'Two live runs of one request both start modules.',
  },
  {
    name: 'failure-ends-duplicate',
    rule: 'merges: duplicates',
    breaks: 'Any failure of a run cancels its duplicates.',
  },
  {
    name: 'duplicate-repeats-effect',
    rule: 'merges: duplicates',
    breaks: 'A run repeats the effect of its failed duplicate.',
  },
  {
    name: 'duplicate-repeats-cleanup',
    rule: 'merges: duplicates',
    breaks: 'Each run of a cancelled request runs its effectful cleanup.',
  },
  {
    name: 'unfenced-worker-gets-duplicate',
    rule: 'merges: duplicates',
    breaks: 'A worker without fences gets work that it may still report for a duplicate.',
  },
  {
    name: 'reused-key-is-duplicate',
    rule: 'merges: duplicates',
    breaks: 'A request that reuses a forgotten key shares the fate of the earlier one.',
  },
  {
    name: 'stalled-merge-keeps-group',
    rule: 'merges: groups',
    breaks: 'An imported run blocks its group until its source returns.',
  },
  {
    name: 'passed-run-continues',
    rule: 'merges: groups',
    breaks: 'A run of a stalled merge stays live after a newer run has started.',
  },
  {
    name: 'passed-run-stays-last',
    rule: 'merges: groups',
    breaks: 'A run does not get its place back when its stalled merge ends.',
  },
  {
    name: 'note-codes-dropped',
    rule: 'claims: cache',
    breaks: 'A note loses its codes, so a rerun repeats an effect that a resume refused.',
  },
  {
    name: 'cleanup-before-record',
    rule: 'merges: duplicates',
    breaks: 'An effectful cleanup starts before the record of the cancelled duplicate arrives.',
  },
  {
    name: 'live-duplicate-continues',
    rule: 'merges: duplicates',
    breaks: 'A live run continues although its duplicate has succeeded on the other side.',
  },
  {
    name: 'imported-run-goes-last',
    rule: 'merges: groups',
    breaks: 'An imported run goes to the end of its concurrency group, even if it has started.',
  },
  {
    name: 'overtaken-run-continues',
    rule: 'merges: groups',
    breaks: 'An older run of a concurrency group starts after a newer one has published.',
  },
  {
    name: 'key-from-run-id',
    rule: 'claims: idempotency',
    breaks:
      'The idempotency key is derived from the id of the run, so it differs between duplicates.',
  },
  {
    name: 'rivals-ignored',
    rule: 'merges: diverged cells',
    breaks: 'An effectful module is claimed although a diverged cell may still be running it.',
  },
  {
    name: 'foreign-times-kept',
    rule: 'merges: import',
    breaks: 'The timestamps of an imported run are not corrected for the clock of its source cell.',
  },
  {
    name: 'events-go-back',
    rule: 'merges: import',
    breaks: 'Event sequence numbers do not advance past those of a merged cell.',
  },
  {
    name: 'one-failure-ends-run',
    rule: 'merges: fate',
    breaks: 'A failure counts although the module is running or has succeeded in another cell.',
  },
  {
    name: 'cleaned-up-failure-overruled',
    rule: 'merges: fate',
    breaks: 'A run continues although an effectful cleanup has acted on its failure.',
  },
  {
    name: 'attempts-not-added',
    rule: 'merges: fate',
    breaks: 'The failed attempts of two cells do not use up the retries together.',
  },
  {
    name: 'rerun-not-recorded',
    rule: 'merges: fate',
    breaks: 'A failed run continues after a merge, although it has been rerun.',
  },
  {
    name: 'rerun-repeats-effect',
    rule: 'merges: fate',
    breaks: 'A rerun continues although its original has run an effect on the other side.',
  },
  {
    name: 'first-ending-kept',
    rule: 'merges: fate',
    breaks: 'A finished run keeps its phase, whatever the other cell knows.',
  },
  {
    name: 'effects-not-taken',
    rule: 'merges: import',
    breaks:
      'An effectful module that finished in another cell counts only if it had the same inputs.',
  },
  {
    name: 'merge-target-forgotten',
    rule: 'raft: previous log',
    breaks:
      'A node that continues from its previous log does not wait for the cell that imported its runs.',
  },
  {
    name: 'removal-forgotten',
    rule: 'merges: import',
    breaks: 'A removed run leaves no tombstone.',
  },
  {
    name: 'removed-run-stays',
    rule: 'merges: import',
    breaks: 'A merge target keeps its copy of a run that the source has removed.',
  },
  {
    name: 'removed-success-forgotten',
    rule: 'merges: import',
    breaks: 'A run continues although its duplicate succeeded and was removed.',
  },
  {
    name: 'retained-logs-expire',
    rule: 'retention',
    breaks: 'The logs of the last runs expire like other files, and are not repaired.',
  },
  {
    name: 'cached-files-expire',
    rule: 'retention',
    breaks: 'The artifacts of cached results expire like other files, despite `cache-age`.',
  },
  {
    name: 'merge-removes-kept-run',
    rule: 'retention',
    breaks: 'A merge removes a kept run that the other side has removed.',
  },
  {
    name: 'cancelled-key-forgotten',
    rule: 'retention',
    breaks: 'A stored job that is cancelled with its task leaves no trace of its ID.',
  },
  {
    name: 'failed-job-expires',
    rule: 'retention',
    breaks: 'A failed job expires like any other run, although nobody has repaired it.',
  },
  {
    name: 'merge-removes-failed-job',
    rule: 'retention',
    breaks: 'A merge removes a failed job because its copy has expired on the other side.',
  },
  {
    name: 'expiry-deletes-copies',
    rule: 'merges: import',
    breaks: 'A run that has expired on one side is removed on both, even if it is still running.',
  },
  {
    name: 'expired-runs-not-sent',
    rule: 'merges: import',
    breaks: 'A merge source omits unchanged runs that have expired in the target.',
  },
  {
    name: 'expired-effect-repeats',
    rule: 'merges: import',
    breaks: 'The live copy of an expired run continues with its effects.',
  },
  {
    name: 'stale-run-continues',
    rule: 'merges: import',
    breaks: 'A run from before the oldest tombstone is not paused by a merge.',
  },
  {
    name: 'rivals-left-behind',
    rule: 'merges: diverged cells',
    breaks:
      'A merge target does not wait for the diverged cells that the merge source was waiting for.',
  },
  {
    name: 'taken-id-shared',
    rule: 'restored disks',
    breaks: 'A merge takes a foreign run for the local one that has its id.',
  },
  {
    name: 'uncertain-ids-kept',
    rule: 'merges: takeover',
    breaks: 'A successor keeps run ids that its predecessor may have given to other runs.',
  },
  {
    name: 'twins-end-each-other',
    rule: 'merges: import',
    breaks: 'Two duplicate runs are each cancelled in favour of the other.',
  },
  {
    name: 'fences-not-spread',
    rule: 'merges: takeover',
    breaks: 'Two cells that continue from the same entry issue the same fences.',
  },
  {
    name: 'fences-not-raised',
    rule: 'merges: import',
    breaks: 'New claims of an imported run may get lower fences than its earlier claims.',
  },
  {
    name: 'triggered-work-not-held',
    rule: 'merges: diverged cells',
    breaks: 'The side that takes over starts jobs and scheduled times that the other side has too.',
  },
  {
    name: 'yield-ignored',
    rule: 'merges: diverged cells',
    breaks: 'A cell continues runs that it had left to a diverged cell.',
  },
  {
    name: 'stale-fence-accepted',
    rule: 'claims: fence',
    breaks:
      'A result is accepted with any fence, even an outdated one or one never issued for the module.',
  },
  {
    name: 'effectful-late-result',
    rule: 'claims: effectful',
    breaks:
      'A late result of an effectful module is accepted with an earlier fence, although another execution has started since.',
  },
  {
    name: 'effectful-released-early',
    rule: 'claims: effectful',
    breaks:
      'An effectful module goes to another node when the connection of its node closes, not when the session ends.',
  },
  {
    name: 'result-recorded-twice',
    rule: 'claims: results',
    breaks: 'A second result for a finished module overwrites the first one.',
  },
  {
    name: 'failure-counted-twice',
    rule: 'claims: results',
    breaks: 'The same failed execution, reported twice, counts as two attempts.',
  },
  {
    name: 'dedupe-off',
    rule: 'claims: request keys',
    breaks: 'Request keys are not checked, so a retried submit creates a second run.',
  },
  {
    name: 'dedupe-not-restored',
    rule: 'claims: request keys',
    breaks: 'Restoring a snapshot loses the request keys.',
  },
  {
    name: 'claim-before-needs',
    rule: 'planner readiness',
    breaks: 'A module is ready as soon as one of its dependencies has finished.',
  },
  {
    name: 'result-window-ignored',
    rule: 'streams: the window of results',
    breaks: 'Items start however many results wait for their receiver.',
  },
  {
    name: 'undelivered-inputs-spent',
    rule: 'streams: spent files',
    breaks: 'The inputs of the items in the window are dropped.',
  },
  {
    name: 'unpublished-results-spent',
    rule: 'streams: rounds',
    breaks: 'A round marks all finished items, including those that it has not published.',
  },
  {
    name: 'copies-not-demanded',
    rule: 'claims: copies',
    breaks: 'A result counts however few nodes have the files that it reports.',
  },
  {
    name: 'room-freed-twice',
    rule: 'claims: copies',
    breaks:
      'A claim that released its resources while its files were copied releases them again with its result.',
  },
  {
    name: 'invalidate-keeps-generation',
    rule: 'claims: lost artifacts',
    breaks: 'A module whose files were lost runs again without a new generation.',
  },
  {
    name: 'item-not-pinned',
    rule: 'claims: every node',
    breaks: "A node's item of `foreach: nodes` runs on any node with capacity.",
  },
  {
    name: 'offline-node-unlisted',
    rule: 'claims: every node',
    breaks: '`foreach: nodes` silently leaves out the nodes that are offline.',
  },
  {
    name: 'retry-anywhere',
    rule: 'planner placement',
    breaks: 'A retry goes to the emptiest node, even if the module failed there.',
  },
  {
    name: 'foresight-kept',
    rule: 'claims: plan on append',
    breaks:
      'The planner still counts a predicted result after it was applied, so a slot is freed twice.',
  },
  {
    name: 'checkpoint-ignores-inputs',
    rule: 'claims: lost artifacts',
    breaks:
      'A module resumes from its checkpoint although its inputs were rebuilt and have changed.',
  },
  {
    name: 'cache-ignores-inputs',
    rule: 'claims: cache',
    breaks: 'A cached result is reused for the same module with different inputs.',
  },
  {
    name: 'diverged-files-expire',
    rule: 'claims: files',
    breaks: 'The files of a finished run expire although it may be unfinished in a diverged cell.',
  },
  {
    name: 'cached-files-unconfirmed',
    rule: 'claims: cache',
    breaks:
      'A run ends before any node has confirmed that the files of a reused result still exist.',
  },
  {
    name: 'condition-ignored',
    rule: 'claims: conditions',
    breaks: 'A module starts once its dependencies have ended, even if its `if` is false.',
  },
  {
    name: 'clean-up-cancelled',
    rule: 'claims: conditions',
    breaks: 'A cancel also stops the clean-up modules.',
  },
  {
    name: 'import-unchecked',
    rule: 'restored disks',
    breaks: 'A merge source relies on an import that its restored target has forgotten.',
  },
  {
    name: 'task-pause-ignored',
    rule: 'claims: pause',
    breaks: 'The jobs of a paused task are claimed.',
  },
  {
    name: 'repair-gets-new-key',
    rule: 'reruns: repaired failures',
    breaks: 'A repair derives its idempotency keys from its own request.',
  },
  {
    name: 'started-job-forgotten',
    rule: 'reruns: repaired failures',
    breaks: 'A failed run does not remember the jobs that it has started.',
  },
  {
    name: 'repaired-run-rerun',
    rule: 'reruns: repaired failures',
    breaks: '`--skip-repaired` starts a rerun although another one has succeeded or is unfinished.',
  },
  {
    name: 'repair-not-recorded',
    rule: 'reruns: repaired failures',
    breaks: 'The cell forgets that a rerun has succeeded.',
  },
  {
    name: 'promoted-job-stays',
    rule: 'stored jobs: promotion',
    breaks: 'The record of a job remains after its promotion.',
  },
  {
    name: 'promoted-job-lost',
    rule: 'stored jobs: promotion',
    breaks: 'A promotion of several jobs deletes the last record without making its run.',
  },
  {
    name: 'job-of-batch-lost',
    rule: 'batches of jobs',
    breaks: 'The second job of a batch gets the answer of the first.',
  },
  {
    name: 'job-of-batch-repeated',
    rule: 'batches of jobs',
    breaks: 'The keys of the jobs in a batch are not looked up.',
  },
  {
    name: 'agreed-batch-renumbered',
    rule: 'batches of jobs',
    breaks: 'A takeover takes the agreed index for a run number, and so renames committed jobs.',
  },
  {
    name: 'stored-job-not-merged',
    rule: 'stored jobs: merges',
    breaks: 'A merge target acknowledges a stored job without importing it.',
  },
  {
    name: 'postponement-not-merged',
    rule: 'stored jobs: merges',
    breaks: 'A merge target ignores that the source has postponed a job that both have.',
  },
  {
    name: 'gone-job-kept',
    rule: 'stored jobs: merges',
    breaks: 'A merge target keeps the stored jobs that the source has seen and no longer has.',
  },
  {
    name: 'job-sent-before-terms',
    rule: 'stored jobs: merges',
    breaks: 'A merge source sends its stored jobs without the terms in which it accepted them.',
  },
  {
    name: 'gone-job-imported',
    rule: 'stored jobs: merges',
    breaks: 'A merge target imports a job that it has seen and no longer has.',
  },
] as const;

/** Mutants of the scheduling rules, which the reference model in test/core/cell must detect. */
export const policyMutants = [
  {
    name: 'limit-ignored',
    rule: 'claims: limits',
    breaks: 'A module is claimed although its limit is full.',
  },
  {
    name: 'limit-released-early',
    rule: 'claims: limits',
    breaks:
      'A permit is released as soon as its execution is asked to stop, or its node disconnects.',
  },
  {
    name: 'run-pause-ignored',
    rule: 'claims: pause',
    breaks: 'Modules of a paused run are claimed.',
  },
  {
    name: 'queue-pause-ignored',
    rule: 'claims: pause',
    breaks: 'Modules are claimed while the queue is paused.',
  },
  {
    name: 'parallel-ignored',
    rule: 'claims: parallelism',
    breaks: 'More modules of a run are claimed at a time than it allows.',
  },
  {
    name: 'barrier-ignored',
    rule: 'claims: barrier',
    breaks: 'A module of a run with a barrier begins before its wave.',
  },
  {
    name: 'group-ignored',
    rule: 'claims: groups',
    breaks: 'A run starts although another run of its group is in progress.',
  },
  {
    name: 'group-released-early',
    rule: 'claims: groups',
    breaks:
      'The next run of a group starts while executions of the previous run are still stopping.',
  },
  {
    name: 'fail-fast-ignored',
    rule: 'claims: foreach',
    breaks: 'When an item fails, the other items continue despite fail-fast.',
  },
  {
    name: 'hedge-unasked',
    rule: 'claims: hedging',
    breaks:
      'Modules that do not allow hedging are hedged, including effectful ones and those with limits.',
  },
  {
    name: 'hedge-without-end',
    rule: 'claims: hedging',
    breaks:
      'The surviving execution is hedged again, so a module whose executions keep failing never fails.',
  },
  {
    name: 'hedge-loser-goes-on',
    rule: 'claims: hedging',
    breaks: 'When one execution of a hedged module wins, the other one is not stopped.',
  },
  {
    name: 'hedge-failure-counted',
    rule: 'claims: hedging',
    breaks:
      'One failed execution of a hedged module ends the attempt, although the other is still running.',
  },
] as const;

/** The mutants of triggers. See src/features/triggers/DESIGN.md. */
export const triggerMutants = [
  {
    name: 'final-failure-retried',
    rule: 'claims: retries',
    breaks: 'A failure that a task has reported as final is retried.',
  },
  {
    name: 'withdrawn-time-runs',
    rule: 'triggers',
    breaks: 'A run continues although the other side had removed its trigger.',
  },
  {
    name: 'backfill-unbounded',
    rule: 'triggers',
    breaks: 'A backfill starts all its runs at once.',
  },
  {
    name: 'backfill-cancel-not-merged',
    rule: 'triggers',
    breaks: 'A merge revives a backfill that one side had cancelled.',
  },
  {
    name: 'merge-holds-schedules',
    rule: 'triggers',
    breaks: 'An interrupted merge holds the scheduled runs of its target.',
  },
  {
    name: 'removed-trigger-returns',
    rule: 'triggers',
    breaks: 'Removing a trigger leaves no tombstone, so a merge brings it back.',
  },
  {
    name: 'trigger-progress-not-merged',
    rule: 'triggers',
    breaks: 'A merge keeps the progress of only one side.',
  },
  {
    name: 'stale-edit-accepted',
    rule: 'triggers',
    breaks: 'An edit of a trigger overwrites a version that its sender has not seen.',
  },
  {
    name: 'edit-fires-the-past',
    rule: 'triggers',
    breaks: 'An edited schedule fires times from before the edit.',
  },
  {
    name: 'seen-files-not-merged',
    rule: 'triggers',
    breaks: 'A merge keeps the seen files of only one side.',
  },
  {
    name: 'seen-file-not-recorded',
    rule: 'triggers',
    breaks: 'The entry that starts the run of a file does not record the file as seen.',
  },
  {
    name: 'trigger-hold-ignored',
    rule: 'triggers',
    breaks: 'A restored trigger repeats an effect.',
  },
  {
    name: 'later-occasion-held',
    rule: 'triggers',
    breaks: 'A time or file from after a restore is held.',
  },
  {
    name: 'restored-run-blocks-trigger',
    rule: 'triggers',
    breaks: 'A run that a restore holds keeps later runs from starting.',
  },
  {
    name: 'restored-run-cleans-up',
    rule: 'triggers',
    breaks: 'Cancelling a run that a restore holds runs its clean-up.',
  },
  {
    name: 'paused-delivery-dropped',
    rule: 'triggers',
    breaks: 'A paused trigger drops a delivery.',
  },
  {
    name: 'merged-delivery-stays-paused',
    rule: 'triggers',
    breaks: 'A kept delivery still waits after the other side has resumed its trigger.',
  },
  {
    name: 'unprepared-delivery-has-no-run',
    rule: 'triggers',
    breaks: 'A delivery whose fetch keeps failing gets no failed run.',
  },
  { name: 'trigger-pause-ignored', rule: 'triggers', breaks: 'A paused schedule fires.' },
  {
    name: 'waiting-job-not-updated',
    rule: 'triggers',
    breaks: 'An accepted job keeps its code although its task was added with `--waiting`.',
  },
  {
    name: 'overlap-ignored',
    rule: 'triggers',
    breaks: 'A schedule with `overlap: skip` fires while its last run is unfinished.',
  },
  {
    name: 'withheld-delivery-fires',
    rule: 'triggers',
    breaks: 'A webhook delivery starts a run although its source has not been fetched.',
  },
  {
    name: 'trigger-queue-ignored',
    rule: 'triggers',
    breaks: 'A run with `overlap: queue` starts before the earlier one has ended.',
  },
  {
    name: 'handled-commit-rebuilt',
    rule: 'triggers',
    breaks: 'A commit that is reported again runs again.',
  },
  {
    name: 'unapproved-fork-runs',
    rule: 'triggers',
    breaks: "A fork's commit is built after a rejection or a cancel.",
  },
  {
    name: 'fork-gets-secrets',
    rule: 'triggers',
    breaks: "A fork's commit gets the secrets of the branches.",
  },
  {
    name: 'superseded-commit-runs',
    rule: 'triggers',
    breaks: 'A late delivery runs after a newer commit.',
  },
  {
    name: 'build-queue-not-merged',
    rule: 'triggers',
    breaks: 'A merge loses the commits that wait to be built.',
  },
  {
    name: 'newest-ref-sets-status',
    rule: 'triggers',
    breaks: "One branch's success hides another's failure at the same commit.",
  },
  {
    name: 'marker-hides-earlier-push',
    rule: 'triggers',
    breaks: 'A marked head skips the earlier pushes that the same poll has found.',
  },
  {
    name: 'handled-commit-is-verdict',
    rule: 'triggers',
    breaks: 'Path filters forget the changes of a skipped push.',
  },
  {
    name: 'problem-is-verdict',
    rule: 'triggers',
    breaks: 'Path filters forget the changes of a commit with an invalid file.',
  },
  {
    name: 'replaced-run-is-verdict',
    rule: 'triggers',
    breaks: 'Path filters forget the changes of a replaced run.',
  },
  {
    name: 'group-cancel-not-notified',
    rule: 'triggers',
    breaks: 'A concurrency group cancels the run of a push, and nobody is notified.',
  },
  {
    name: 'manual-run-replaces-push',
    rule: 'triggers',
    breaks: 'A manual build cancels the run of a push.',
  },
  {
    name: 'retarget-ignored',
    rule: 'triggers',
    breaks: 'A pull request does not run for its new base.',
  },
  {
    name: 'retarget-keeps-status',
    rule: 'triggers',
    breaks: 'A pull request stays green for a base that it has left.',
  },
  {
    name: 'failed-fetch-not-retried',
    rule: 'triggers',
    breaks: 'A ref forgets that the fetch of its last commit has given up.',
  },
  {
    name: 'poll-failure-not-notified',
    rule: 'triggers',
    breaks: 'A repository cannot be polled, and nobody is notified.',
  },
  {
    name: 'equal-triggers-both-fire',
    rule: 'triggers',
    breaks: 'Two equal triggers with one name both fire after a merge.',
  },
  {
    name: 'triggered-run-not-shared',
    rule: 'triggers',
    breaks: 'Both sides of a partition run the effectful modules of a scheduled run.',
  },
  {
    name: 'trigger-origin-local',
    rule: 'triggers',
    breaks: 'Each side of a partition gives a scheduled run its own ID.',
  },
] as const;

/** Mutants that scripted logs catch without a simulated cluster (test/core/cell/support/mutation.ts). */
export const reducerMutants = [
  {
    name: 'corrected-ending-unreported',
    rule: 'merges: fate',
    breaks: 'Neither receivers nor waiting clients learn how a merge has ended a run.',
  },
  {
    name: 'interim-ending-notified',
    rule: 'merges: fate',
    breaks: 'A failure is notified although the same merge takes it back.',
  },
  {
    name: 'used-result-dropped',
    rule: 'merges: fate',
    breaks: 'A run continues with another result than its effect has used.',
  },
  {
    name: 'used-result-unreported',
    rule: 'merges: fate',
    breaks: 'A result that an effect has used is discarded without a warning.',
  },
  {
    name: 'effect-stopped-for-result',
    rule: 'merges: fate',
    breaks: 'A running effect is stopped to keep the result that another has used.',
  },
  {
    name: 'returned-run-ordered-by-clock',
    rule: 'merges: concurrency groups',
    breaks: 'An expired run that a merge brings back cancels a newer run of its group.',
  },
  {
    name: 'further-result-dropped',
    rule: 'merges: fate',
    breaks: 'A cancelled run keeps the result with which it cannot complete.',
  },
  {
    name: 'unevaluable-inputs-kept',
    rule: 'merges: fate',
    breaks: 'A run continues with the result whose list could not be evaluated.',
  },
  {
    name: 'foreign-spec-dropped',
    rule: 'merges: fate',
    breaks: 'A failed run loses the spec that it needs to continue.',
  },
  {
    name: 'stopped-execution-forgotten',
    rule: 'merges: fate',
    breaks: 'An execution that a merge stopped overrules no later failure.',
  },
  {
    name: 'dropped-execution-revived',
    rule: 'merges: fate',
    breaks: 'A stale copy brings back an execution that has failed.',
  },
  {
    name: 'reopened-files-trusted',
    rule: 'merges: fate',
    breaks: 'A reopened run relies on reused files that may be gone.',
  },
  {
    name: 'rerun-original-reopened',
    rule: 'merges: reruns',
    breaks: 'A failed run is reopened although it was rerun.',
  },
  {
    name: 'rerun-interrupts-effect',
    rule: 'merges: reruns',
    breaks: 'A rerun stops an effect that its user did not know of.',
  },
  {
    name: 'paused-rerun-cleans-up',
    rule: 'merges: reruns',
    breaks:
      'A run that a merge paused cleans up after a failure, and undoes the work of the other run.',
  },
  {
    name: 'cancelled-rerun-not-recorded',
    rule: 'merges: reruns',
    breaks: 'The rerun of a cancelled run repeats an effect.',
  },
  {
    name: 'live-effect-known',
    rule: 'merges: reruns',
    breaks: 'A rerun stops and repeats the effect of a live duplicate.',
  },
  {
    name: 'facts-never-evicted',
    rule: 'merges: cancels and pauses',
    breaks: 'A table grows without limit.',
  },
  {
    name: 'live-fact-evicted',
    rule: 'merges: cancels and pauses',
    breaks: 'A full table drops the pause of a live run.',
  },
  {
    name: 'last-runs-expire',
    rule: 'retention',
    breaks: 'The last runs of a trigger expire like any others.',
  },
  {
    name: 'removed-run-awaited',
    rule: 'merges: removed runs',
    breaks: 'A wait for a removed run never ends.',
  },
  {
    name: 'unmerged-run-removed',
    rule: 'merges: removed runs',
    breaks: 'A wait fails for a run that a merge has yet to bring.',
  },
] as const;

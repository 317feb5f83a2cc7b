/**
 * Test-only switches that each break one rule of the reducer, as described in `breaks`. The
 * simulator must detect every one (`npm run sim:mutants`). They are passed in through the hooks,
 * and the build removes them. See docs/internals/claims.md and docs/internals/merges.md.
 */
export const cellMutants = [
  {
    name: 'tombstones-dropped',
    rule: '§7 tables',
    breaks:
      'A deletion from a replicated table leaves no tombstone, so a merge brings the row back.',
  },
  {
    name: 'rows-do-not-establish',
    rule: '§7 tables',
    breaks: 'A cell that has table rows but no runs is wiped when it meets another one.',
  },
  {
    name: 'run-pauses-not-merged',
    rule: '§7 tables',
    breaks: 'A merge ignores the pauses and resumes of a run on the other side.',
  },
  {
    name: 'resent-write-applied',
    rule: '§6 writes',
    breaks: 'A write that is sent twice is applied twice.',
  },
  {
    name: 'foreign-success-dropped',
    rule: '§7 results',
    breaks: 'A module that succeeded on the other side stays cancelled or skipped.',
  },
  {
    name: 'live-duplicate-continues',
    rule: '§7 duplicates',
    breaks: 'A live run continues although its duplicate has succeeded on the other side.',
  },
  {
    name: 'imported-run-goes-last',
    rule: '§7 groups',
    breaks: 'An imported run goes to the end of its concurrency group, even if it has started.',
  },
  {
    name: 'overtaken-run-continues',
    rule: '§7 groups',
    breaks: 'An older run of a concurrency group starts after a newer one has published.',
  },
  {
    name: 'key-from-run-id',
    rule: '§6 idempotency',
    breaks:
      'The idempotency key is derived from the id of the run, so it differs between duplicates.',
  },
  {
    name: 'rivals-ignored',
    rule: '§7 rivals',
    breaks:
      'An effectful module is claimed though another cell that has its run may still be led, and execute it.',
  },
  {
    name: 'foreign-times-kept',
    rule: '§7 adopt',
    breaks:
      'A run that comes from another cell keeps the times of that one, whatever its clock said.',
  },
  {
    name: 'events-go-back',
    rule: '§7 adopt',
    breaks:
      'The sequences of events are those of each cell by itself, also where cells have merged.',
  },
  {
    name: 'effects-not-taken',
    rule: '§7 adopt',
    breaks:
      'An effectful module that has ended in another cell counts only if it was made of the same as here.',
  },
  {
    name: 'merge-target-forgotten',
    rule: '§7 previous log',
    breaks:
      'A node that continues from its previous log does not wait for the cell that imported its runs.',
  },
  {
    name: 'rivals-left-behind',
    rule: '§7 rivals',
    breaks:
      'A cell that takes another one in does not wait for those that this one has waited for.',
  },
  {
    name: 'uncertain-ids-kept',
    rule: '§7 successor',
    breaks:
      'A successor calls runs by the ids of the old cell also where that may have given them to others.',
  },
  {
    name: 'twins-forgotten',
    rule: '§7 adopt',
    breaks: 'A run that was cancelled as a twin and removed goes on in a part that comes late.',
  },
  {
    name: 'twins-end-each-other',
    rule: '§7 adopt',
    breaks: 'A run is cancelled for the sake of its twin, which was cancelled for its sake.',
  },
  {
    name: 'fences-not-spread',
    rule: '§7 successor',
    breaks: 'Two parts that go on from the same entry give the same fences.',
  },
  {
    name: 'fences-not-raised',
    rule: '§7 adopt',
    breaks: 'Claims of a run that was taken in may get lower fences than it had.',
  },
  {
    name: 'yield-ignored',
    rule: '§7 rivals',
    breaks: 'Runs are gone on with that were left to another cell.',
  },
  {
    name: 'stale-fence-accepted',
    rule: '§6 fence',
    breaks:
      'A result counts under whatever fence it comes, also one that was never issued for that module or is not the last.',
  },
  {
    name: 'effectful-late-result',
    rule: '§6 effectful',
    breaks:
      'A late result of an effectful module is taken under an earlier fence, though another execution has begun since.',
  },
  {
    name: 'effectful-released-early',
    rule: '§6 effectful',
    breaks:
      'An effectful module goes to another node when the connection of its node closes, not when the session ends.',
  },
  {
    name: 'result-recorded-twice',
    rule: '§6 once',
    breaks: 'A second result of a module that is final is recorded over the first one.',
  },
  {
    name: 'failure-counted-twice',
    rule: '§6 once',
    breaks: 'The same failed execution, reported twice, counts as two attempts.',
  },
  {
    name: 'dedupe-off',
    rule: '§6 request keys',
    breaks: 'The table of request keys is not looked at: a retry makes a second run.',
  },
  {
    name: 'dedupe-not-restored',
    rule: '§6 request keys',
    breaks: 'A restored snapshot comes without the table of request keys.',
  },
  {
    name: 'claim-before-needs',
    rule: 'planner readiness',
    breaks: 'A module is ready as soon as one of its needs is done.',
  },
  {
    name: 'copies-not-demanded',
    rule: '§6 copies',
    breaks: 'A result counts however few nodes have the files that it reports.',
  },
  {
    name: 'room-freed-twice',
    rule: '§6 copies',
    breaks:
      'A claim that gave its room back while its files were copied gives it back once more when its result is recorded.',
  },
  {
    name: 'invalidate-keeps-generation',
    rule: '§6 Invalidate',
    breaks: 'A module whose files were lost runs again under the generation that it had.',
  },
  {
    name: 'retry-anywhere',
    rule: 'planner placement',
    breaks: 'A retry goes to the emptiest node, also when that is the one where the module failed.',
  },
  {
    name: 'foresight-kept',
    rule: '§6 plan on append',
    breaks:
      'The planner goes on counting with what it foresaw after the result was applied: a slot is free twice.',
  },
  {
    name: 'checkpoint-ignores-inputs',
    rule: '§6 Invalidate',
    breaks:
      'A module goes on from its checkpoint though what it takes has been made again, and is something else.',
  },
  {
    name: 'cache-ignores-inputs',
    rule: '§6 cache',
    breaks: 'A result stands for the execution of the same module on other inputs.',
  },
  {
    name: 'cached-files-unconfirmed',
    rule: '§6 cache',
    breaks:
      'A run ends though nobody has said that the files of an earlier result are still there.',
  },
  {
    name: 'condition-ignored',
    rule: '§6 conditions',
    breaks: 'A module begins when what it needs has ended, also when its `if` is false.',
  },
  {
    name: 'clean-up-cancelled',
    rule: '§6 conditions',
    breaks: 'A cancel ends the modules that clean up, too.',
  },
] as const;

/** Mutants of the scheduling rules, which the reference model in test/core/cell must detect. */
export const policyMutants = [
  {
    name: 'limit-ignored',
    rule: '§6 limits',
    breaks: 'A module is claimed though as many claims hold its key as may.',
  },
  {
    name: 'limit-released-early',
    rule: '§6 limits',
    breaks:
      'A key is free as soon as its holder is told to stop, or the connection of its node closes.',
  },
  { name: 'run-pause-ignored', rule: '§6 pause', breaks: 'Modules of a paused run are claimed.' },
  {
    name: 'queue-pause-ignored',
    rule: '§6 pause',
    breaks: 'Modules are claimed while the queue is paused.',
  },
  {
    name: 'parallel-ignored',
    rule: '§6 parallelism',
    breaks: 'More modules of a run are claimed at a time than it allows.',
  },
  {
    name: 'barrier-ignored',
    rule: '§6 barrier',
    breaks: 'A module of a run with a barrier begins before its wave.',
  },
  {
    name: 'group-ignored',
    rule: '§6 groups',
    breaks: 'A run begins though another one of its group is under way.',
  },
  {
    name: 'group-released-early',
    rule: '§6 groups',
    breaks:
      'The next run of a group begins as soon as the executions of the one before were told to stop.',
  },
  {
    name: 'fail-fast-ignored',
    rule: '§6 foreach',
    breaks: 'When an item fails, the others of its list go on, though its module says fail-fast.',
  },
  {
    name: 'hedge-unasked',
    rule: '§6 hedges',
    breaks:
      'A second copy is claimed of modules that do not ask for it, effectful ones and those with limits among them.',
  },
  {
    name: 'hedge-without-end',
    rule: '§6 hedges',
    breaks:
      'The copy that is left is copied again, so that a module whose copies end badly one after the other never fails.',
  },
  {
    name: 'hedge-loser-goes-on',
    rule: '§6 hedges',
    breaks: 'When one copy has won, the node of the other one is not told to stop it.',
  },
  {
    name: 'hedge-failure-counted',
    rule: '§6 hedges',
    breaks: 'One copy that fails ends the attempt, though the other one lives.',
  },
] as const;

export type CellMutant =
  | (typeof cellMutants)[number]['name']
  | (typeof policyMutants)[number]['name'];

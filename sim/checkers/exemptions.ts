/**
 * The cases that violate an invariant but are not failures, each with its reason. A checker uses
 * one by passing its name to `report`, which counts the violation instead of ending the simulation.
 * `npm run sim -- --list=invariants` prints them.
 */
export const exemptions = {
  any: {
    'forked-log':
      'A restored node has given its cell a second log, or had the last copy of an entry. This counts the reports of checkers that assume one log.',
    'forked-seed':
      'This counts the seeds with such a fork, in which S221, S222, S225 and S226 take the place of those checkers.',
    'disk-rollback':
      'A disk that was restored from a backup may have lost committed entries, so the seed ends at its first safety or liveness violation.',
  },
  S5: {
    'closed-cell': 'Members that applied the close of a cell have moved to the merge target.',
    'lost-disk': 'A fault destroyed entries that the member had synced.',
  },
  S6: { 'lost-disk': 'A fault destroyed the term or the vote that the member had synced.' },
  S9: {
    'closed-cell': 'The promoted member has moved to the merge target, and no longer has this log.',
    'lost-disk': 'A fault destroyed the log of the promoted member.',
  },
  S11: { 'lost-disk': 'A fault destroyed synced data while the member was down.' },
  S19: { 'rebuilt-input': 'An effectful module keeps its result when a dependency is rebuilt.' },
  S20: {
    'restored-alone':
      'One execution started under a restored leader that had not met the leader of the other yet.',
    'confirmed-off':
      'Different cells granted the executions, and a node that was confirmed to be off has restarted.',
    suspend:
      'An execution was suspended with its node, and overlaps for at most a second once that is awake.',
    'clock-drift': 'The clock rates of the nodes concerned differed by more than 10 %.',
  },
  S24: {
    'damaged-copy': 'A fault deleted or corrupted the copy, and its node may not have noticed.',
    'expired-copy': 'The retention of a copy that the node stored for another node has passed.',
    'resent-holder':
      'The report of a copy was checked before, and is applied again after its run has finished, when the copy may be evicted.',
    'reused-effect': 'The result of an effectful module is reused even if its files are lost.',
    'undetected-rot':
      'A bit flipped after the running process had hashed the file, and that hash is still recent.',
  },
  S25: {
    'fast-failover':
      'The voters found the process of the leader dead, and did not wait for its lease.',
    'restarted-voter': 'A voter that has just started does not remember its previous leader.',
    suspend: 'One of the leaders or their voters was suspended.',
    'clock-drift': 'The clock rates of the leaders and their voters differed by more than 10 %.',
  },
  S28: {
    'confirmed-off':
      'Different cells granted the executions, and a node that was confirmed to be off has restarted.',
    suspend:
      'An execution was suspended with its node, and overlaps for at most a second once that is awake.',
    'clock-drift': 'The clock rates of the nodes concerned differed by more than 10 %.',
  },
  S32: {
    'damaged-copy': 'A node may delete a blob that a fault has damaged.',
    'several-cells': 'Only another live cell needs the blob, and another node has an intact copy.',
    'cut-off':
      'The node is cut off and has missed the runs that need the blob, and another node has an intact copy.',
    'unrelated-cell':
      'Only runs that share no history with the cells on the disk of the node need the blob, so the node cannot know of them.',
    'confirmed-off':
      'Only another cell needs the blob, and all its members were confirmed to be off.',
    'finished-run':
      'The run has finished in the cell of the node, and only a cell that has not learned of that needs the blob.',
    'finished-module':
      'The blob is part of a checkpoint in another cell, whose module has succeeded in the cell of the node.',
  },
  S35: {
    forced: 'The simulator ended the retention of the run early.',
    'over-limit': 'The number or the size of the finished runs is at its limit.',
  },
  S280: { forced: 'The simulator ended the retention of the job, as an explicit age would.' },
  S37: {
    'partial-log': 'A joining node had only part of the log, and its cell has a successor.',
    'long-wait': 'The node kept its previous log for a minute without getting the new one.',
  },
  S39: { 'disturbed-run': 'The checker does not model a run after a rebuild or its deadline.' },
  S40: {
    'disturbed-run': 'The checker does not model a run after a rebuild or its deadline.',
    'no-clean-up': 'The run was cancelled twice, or gave way to a duplicate and owes no clean-up.',
    'never-began': 'A run that never left the queue of its group has nothing to clean up.',
    together: 'Another module of the same `together` group has failed.',
  },
  S41: { 'closed-session': 'The cell cannot know whether a node without a session has stopped.' },
  S42: { 'confirmed-off': 'A node that was confirmed to be off has restarted.' },
  S270: { 'confirmed-off': 'A node that was confirmed to be off has restarted.' },
  S43: {
    'partitioned-success': 'The cell that recorded the success was waiting for another cell.',
    'confirmed-off': 'A node was confirmed to be off, and the success has not reached the cell.',
  },
  S47: {
    'resent-pause': 'The pause was also applied in a second cell, where no resume has seen it.',
    'node-left': 'A node that leaves gracefully clears its drain.',
  },
  S48: {
    removed: 'A record that had the success was deleted or has expired.',
    'missing-run': 'The final cell lacks the run, which S44 reports unless some cell removed it.',
    rejection: 'A rejection on one side outranks an approval on the other.',
    wait: 'The answer to a `wait` module is not imported if it was rejected or had other inputs.',
    'resized-list': 'The items of a `foreach` list cannot be matched once its length has changed.',
    rebuilt: 'The module had to run again, because its files or those of a dependency were lost.',
  },
  S51: {
    'edited-trigger':
      'One side of a partition changed the parameters of a trigger, so its run is other work.',
  },
  S61: {
    'partitioned-success': 'The cell that recorded the success was waiting for another cell.',
    'confirmed-off': 'A node was confirmed to be off, and the success has not reached the cell.',
  },
  S62: {
    'wrong-clock': 'A clock that was wrong by over 11 hours can reset the progress of a trigger.',
  },
  S64: { 'full-history': 'The history is bounded, and has dropped its oldest entries.' },
  S85: { 'unused-result': 'The result came from another cell after the module had ended.' },
  S92: {
    unfenced: 'A worker without fences has claimed the module twice, so its results look alike.',
  },
  S93: {
    unfenced: 'A worker without fences has claimed the module twice, so its results look alike.',
  },
  S94: {
    unfenced: 'A worker without fences has claimed the module twice, so its results look alike.',
    'other-cell': 'Another cell refused the result, or a merge has brought its run since.',
    'registered-again': 'The worker was removed when it sent the result, and has registered again.',
  },
  S99: {
    'lost-disk': 'A lost disk can take the second copy away after the leader has decided.',
    'damaged-copy':
      'A fault deleted or corrupted the other copy, and its node may not have noticed.',
  },
  S102: { rejection: 'A run whose approval was rejected stays failed.' },
  S105: { backfill: 'A user has requested this time in a backfill.' },
  S121: {
    checkpoint: 'A module that resumes from a checkpoint is measured as shorter than it is.',
  },
  S135: {
    'damaged-copy': 'A fault deleted or corrupted the copy, and its node may not have noticed.',
  },
  S136: {
    forced: 'The simulator retired the run without asking the leader.',
    'lost-segment': 'A fault destroyed a segment before the checker could read its runs.',
  },
  S171: { 'stale-plan': 'Claims have just ended, which the planner could not know.' },
  S190: {
    'base-in-doubt':
      'The sides of a partition recorded different bases for a pull request, so it runs once more after the merge.',
  },
  S193: {
    'restarted-node': 'The node or its supervisor was stopped before the result was recorded.',
    'changed-inputs': 'The earlier execution had other inputs, so it was different work.',
    'confirmed-off':
      'Different cells granted the executions, and a node that was confirmed to be off has restarted and is not back.',
  },
  S194: {
    explicit: 'The user asked for a rerun of the whole run.',
    'clean-up': 'A module that runs after a failure or a cancel follows each attempt.',
    'changed-inputs': 'A dependency gave the module other values or files, or had not succeeded.',
    'lost-result': 'The success was never recorded, because of a cancel or the loss of its node.',
    partition:
      'The two runs were accepted, or the module succeeded, on different sides of a partition.',
    'confirmed-off': 'A node was confirmed to be off, and the success has not reached the cell.',
  },
  S221: {
    'unmarked-commit':
      'The other disks had the run, but had not recorded yet that it was committed, which takes 50 ms.',
    'last-copy': 'Only the disk that was restored had the run, or its success.',
    'joining-copy':
      'The only other copy was on a node that had not finished joining after a merge, and has discarded it.',
  },
  S222: {
    'unmarked-commit': 'The run was lost in that way, and its client has submitted it again.',
    'last-copy': 'Only the disk that was restored had the run under this ID.',
    reissued:
      'Another request got the ID while no disk had the run, which a later restore brought back.',
    'unordered-fork':
      'Another request got the ID, and the logs do not show which came first, because both branches begin with an election among several voters.',
    'joining-copy': 'The run was lost with the copy of a joining node.',
  },
  S225: {
    'unmarked-commit':
      'The other disks had the write, but had not recorded yet that it was committed, which takes up to a second.',
    'last-copy': 'Only the disk that was restored had the write.',
    'joining-copy': 'The write was lost with the copy of a joining node.',
  },
  S260: {
    'last-copy':
      'The disk that was restored had the job, or had it under this ID, and no other disk knew that to be committed.',
    dropped: 'A user cancelled all waiting jobs of the task, which leaves no run of a stored one.',
    reissued:
      "A restored node gave the job's ID to another request, and the job's own run has been removed. S222 allows the same for other runs.",
  },
  S261: {
    'dropped-key':
      'A user cancelled all waiting jobs of the task in a cell of the previous release, which forgets the keys of the stored ones.',
    expired: 'A live copy of a run that has expired continues if it has no effects.',
    'uncertain-entry':
      'The job was accepted just before a takeover, which gave it an ID that the cell that dropped it never knew.',
  },
  L1: {
    'membership-change': 'The leader may transfer its role when the membership changes.',
    'slow-leader': 'The leader is a slow node, which is expected to give up its role.',
  },
  L5: {
    'founded-alone':
      'An isolated node had no cell, had lost its data, or timed out waiting for its cell.',
  },
  L12: {
    'old-source':
      'A merge in stored data was interrupted, and does not record what the source may have, so all triggered runs wait.',
  },
  L13: {
    'damaged-copy': 'A fault deleted or corrupted the second copy, and its node has not noticed.',
  },
  L20: {
    'full-history': 'The history is bounded, and has dropped its oldest entries.',
    'wrong-clock': 'A clock that was wrong by over 11 hours can reset the progress of a trigger.',
  },
  L24: {
    'removed-receiver': 'A user has removed the receiver.',
    'unreadable-address':
      'A notification to this receiver was given up because its address was unreadable.',
  },
  L27: {
    repeated: 'The same trouble with the same work was notified less than 12 hours earlier.',
    occasional: '`overlap` dropped only a few occasions in a row.',
  },
  L40: {
    'superseded-fork': 'A newer commit of a fork takes the place of one that is still queued.',
  },
} as const satisfies Readonly<Record<string, Readonly<Record<string, string>>>>;

/** The names of the exemptions of an invariant. */
export type ExemptionOf<Id> = Id extends keyof typeof exemptions
  ? keyof (typeof exemptions)[Id] & string
  : never;

/** The number of uses of each exemption, by `exemptionId`. Unused exemptions have no entry. */
export type ExemptionCounts = Readonly<Record<string, number>>;

/** Returns the full name of an exemption, such as `S20/suspend`. */
export function exemptionId(invariant: string, name: string): string {
  return `${invariant}/${name}`;
}

/** Returns the name of the first exemption whose condition is true, so that a use counts once. */
export function firstThatApplies<Name extends string>(
  conditions: Readonly<Record<Name, boolean>>,
): Name | undefined {
  return (Object.keys(conditions) as Name[]).find((name) => conditions[name]);
}

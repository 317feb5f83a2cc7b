/**
 * Test-only switches for the runtime. Each one introduces the bug that it describes, and the
 * simulator must detect it (`npm run sim:mutants`). The build removes them.
 */
export const runtimeMutants = [
  {
    name: 'commit-mark-ignored',
    rule: '§7 takeover',
    breaks: 'A node that takes over after a restart gives new ids to runs that were committed.',
  },
  {
    name: 'tables-not-sent',
    rule: '§7 tables',
    breaks: 'A cell closes without sending its replicated tables to the merge target.',
  },
  {
    name: 'assign-before-commit',
    rule: '§6 plan on append',
    breaks: 'A claim is sent to its node when it is appended, under the fence that it will have.',
  },
  {
    name: 'no-self-fence',
    rule: '§4 supervisor',
    breaks:
      'The supervisor is never given a deadline: a worker that nobody hears goes on with effectful modules.',
  },
  {
    name: 'late-start',
    rule: '§4 supervisor',
    breaks: 'An effectful module is begun although the fence deadline has passed.',
  },
  {
    name: 'conditions-left-open',
    rule: '§6 conditions',
    breaks: 'A new leader does not look for conditions that the one before it did not evaluate.',
  },
  {
    name: 'step-is-sleep',
    rule: '§4 suspend',
    breaks:
      'A wall clock that is set forward counts as sleep: effectful modules are stopped and begun again.',
  },
  {
    name: 'ages-by-log-time',
    rule: '§4 ages',
    breaks: 'A finished run is as old as the time of the log says, also when that has leapt.',
  },
  {
    name: 'code-not-awaited',
    rule: '§6 files',
    breaks: 'A function is begun although the blob that its code is has not arrived.',
  },
  {
    name: 'needs-ignored',
    rule: '§6 files',
    breaks: 'A sweep removes what is old, also when a run that lives refers to it.',
  },
  {
    name: 'damage-forgotten',
    rule: '§1 accepted runs',
    breaks:
      'A log that is damaged, or that cannot be applied for want of a majority, counts as one in which no run was ever accepted.',
  },
  {
    name: 'reads-go-back',
    rule: 'S23',
    breaks:
      'A read that may be behind is answered from whatever copy is at hand, also one from before what this node has shown already.',
  },
  {
    name: 'number-outlives-cell',
    rule: '§7 numbers',
    breaks:
      'A request that names a run by its number is repeated in whatever cell the node is in by then.',
  },
  {
    name: 'work-left-behind',
    rule: '§7 carried claims',
    breaks: 'A node that comes into the cell which has taken its runs in ends what it executes.',
  },
  {
    name: 'nobody-goes-on',
    rule: '§7 successor',
    breaks: 'Whoever is left of a cell waits for its majority for ever.',
  },
  {
    name: 'held-up-goes-on',
    rule: '§7 successor',
    breaks:
      'A member that did not run for a while takes the silence for that of the others, and goes on without them.',
  },
  {
    name: 'stranger-takes-all',
    rule: '§7 successor',
    breaks:
      'The second of two machines goes on with all runs also when it has heard no leader since its start.',
  },
  {
    name: 'no-look-around',
    rule: '§7 rivals',
    breaks:
      'The only voter gives work away as soon as it is back, before it can know of a newer cell.',
  },
  {
    name: 'rival-gone-early',
    rule: '§7 rivals',
    breaks: 'What another cell gave away counts as ended as soon as nobody can lead it.',
  },
  {
    name: 'move-not-taken-back',
    rule: '§7 move',
    breaks: 'A cell whose senior vanishes in the middle of the move begins nothing any more.',
  },
  {
    name: 'closed-unsent',
    rule: '§7 move',
    breaks:
      'A cell closes when the senior one has the runs that have ended, without those that live.',
  },
  {
    name: 'no-back-pressure',
    rule: '§2 transfers',
    breaks: 'All messages of a large payload are queued at once, and overflow the channel.',
  },
  {
    name: 'known-cell-forgotten',
    rule: '§7 known cell',
    breaks: 'A node without a log takes itself for new at every start.',
  },
  {
    name: 'previous-log-wiped',
    rule: '§1 previous log',
    breaks: 'A node that moves to another cell wipes its log before it has received the new one.',
  },
  {
    name: 'previous-log-released-early',
    rule: '§1 previous log',
    breaks: 'A joining node removes its previous log as soon as it has any part of the new one.',
  },
  {
    name: 'no-repair',
    rule: '§6 repair',
    breaks: 'Retained artifacts and logs that have one copy are counted, but never copied.',
  },
] as const;

export type RuntimeMutant = (typeof runtimeMutants)[number]['name'];

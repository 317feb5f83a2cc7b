/**
 * Test-only switches for the runtime. Each one introduces the bug that it describes, and the
 * simulator must detect it (`npm run sim:mutants`). The build removes them.
 */
export const runtimeMutants = [
  {
    name: 'chain-ignored',
    rule: 'reruns: chains',
    breaks: 'A rerun or a resume consults only the run that it names.',
  },
  {
    name: 'chain-requests-race',
    rule: 'reruns: chains',
    breaks: 'Two reruns that arrive together are both checked before either is in the log.',
  },
  {
    name: 'poll-key-ignored',
    rule: 'HTTP workers',
    breaks: 'A poll that is repeated after a lost reply gets a second claim.',
  },
  {
    name: 'worker-slots-ignored',
    rule: 'HTTP workers',
    breaks: 'A worker gets more claims than it has slots.',
  },
  {
    name: 'worker-result-unrecorded',
    rule: 'HTTP workers',
    breaks: 'The result of a worker is acknowledged before it is in the log.',
  },
  {
    name: 'unfenced-worker-reclaims',
    rule: 'HTTP workers',
    breaks: 'A worker without fences gets the module that it lost, while it may still answer.',
  },
  {
    name: 'terms-not-compared',
    rule: 'restored disks',
    breaks: 'Nodes do not compare their terms, so two leaders of one cell never notice each other.',
  },
  {
    name: 'snapshot-unchecked',
    rule: 'restored disks',
    breaks: 'A member installs a snapshot that lacks its committed entries.',
  },
  {
    name: 'removal-unchecked',
    rule: 'restored disks',
    breaks:
      'A member gives up its log when a leader with another history says that it was removed.',
  },
  {
    name: 'term-not-renewed',
    rule: 'restored disks',
    breaks:
      'The only voter keeps its term when it loses a member, as after a snapshot with memory.',
  },
  {
    name: 'forgotten-vote-awaited',
    rule: 'restored disks',
    breaks: 'A node that has forgotten that it has the only vote waits for a leader forever.',
  },
  {
    name: 'commit-mark-ignored',
    rule: 'merges: takeover',
    breaks: 'A node that takes over after a restart gives new ids to runs that were committed.',
  },
  {
    name: 'unknown-claim-ended',
    rule: 'merges: cut-off nodes',
    breaks: 'A minority tells an HTTP worker that a claim which the majority granted has ended.',
  },
  {
    name: 'uncommitted-claim-answered',
    rule: 'merges: cut-off nodes',
    breaks: 'A cut-off node acknowledges the result of an HTTP worker from an uncommitted entry.',
  },
  {
    name: 'uncommitted-worker-answered',
    rule: 'merges: cut-off nodes',
    breaks: 'A cut-off node acknowledges the registration of a worker from an uncommitted entry.',
  },
  {
    name: 'uncommitted-removal-answered',
    rule: 'merges: cut-off nodes',
    breaks: 'A cut-off node reports a worker as already removed from an uncommitted entry.',
  },
  {
    name: 'repeated-vouch-refused',
    rule: 'merges: takeover',
    breaks: 'The retry of an interrupted recovery is refused, although it has taken effect.',
  },
  {
    name: 'minority-founds-at-once',
    rule: 'merges: cut-off nodes',
    breaks: 'A minority founds a cell although no client wants to write.',
  },
  {
    name: 'write-founds-no-cell',
    rule: 'merges: cut-off nodes',
    breaks: 'A cut-off node keeps waiting although a client wants to write.',
  },
  {
    name: 'abandoned-request-carried',
    rule: 'merges: cut-off nodes',
    breaks: 'A request is carried into a new cell after its client has hung up.',
  },
  {
    name: 'unanswered-run-accepted-again',
    rule: 'merges: cut-off nodes',
    breaks: 'A minority accepts an effectful run that it had already sent to the majority.',
  },
  {
    name: 'uncommitted-entries-inherited',
    rule: 'merges: cut-off nodes',
    breaks: 'A former leader takes requests that it could not commit into its new cell.',
  },
  {
    name: 'minority-reports-others',
    rule: 'merges: cut-off nodes',
    breaks: 'A minority reports the nodes of the majority as offline.',
  },
  {
    name: 'damaged-log-has-no-heir',
    rule: 'merges: takeover',
    breaks: 'A node with a damaged log waits for ever for a cell that has been succeeded.',
  },
  {
    name: 'damaged-voters-trusted',
    rule: 'merges: takeover',
    breaks: 'A node gives up a damaged log although the damage may hide a change of voters.',
  },
  {
    name: 'cut-off-voter-counted',
    rule: 'merges: restart after a shutdown',
    breaks: 'A node waits for an election by a voter that has passed its vote on.',
  },
  {
    name: 'secrets-not-given',
    rule: 'secrets',
    breaks: 'A module is started without the secrets that it names.',
  },
  {
    name: 'only-leader-reseals',
    rule: 'secrets',
    breaks: 'Only the leader reseals secrets, although it may lack their key.',
  },
  {
    name: 'tables-not-sent',
    rule: 'merges: tables',
    breaks: 'A cell closes without sending its replicated tables to the merge target.',
  },
  {
    name: 'assign-before-commit',
    rule: 'claims: plan on append',
    breaks: 'A claim is sent to its node when it is appended, under the fence that it will have.',
  },
  {
    name: 'no-self-fence',
    rule: 'leases: fencing',
    breaks:
      'The supervisor is never given a deadline: a worker without contact with the leader keeps running effectful modules.',
  },
  {
    name: 'sole-voter-fences',
    rule: 'leases: fencing',
    breaks:
      'The only voter kills its exclusive modules after a stall, although no other node could take them over.',
  },
  {
    name: 'sole-voter-lease-kept',
    rule: 'leases: fencing',
    breaks:
      'A node keeps the long lease of the only voter until its next keepalive, although other nodes have got a vote.',
  },
  {
    name: 'starts-unlimited',
    rule: 'admission',
    breaks: 'A node sends a whole burst to the leader at once, so all other writes wait behind it.',
  },
  {
    name: 'impatient',
    rule: 'leases: overload',
    breaks:
      'A node that is short of CPU keeps its usual timeouts, so late turns cause elections and kill exclusive modules.',
  },
  {
    name: 'tasks-share-a-lane',
    rule: 'admission',
    breaks: 'New runs are admitted in order of arrival, so a burst delays the jobs of other tasks.',
  },
  {
    name: 'election-fences',
    rule: 'leases: fencing',
    breaks: 'A node does not poll the voters, so a slow election kills its exclusive modules.',
  },
  {
    name: 'any-voter-extends',
    rule: 'leases: fencing',
    breaks:
      'The report of any voter extends a lease, although a majority may have elected another leader.',
  },
  {
    name: 'fence-timeout-not-awaited',
    rule: 'leases: fencing',
    breaks:
      'The leader expires a session after the node timeout, although the fence timeout is longer.',
  },
  {
    name: 'fence-grant-forgotten',
    rule: 'leases: fencing',
    breaks: 'A shorter fence timeout applies at once, although nodes still hold longer leases.',
  },
  {
    name: 'lease-outlives-cell',
    rule: 'leases: fencing',
    breaks: 'A node takes over while its lease is valid, and its new cell renews the lease.',
  },
  {
    name: 'returned-claim-started',
    rule: 'claims: claims ahead',
    breaks: 'A node returns a recalled claim, but keeps it in its queue.',
  },
  {
    name: 'streamed-claim-kept',
    rule: 'claims: claims ahead',
    breaks: 'A node ignores the recall of a claim that it has added to a stream of calls.',
  },
  {
    name: 'late-start',
    rule: 'leases: fencing',
    breaks: 'An effectful module is started although the fence deadline has passed.',
  },
  {
    name: 'conditions-left-open',
    rule: 'claims: conditions',
    breaks: 'A new leader does not evaluate the conditions that its predecessor left open.',
  },
  {
    name: 'step-is-sleep',
    rule: 'leases: suspend',
    breaks:
      'A wall clock that is set forward counts as sleep: effectful modules are stopped and restarted.',
  },
  {
    name: 'ages-by-log-time',
    rule: 'leases: retention',
    breaks: 'The age of a finished run is taken from log time, even after log time has jumped.',
  },
  {
    name: 'code-not-awaited',
    rule: 'claims: files',
    breaks: 'A function is started before the blob with its code has arrived.',
  },
  {
    name: 'result-before-sync',
    rule: 'claims: files',
    breaks: 'A result is reported before its artifacts are synced on the node that made them.',
  },
  {
    name: 'retired-before-archived',
    rule: 'history: storing summaries',
    breaks: 'A run leaves the state before its summary is in a recorded segment.',
  },
  {
    name: 'needs-ignored',
    rule: 'claims: files',
    breaks: 'A sweep removes old blobs even if an unfinished run refers to them.',
  },
  {
    name: 'damage-forgotten',
    rule: 'raft: accepted runs',
    breaks:
      'A log that is damaged, or that cannot be applied without a quorum, is treated as having no runs.',
  },
  {
    name: 'reads-go-back',
    rule: 'S23',
    breaks:
      'A local read is answered from any available replica, even one older than a state that this node already returned.',
  },
  {
    name: 'number-outlives-cell',
    rule: 'merges: run numbers',
    breaks:
      'A request that names a run by its number is repeated in whatever cell the node is in by then.',
  },
  {
    name: 'gpu-memory-ignored',
    rule: 'claims: GPUs',
    breaks: 'A node assigns a GPU that has less memory than the module requests.',
  },
  {
    name: 'gpus-freed-at-stop',
    rule: 'claims: GPUs',
    breaks: 'A node frees the GPUs of a cancelled module before its processes have exited.',
  },
  {
    name: 'gpus-freed-by-merge',
    rule: 'claims: GPUs',
    breaks: 'A node frees the GPUs of the executions that it carries into another cell.',
  },
  {
    name: 'full-disk-trusted',
    rule: 'streams: full disks',
    breaks: 'A success counts although its files were written on a full disk.',
  },
  {
    name: 'stuck-run-waits',
    rule: 'streams: full disks',
    breaks: 'A run that has filled all nodes keeps starting items.',
  },
  {
    name: 'work-left-behind',
    rule: 'merges: carried executions',
    breaks: 'A node cancels its executions when it joins the cell that imported its runs.',
  },
  {
    name: 'nobody-goes-on',
    rule: 'merges: takeover',
    breaks: 'The remaining nodes of a cell wait forever for a quorum instead of taking over.',
  },
  {
    name: 'stale-beacons-confirmed',
    rule: 'leases: idle cells',
    breaks: 'A dead node is listed as alive again once the cell is idle.',
  },
  {
    name: 'held-up-goes-on',
    rule: 'merges: takeover',
    breaks: 'A member that was paused mistakes the pause for a silent leader, and takes over.',
  },
  {
    name: 'stranger-takes-all',
    rule: 'merges: takeover',
    breaks:
      'The standby of a two-node cell continues all runs even if it has not seen a leader since it started.',
  },
  {
    name: 'vote-not-returned',
    rule: 'merges: takeover',
    breaks: 'The node that took over keeps the only vote after the merge.',
  },
  {
    name: 'roaming-votes',
    rule: 'merges: roaming nodes',
    breaks: 'A roaming node votes and leads although another node could.',
  },
  {
    name: 'roaming-takes-over',
    rule: 'merges: roaming nodes',
    breaks: 'A roaming standby takes over runs and schedules.',
  },
  {
    name: 'roaming-reported',
    rule: 'merges: roaming nodes',
    breaks: 'The absence of a roaming node is reported as a failure.',
  },
  {
    name: 'shutdown-unexplained',
    rule: 'merges: restart after a shutdown',
    breaks: 'Nodes that wait for the one that stopped last do not say how to continue.',
  },
  {
    name: 'former-members-ignored',
    rule: 'merges: restart after a shutdown',
    breaks: 'The node that stopped last repeats effects before it finds the recovered cluster.',
  },
  {
    name: 'reachable-node-vouched',
    rule: 'merges: restart after a shutdown',
    breaks: 'A recovery confirms that a node is off although it is reachable.',
  },
  {
    name: 'no-look-around',
    rule: 'merges: diverged cells',
    breaks:
      'The only voter assigns work right after a restart, before it can discover a successor cell.',
  },
  {
    name: 'merge-trusts-stale-session',
    rule: 'merges: diverged cells',
    breaks:
      "A merge source's leader counts as joined because of its session from before the split.",
  },
  {
    name: 'rival-gone-early',
    rule: 'merges: diverged cells',
    breaks:
      'The executions of a diverged cell count as ended as soon as that cell can no longer have a leader.',
  },
  {
    name: 'move-not-taken-back',
    rule: 'merges: merge steps',
    breaks: 'A cell never resumes scheduling if its merge target disappears during the merge.',
  },
  {
    name: 'closed-unsent',
    rule: 'merges: merge steps',
    breaks: 'A cell closes after sending only its finished runs to the merge target.',
  },
  {
    name: 'no-back-pressure',
    rule: 'raft: transfers',
    breaks: 'All messages of a large payload are queued at once, and overflow the channel.',
  },
  {
    name: 'address-book-ignored',
    rule: 'discovery: address book',
    breaks: 'A restarted node does not dial the peers that it has saved.',
  },
  {
    name: 'silent-peers-not-dialled',
    rule: 'discovery: address book',
    breaks: 'A node stops dialling a peer when its beacon expires.',
  },
  {
    name: 'known-cell-forgotten',
    rule: 'merges: known cell',
    breaks: 'A node without a log forgets its cell at every restart.',
  },
  {
    name: 'known-cell-late',
    rule: 'merges: known cell',
    breaks:
      'A node waits for the log before it records its cell, although the cell needs no member.',
  },
  {
    name: 'new-key-trusted',
    rule: 'merges: replaced key',
    breaks: 'A node with a new cluster key leads or takes over before it has met a member.',
  },
  {
    name: 'stranger-confirms-key',
    rule: 'merges: replaced key',
    breaks: 'Any node with the new cluster key ends the wait for a member.',
  },
  {
    name: 'previous-log-wiped',
    rule: 'raft: previous log',
    breaks: 'A node that moves to another cell wipes its log before it has received the new one.',
  },
  {
    name: 'previous-log-released-early',
    rule: 'raft: previous log',
    breaks: 'A joining node removes its previous log as soon as it has any part of the new one.',
  },
  {
    name: 'own-image-preferred',
    rule: 'images',
    breaks: 'A node uses its own image although another node has rebuilt it since.',
  },
  {
    name: 'image-rollback-unseen',
    rule: 'images',
    breaks: 'A tag that was moved back to an older image loses against a newer build.',
  },
  {
    name: 'every-node-pulls',
    rule: 'images',
    breaks: 'Each node that needs an image pulls it from the registry itself.',
  },
  {
    name: 'all-layers-sent',
    rule: 'images',
    breaks: 'A node fetches layers that its engine already has.',
  },
  {
    name: 'notified-before-sending',
    rule: 'notifications',
    breaks: 'The leader records a delivery before the receiver has answered.',
  },
  {
    name: 'retry-after-ignored',
    rule: 'notifications',
    breaks: 'The leader retries a delivery sooner than the receiver has requested.',
  },
  {
    name: 'alert-at-once',
    rule: 'notifications',
    breaks: 'A node is reported as offline during a brief restart.',
  },
  {
    name: 'stall-repeated',
    rule: 'notifications',
    breaks: 'A node reports the same stall again and again.',
  },
  {
    name: 'pin-ignored',
    rule: 'claims: images',
    breaks: 'Each execution uses the image that its own node has resolved.',
  },
  {
    name: 'kept-runs-not-sent',
    rule: 'retention',
    breaks: 'A merge source omits a kept run that has not changed since the split.',
  },
  {
    name: 'no-repair',
    rule: 'claims: repair',
    breaks: 'Retained artifacts and logs that have one copy are counted, but never copied.',
  },
  {
    name: 'handover-to-former-leader',
    rule: 'leases: small leaders',
    breaks: 'A node without slots returns the leadership to the voter that has just given it up.',
  },
  {
    name: 'handover-repeated',
    rule: 'leases: small leaders',
    breaks: 'A node without slots repeats a failed leadership transfer without a pause.',
  },
  {
    name: 'voter-sleeps',
    rule: 'elastic capacity',
    breaks: 'A node is asked to sleep before another has taken over its vote.',
  },
  {
    name: 'sole-copy-sleeps',
    rule: 'elastic capacity',
    breaks: 'A node is asked to sleep although no other node has copied its files.',
  },
  {
    name: 'works-while-resting',
    rule: 'elastic capacity',
    breaks: 'A node starts modules after it has been asked to sleep.',
  },
] as const;

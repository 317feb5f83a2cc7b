/** Describes the module key `offline` in the generated reference. */
export const offlineReference: readonly string[] = [
  '`offline` also applies to a node that is lost while its item runs.',
  [
    '| `offline` | The item | The run |',
    '|---|---|---|',
    '| `fail` (default) | Fails with `MODULE_NODE_UNAVAILABLE` | Fails, after the other items have run |',
    '| `skip` | Is skipped | Succeeds, with a warning that names the nodes |',
    '| `wait` | Waits for the node, and wakes it if it has `--wake-on-lan` | Stays open. `skein module explain` names the node |',
  ].join('\n'),
  'A node has 10 seconds to reconnect before its item fails or is skipped. If it returns in time, or is awaited, an interrupted item starts again.',
  [
    '| Situation | Result |',
    '|---|---|',
    '| No node matches, or every item is skipped | The module fails |',
    '| A node did not match when it went offline | It gets no item. The cluster keeps its last platform, labels, memory and GPUs |',
    '| The cluster cannot tell whether an offline node matches | The node gets an item, which is skipped if it returns and does not match. This happens if only a tool would decide, or if the node was last online before the cluster was upgraded to 0.3.0 |',
    '| A node lacks a required tool | It gets an item, which is skipped unless the node finds the tool within 10 seconds |',
    '| A node is removed while its item waits | The item fails, or is skipped with `skip`. A removed node gets no items in later runs |',
    "| A node is lost before a failed item's retry | The item fails, also with `skip` |",
    '| A node is online but busy, or outside its `--hours` | The item waits |',
    "| The cluster is partitioned | The other side's nodes count as offline. The merge gives each node its own result. A run that has already succeeded with `skip` stays so, with a warning if a skipped node has failed |",
    '| A node joins one side of a partition, and both sides list the nodes | The merge keeps one list. If that lacks the node, a warning names it |',
  ].join('\n'),
];

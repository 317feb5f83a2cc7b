/** Describes the module key `affinity` in the generated reference. */
export const affinityReference: readonly string[] = [
  'Use it when something is warm on that node, such as a compiler cache or a container image.',
  [
    '```yaml',
    '# affinity.yaml',
    'modules:',
    '  build:',
    '    run: make',
    '  test:',
    '    run: make test',
    '    needs: build',
    '    affinity: { with: build, wait: 30s }',
    '```',
  ].join('\n'),
  'The preference goes before load and input size, and is not part of the cache key. It is never a guarantee, and modules do not share a working directory: pass files as [artifacts](docs/guides/files-and-values.md), and use `requires.labels` if only one node will do.',
  [
    '| Situation | Where the module runs |',
    '|---|---|',
    '| The node is busy | It waits for up to `wait`, and then runs elsewhere. Other modules use the free nodes meanwhile. At most 100 modules wait at once, and a new leader restarts the wait. |',
    '| The node is offline, drained, [failing](docs/reference/pipeline/scheduling.md#failing-nodes) or does not meet `requires`, or the module has failed there | Elsewhere, without this wait |',
    "| The dependency's result was cached or reused | On the node that produced the result |",
    '| The dependency failed | On the node of its last attempt |',
    '| The dependency was skipped, or ran on no node | Anywhere |',
    '| The dependency has a matrix or `foreach` | An item follows the item that produced it, or else the item with the same values. Otherwise any node that ran an item is preferred. |',
  ].join('\n'),
  '`skein module explain` says whether a module is waiting for its preferred node, and why it runs elsewhere.',
];

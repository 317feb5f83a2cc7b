/** Describes `--slots` in the generated reference. */
export const slotsReference: readonly string[] = [
  'All runs that this [token](docs/cluster/team.md) starts hold at most that many slots together, even on an idle cluster. That includes its reruns and the triggers that it starts by hand. `skein module explain` and the web UI name the limit for a module that waits for it.',
  [
    '| Case | Behaviour |',
    '|---|---|',
    '| Fractional `cpu` | Counts at its value, but each module counts as at least 0.1 slots, even with `cpu: 0` |',
    '| Hedges, queued modules, modules on HTTP workers | Count like any other |',
    '| A module with more `cpu` than the limit | The run is refused with `REQUEST_INVALID` |',
    '| Adding or changing a trigger, starting a backfill | Refused, because those runs would belong to the trigger |',
    '| The token is revoked or expires | Its runs continue under the limit. A new token of the same name has its own limit |',
    '| A partition | Each side applies the limit to its own nodes, so the token can hold that many slots on each. Shares are also per side |',
    '| A merge, or a lost node that returns | Running modules continue, even above the limit. No more start until they fit |',
  ].join('\n'),
];

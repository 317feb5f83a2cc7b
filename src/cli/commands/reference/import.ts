/** Describes `skein pipeline import` in the generated reference. */
export const importReference: readonly string[] = [
  '[Imported workflows](docs/reference/import.md) explains the report, and how to run the result.',
  '[WfFormat](https://wfcommons.org/format) describes executions recorded by engines such as Pegasus, Nextflow and Makeflow. Skein reads versions 1.0 to 1.6. The pipeline has the DAG and the timing of the original but not its commands or data, which makes it useful for load-testing a cluster.',
  ['```text', 'skein pipeline import recorded.json --out pipeline.yaml --scale 0.1', '```'].join(
    '\n',
  ),
  [
    '| Task field | Becomes |',
    '|---|---|',
    "| ID; up to version 1.4, the name if all names are unique | The module's name. Invalid characters become `_`, and colliding names are numbered. |",
    '| Parents and children | `needs`. An edge counts if either end lists it. |',
    '| Run time | `run: sleep …` and `duration`. `--scale` multiplies all times, and `--burn` keeps the recorded cores busy instead of sleeping. |',
    '| No run time | A module that does nothing, without `duration` |',
    '| A run time of 0 | A module that does nothing, with `duration: 1ms`, because 0 would mean unknown |',
    '| A run time over 15 minutes | A `timeout` of twice the run time |',
    '| Cores and memory (in kilobytes up to version 1.3) | `requires: { cpu, memory }`. 0 counts as not recorded. |',
  ].join('\n'),
  'The importer rejects invalid JSON, unknown parents, duplicate tasks, cycles, and negative or non-numeric times and sizes. The error names the field or task, and in a file of up to 4 MiB also the line.',
];

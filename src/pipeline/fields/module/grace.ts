import { GRACE_MS_MAX } from '../../../core/cell/spec/limits.ts';
import * as types from '../value-types.ts';
import { actionField, kindOfAction } from './action/action.ts';
import { defineField } from './field.ts';

export interface Grace {
  /** The time from SIGTERM to SIGKILL, or null for the default. */
  readonly graceMs: number | null;
}

export const graceField = defineField({
  keys: {
    grace: {
      type: types.duration,
      description:
        'The time between SIGTERM and SIGKILL when the module is cancelled, times out or is requeued. At most `10m`. Not allowed with `call`.',
      reference: [
        "All of the module's processes receive the signals, and a function's `signal` is aborted.",
        [
          '```yaml',
          '# record.yaml',
          'modules:',
          '  record:',
          '    run: |',
          '      trap \'echo "closing the file"; exit 0\' TERM',
          '      sleep 3600 & wait',
          '    timeout: 10m',
          '    grace: 2m',
          '```',
        ].join('\n'),
        [
          '- The module keeps its slots and its `mutex` until it exits. `skein module explain RUN MODULE` shows the time left.',
          '- A long `grace` needs a longer [stop timeout for the node](docs/reference/cli/stop.md).',
          "- After a timeout or a shutdown, the [checkpoint](docs/reference/pipeline/files.md#checkpoint) is saved once more if the module exits with code 0, or its function returns, within `grace`. A stopping node waits up to 5 s for another node to copy it. After a cancellation or an unclean exit, the module's log warns of unsaved changes.",
          '- An `effectful` module is killed immediately when its node loses contact, because another node may take it over.',
        ].join('\n'),
      ],
      default: '`5s`',
    },
  },
  dependsOn: [actionField],
  read(fields, problems, { module }): Grace {
    const graceMs = fields.duration('grace', { min: 0, max: GRACE_MS_MAX }) ?? null;
    if (fields.get('grace') !== undefined && !kindOfAction(module.action).killable)
      problems.add(
        fields.keySpan('grace'),
        `${fields.label('grace')} is not supported for registered functions`,
        {
          hint: 'they are stopped immediately; use `run` or `uses: ./file.ts#function`',
        },
      );
    return { graceMs };
  },
  compile: ({ graceMs }) => (graceMs === null ? {} : { graceMs }),
  toJson: ({ graceMs }) => (graceMs === null ? {} : { grace: `${graceMs}ms` }),
});

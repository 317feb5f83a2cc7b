/** Reads `checkpoint: DIRECTORY [every DURATION]`. */
import {
  CHECKPOINT_EVERY_MS_MAX,
  CHECKPOINT_EVERY_MS_MIN,
  PATTERN_LENGTH_MAX,
} from '../../../core/cell/spec/limits.ts';
import type { CheckpointSpec } from '../../../core/cell/spec/types.ts';
import { NO_EXPRESSION, type Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import { DURATION_FORM, parseDuration } from '../../text/units.ts';
import * as types from '../value-types.ts';
import { actionField, kindOfAction, type PipelineAction } from './action/action.ts';
import { defineField } from './field.ts';

const EVERY_MS_DEFAULT = 30_000;
const ALLOWED =
  'a directory inside the working directory and an optional interval, such as `state` or `state every 30s`';

export interface Checkpoint {
  /** The directory to save periodically, or null if a lost execution restarts from scratch. */
  readonly checkpoint: CheckpointSpec | null;
}

export const checkpointField = defineField({
  keys: {
    checkpoint: {
      type: types.nonEmptyText(PATTERN_LENGTH_MAX + 32),
      description:
        "`DIRECTORY` or `DIRECTORY every DURATION`. The directory is saved periodically, by default every `30s`, and restored for the module's next execution. Not allowed with `call`.",
      reference: 'src/pipeline/fields/module/checkpoint.md',
    },
  },
  dependsOn: [actionField],
  read: (fields, problems, { action }): Checkpoint => ({
    checkpoint: checkCheckpoint(fields, action, problems),
  }),
  compile: ({ checkpoint }) => (checkpoint === null ? {} : { checkpoint }),
  toJson: ({ checkpoint }) =>
    checkpoint === null ? {} : { checkpoint: `${checkpoint.folder} every ${checkpoint.everyMs}ms` },
});

function checkCheckpoint(
  fields: Fields,
  action: PipelineAction,
  problems: Problems,
): CheckpointSpec | null {
  const node = fields.get('checkpoint');
  const text = fields.text('checkpoint');
  if (node === undefined || text === undefined) return null;
  if (!kindOfAction(action).hasFiles)
    problems.add(
      fields.keySpan('checkpoint'),
      `${fields.label('checkpoint')} is not supported for registered functions`,
      { hint: 'they have no working directory; use `run` or `uses: ./file.ts#function`' },
    );
  const [, folder = '', every] = /^\s*(\S.*?)(?:\s+every\s+(.*?))?\s*$/.exec(text) ?? [];
  const fault = folderFault(folder, fields.expressionFault);
  if (fault !== '') return fields.wrong(node, 'checkpoint', fault, { allowed: ALLOWED }) ?? null;
  const everyMs = every === undefined ? EVERY_MS_DEFAULT : parseDuration(every);
  if (everyMs === undefined)
    return (
      fields.wrong(node, 'checkpoint', `needs a duration after \`every\``, {
        allowed: DURATION_FORM,
      }) ?? null
    );
  if (everyMs < CHECKPOINT_EVERY_MS_MIN || everyMs > CHECKPOINT_EVERY_MS_MAX)
    return (
      fields.wrong(node, 'checkpoint', 'has an interval that is out of range', {
        allowed: 'every 1s to every 1d',
      }) ?? null
    );
  return { folder, everyMs };
}

/** Returns why the checkpoint directory is invalid, or '' if it is valid. */
export function folderFault(folder: string, expressionFault = NO_EXPRESSION): string {
  if (folder.length > PATTERN_LENGTH_MAX) return `has more than ${PATTERN_LENGTH_MAX} characters`;
  if (/[\p{Cc}\\]/u.test(folder) || !folder.isWellFormed())
    return 'contains a backslash, a control character or an unpaired surrogate';
  if (/\$\{\{/.test(folder)) return expressionFault;
  const parts = folder.split('/');
  return /^(?:~|[A-Za-z]:)/.test(folder) ||
    parts.some((part) => part === '' || part === '.' || part === '..')
    ? 'must be a directory inside the working directory'
    : '';
}

/** Reads `fixed-path`, which gives a module's directory the same path on every node. */
import * as types from '../../value-types.ts';
import { defineField } from '../field.ts';

export interface FixedPath {
  /** Whether the command, the steps and the services run in `/skein/work`. */
  readonly fixedPath?: boolean;
}

export const fixedPathKey: types.Key = {
  type: types.boolean,
  description:
    'Runs `run` or `steps` in `/skein/work`, on every node and also beside other modules. The module waits for a node that can provide this path.',
  default: '`false`',
};

export const fixedPathField = defineField({
  keys: {
    'fixed-path': { ...fixedPathKey, reference: 'src/pipeline/fields/module/action/fixed-path.md' },
  },
  read(fields, problems, { pipeline }): FixedPath {
    const own = fields.flag('fixed-path');
    if ((fields.get('run') ?? fields.get('steps') ?? fields.get('todo')) !== undefined)
      return (own ?? pipeline.fixedPath) === true ? { fixedPath: true } : {};
    if (own === true)
      problems.add(
        fields.keySpan('fixed-path'),
        `${fields.label('fixed-path')} can only be used with \`run\` or \`steps\``,
        {
          hint: 'start the code with `run`. In a reusable pipeline, set `fixed-path` on the modules',
        },
      );
    return {};
  },
  compile: ({ fixedPath }) => (fixedPath === true ? { fixedPath } : {}),
  toJson: ({ fixedPath }) => (fixedPath === true ? { 'fixed-path': true } : {}),
});

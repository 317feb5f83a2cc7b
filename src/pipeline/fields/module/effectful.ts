import * as types from '../value-types.ts';
import { defineField } from './field.ts';

export interface Effectful {
  /** Whether the module has side effects, and so must never run on two nodes at once. */
  readonly effectful: boolean;
  /** Set if the pipeline says `effectful: false`. */
  readonly hasNoEffects?: true;
}

export const effectfulField = defineField({
  keys: {
    effectful: {
      type: types.boolean,
      description:
        'Marks a module with side effects, such as a deployment. Within one run, it never runs on two nodes at once, even during a partition, unless a node that was confirmed as off is running.',
      reference: 'src/pipeline/fields/module/effectful.md',
      default: 'not effectful',
    },
  },
  read(fields): Effectful {
    const effectful = fields.flag('effectful');
    return { effectful: effectful === true, ...(effectful === false && { hasNoEffects: true }) };
  },
  compile: ({ effectful, hasNoEffects }) => ({ effectful, ...(hasNoEffects && { hasNoEffects }) }),
  toJson: ({ effectful, hasNoEffects }) => (effectful || hasNoEffects ? { effectful } : {}),
});

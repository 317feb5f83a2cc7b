/** Reads `sandbox`, which keeps a module's shells from changing the node's files. */
import * as types from '../../value-types.ts';
import { defineField } from '../field.ts';

export interface Sandboxing {
  /** Whether the command, the steps and the services run in a sandbox. */
  readonly sandbox?: boolean;
}

export const sandboxField = defineField({
  keys: {
    sandbox: {
      type: types.boolean,
      description:
        'Runs `run` or `steps` with a throwaway home directory and a read-only system. It needs a Linux node with bubblewrap.',
      reference: 'src/pipeline/fields/module/action/sandbox.md',
      default: '`false`',
    },
  },
  read(fields, problems): Sandboxing {
    if (fields.flag('sandbox') !== true) return {};
    const refuse = (fault: string, hint: string): Sandboxing => {
      problems.add(fields.keySpan('sandbox'), `${fields.label('sandbox')} ${fault}`, { hint });
      return {};
    };
    if (fields.get('container') !== undefined)
      return refuse('cannot be used with `container`', 'a container is already disposable');
    if ((fields.get('run') ?? fields.get('steps') ?? fields.get('todo')) === undefined)
      return refuse(
        'can only be used with `run` or `steps`',
        'start the code with `run`. In a reusable pipeline, set `sandbox` on the modules',
      );
    return { sandbox: true };
  },
  compile: ({ sandbox }) => (sandbox === true ? { sandbox } : {}),
  toJson: ({ sandbox }) => (sandbox === true ? { sandbox } : {}),
});

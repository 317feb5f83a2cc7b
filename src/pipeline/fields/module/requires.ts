import { isNameTool, requiredNodeName } from '../../../core/cell/spec/builtin-tools.ts';
import type { Requires } from '../../../core/cell/spec/types.ts';
import { defineField } from './field.ts';
import { itemsField } from './items/items.ts';
import { checkRequires, DEFAULT_REQUIRES, requiresType } from './requirements.ts';

export const requiresField = defineField({
  keys: {
    requires: {
      type: requiresType,
      description:
        'The resources and properties that a node must have to run the module. Expressions are allowed only with `foreach` or `strategy`, and may use `params`, `item` and `matrix`.',
      reference: 'src/pipeline/fields/module/requires.md',
      default: 'one CPU slot on any node',
    },
  },
  dependsOn: [itemsField],
  read: (fields, problems, { module: { foreach } }): { readonly requires: Requires } => ({
    // If `requires` contains expressions, `itemsField` evaluates it per item, and the default
    // serves as a placeholder here.
    requires: foreach?.requires == null ? checkRequires(fields, problems) : DEFAULT_REQUIRES,
  }),
  compile: ({ requires }) => ({ requires }),
  toJson: ({ requires: { gpu, ...requires } }) => ({
    requires: {
      ...requires,
      ...nodeAndTools(requires),
      memory: `${requires.memory}B`,
      ...(gpu && { gpu: { count: gpu.count, memory: `${gpu.memory}B` } }),
    },
  }),
});

/** Turns the tool that stands for `node` back into that key. */
function nodeAndTools({ tools }: Requires): { node?: string; tools: Requires['tools'] } {
  const node = requiredNodeName({ tools });
  if (node === undefined) return { tools };
  const others = Object.entries(tools).filter(([tool]) => !isNameTool(tool));
  return { node, tools: Object.fromEntries(others) };
}

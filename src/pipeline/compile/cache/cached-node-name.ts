import { newerNamesOf } from '../../../records/expression-names.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import { quote } from '../../text/problems.ts';

/**
 * Refuses a cached module that may read `node.name`. A cache key has the node's platform, but not
 * its name.
 * @throws SkeinError PIPELINE_INVALID
 */
export function refuseCachedNodeName({ modules, env }: RunSpec): void {
  const found = modules.find(
    (module) =>
      module.cache === true &&
      newerNamesOf(module, env).some((name) => name === 'node' || name === 'node.name'),
  );
  if (found !== undefined)
    throw new SkeinError(
      'PIPELINE_INVALID',
      `module ${quote(found.name)} has \`cache: ${found.strictCache === true ? 'strict' : 'true'}\`, so neither it nor the pipeline's \`env\` can read \`node.name\`: its result may come from another node`,
      { hint: 'If the result does not depend on the name, read $SKEIN_NODE in the command.' },
    );
}

/** Evaluates the names of an execution's images, on the node that runs the execution. */
import { imageFault } from '../../core/lib/container-arguments.ts';
import { SkeinError } from '../../errors.ts';
import type { EvaluateImageNames } from '../../ports/image-names.ts';
import { containersOf } from '../../records/container.ts';
import { expandImageName } from '../capabilities/container-engine.ts';
import type { EvaluateEnv } from '../shared/environment.ts';
import { evaluateTemplates } from './cache-keys.ts';

export function imageNamesWith(evaluate: EvaluateEnv, nodeName: string): EvaluateImageNames {
  return (execution) => {
    const templates = containersOf(execution.spec).map(({ image }, at): [string, string] => [
      `(image ${at + 1})`,
      image,
    ]);
    const texts = evaluateTemplates(evaluate, execution, templates, nodeName);
    return templates.map(([key]) => {
      const written = texts[key]!;
      // An expression's value may look like another expression, which `imageFault` would let pass.
      const fault = imageFault(written.replaceAll('${{', ' '));
      if (fault !== '')
        throw new SkeinError('MODULE_SPAWN', `the image ${JSON.stringify(written)} ${fault}`);
      return { written, name: expandImageName(written) };
    });
  };
}

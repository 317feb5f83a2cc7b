/** Evaluates the `packages` of an execution, on the node that runs the execution. */
import { requirementOf } from '../../core/cell/spec/matching.ts';
import { SkeinError } from '../../errors.ts';
import type { EvaluatePackages } from '../../ports/image-names.ts';
import { channelFault, packageNameOf, specFault } from '../../records/packages.ts';
import type { EvaluateEnv } from '../shared/environment.ts';
import { evaluateTemplates } from './cache-keys.ts';

export function packageRequestWith(evaluate: EvaluateEnv, nodeName: string): EvaluatePackages {
  return (execution) => {
    const { packages, action, requires } = execution.spec;
    const { channels } = packages!;
    const named = packages!.specs.map((spec, at) => [`(package ${at + 1})`, spec] as const);
    const open = named.filter(([, spec]) => spec.includes('${{'));
    const texts = open.length === 0 ? {} : evaluateTemplates(evaluate, execution, open, nodeName);
    const specs = named.map(([key, spec]) => (texts[key] ?? spec).trim());
    for (const spec of specs) refuse(JSON.stringify(spec.slice(0, 100)), specFault(spec));
    for (const channel of channels) refuse('a channel', channelFault(channel));
    if (action.type === 'python' && !specs.some((spec) => packageNameOf(spec) === 'python'))
      specs.push('python>=3.9');
    // The label `gpu` may assign no device, and `requires.gpu` may differ between items.
    const hasLabel = requires.gpu === undefined && requirementOf(execution.spec).usesGpus;
    const usesGpus = hasLabel || (execution.gpus?.length ?? 0) > 0;
    return { specs, channels, ...(usesGpus && { usesGpus }) };
  };
}

function refuse(what: string, fault: string): void {
  if (fault !== '') throw new SkeinError('PACKAGES_FAILED', `\`packages\`: ${what} ${fault}`);
}

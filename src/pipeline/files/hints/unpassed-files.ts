/** Advises a module that reads a dependency's file by its name, as it could with make or GitLab. */
import { posix } from 'node:path';
import { tryOr } from '../../../errors.ts';
import { dotGlobMatcher } from '../glob.ts';

interface Output {
  readonly name: string;
  readonly pattern: string;
}

/** Returns the output that would contain a file, itself or in one of its directories. */
export function outputWith<T extends Output>(outputs: readonly T[], file: string): T | undefined {
  const path = posix.normalize(file);
  return outputs.find(({ pattern }) => {
    const glob = posix.normalize(pattern).replace(/\/$/, '');
    const isRelated = path.startsWith(`${glob}/`) || glob.startsWith(`${path}/`);
    return isRelated || glob === path || tryOr(() => dotGlobMatcher(glob)(path), false);
  });
}

/** Says how a module takes an output of its dependency. */
export function inputAdvice(need: string, output: string): string {
  // The prefix keeps an output called `path` or `home` from replacing that variable.
  const variable = `IN_${output.toUpperCase().replaceAll(/\W/g, '_')}`;
  const input = `${variable}: "\${{ needs.${need}.outputs.${output} }}"`;
  return `add \`inputs: { ${input} }\`, and use the path in "$${variable}"`;
}

/**
 * Outputs whose path contains expressions. The node evaluates them before the module starts, and
 * the supervisor matches the values as literal text.
 */
import type { OutputSpec } from '../../core/cell/spec/types.ts';
import { isComputed } from '../../core/lib/paths/output-pattern.ts';
import { SkeinError } from '../../errors.ts';

/** An output whose `pattern` contains no expressions any more. */
export interface ResolvedOutput extends OutputSpec {
  /**
   * Set if the pattern had expressions. The pieces form `pattern`; those at even positions are
   * pattern text, and those at odd positions are values.
   */
  readonly pieces?: readonly string[];
  /** Whether the output is stored as a tree even if it is one file, which keeps its directories. */
  readonly isTree?: boolean;
  /** Whether the files become items, so that a matching directory does not bring its own. */
  readonly isItems?: boolean;
}

/** Matches one expression. A string literal in it may contain `}}`. */
const EXPRESSION = /(\$\{\{(?:'[^']*'|[^'])*?\}\})/;

/**
 * @param evaluate Evaluates named templates.
 * @throws SkeinError MODULE_OUTPUT if a value leads outside the working directory.
 */
export function resolveOutputs(
  outputs: readonly OutputSpec[],
  evaluate: (templates: Readonly<Record<string, string>>) => Readonly<Record<string, string>>,
): readonly ResolvedOutput[] {
  return outputs.map((output) => {
    if (!isComputed(output.pattern)) return output;
    const written = output.pattern.split(EXPRESSION);
    const label = `(path of output ${output.name})`;
    const pieces = written.map((piece, at) =>
      at % 2 === 0 ? piece : evaluate({ [label]: piece })[label]!,
    );
    const pattern = pieces.join('');
    const fault = pathFault(pattern);
    if (fault !== undefined)
      throw new SkeinError(
        'MODULE_OUTPUT',
        `output "${output.name}": ${JSON.stringify(output.pattern)} evaluates to ${JSON.stringify(pattern.slice(0, 200))}, which ${fault}`,
      );
    // The kind of an output follows from how it is written, so that all items have the same kind.
    const isTree = written.some((piece, at) =>
      at % 2 === 0 ? at > 0 && piece.includes('/') : /\bitem\b\W+(?:relpath|dir)\b/i.test(piece),
    );
    return { ...output, pattern, pieces, isTree };
  });
}

function pathFault(path: string): string | undefined {
  if (path === '') return 'is empty';
  if (/[\\\0]/.test(path) || !path.isWellFormed()) return 'is not a valid path';
  const isAbsolute = path.startsWith('/') || (process.platform === 'win32' && /^\w:/.test(path));
  return isAbsolute || path.split('/').includes('..')
    ? 'is outside the working directory'
    : undefined;
}

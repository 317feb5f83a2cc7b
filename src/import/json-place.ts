/**
 * Locates values and syntax errors in JSON text. `JSON.parse` discards positions, and finding them
 * is much slower, so it is done only when there is a problem to report.
 */
import { isMap, isNode, isScalar, isSeq, parseDocument } from 'yaml';
import { NOWHERE, type Span } from '../pipeline/text/problems.ts';
import { LOCATED_LENGTH_MAX } from './limits.ts';

/** The map keys and list indexes that lead from the root to a value. */
export type JsonPath = readonly (string | number)[];

/**
 * Returns a function that finds the span of the value at a path, or of its closest ancestor.
 * @param text Must be valid JSON.
 */
export function placesIn(text: string): (path: JsonPath) => Span {
  if (text.length > LOCATED_LENGTH_MAX) return () => NOWHERE;
  const { contents } = parseDocument(text, { uniqueKeys: false, prettyErrors: false });
  return (path) => {
    let node: unknown = contents;
    for (const step of path) {
      // If a key is repeated, the last one wins, as in `JSON.parse`.
      const child = isMap(node)
        ? node.items.findLast(({ key }) => isScalar(key) && key.value === step)?.value
        : isSeq(node) && node.get(step, true);
      if (!isNode(child)) break;
      node = child;
    }
    return isNode(node) && node.range ? { start: node.range[0], end: node.range[1] } : NOWHERE;
  };
}

/** Returns the offset of the syntax error that `JSON.parse` threw for the text. */
export function syntaxErrorAt(text: string, { message }: Error): number | undefined {
  const position = / at position (\d+)(?: \(line .*\))?$/.exec(message)?.[1];
  if (position !== undefined) return Number(position);
  if (!message.startsWith('Unexpected token')) return text.length;
  if (text.length > LOCATED_LENGTH_MAX) return undefined;
  // This message has no position. The token ends the shortest prefix that gets it too.
  let [low, high] = [0, text.length];
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (hasUnexpectedToken(text.slice(0, middle))) high = middle;
    else low = middle;
  }
  return low;
}

function hasUnexpectedToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return (error as Error).message.startsWith('Unexpected token');
  }
}

/** Formats a path for messages, for example `workflow.execution.tasks[3]`. */
export function pathText(path: JsonPath): string {
  return path
    .map((step, i) => (typeof step === 'number' ? `[${step}]` : `${i === 0 ? '' : '.'}${step}`))
    .join('');
}

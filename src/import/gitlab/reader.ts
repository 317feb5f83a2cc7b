/**
 * Reads typed values as GitLab does, by the rules of YAML 1.1. A value of another type needs
 * attention, and is never taken for a default in silence.
 */
import type { InputEntry, InputNode, InputScalar } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import type { Notes } from '../notes.ts';
import { at, itemsOf, markRead, readEntries, subtreeText } from '../yaml-access.ts';

const NUMBER = /^[-+]?(?:0|[1-9]\d*(?:[_,]\d+)*)$/;
const SECONDS: readonly (readonly [RegExp, number])[] = [
  [/^(?:s|secs?|seconds?)?$/, 1],
  [/^(?:m|mins?|minutes?)$/, 60],
  [/^(?:h|hrs?|hours?)$/, 3600],
  [/^(?:d|days?)$/, 86_400],
  [/^(?:w|wks?|weeks?)$/, 604_800],
];

export class Reader {
  readonly notes: Notes;

  constructor(notes: Notes) {
    this.notes = notes;
  }

  /** Reports a value that GitLab would refuse. */
  invalid(node: InputNode, allowed: string): undefined {
    const what = node.kind === 'scalar' ? 'value' : node.kind;
    this.notes.attention(
      markRead(node),
      `the ${what} ${quote(subtreeText(node))} is not valid here`,
      `write ${allowed}`,
    );
    return undefined;
  }

  text(node: InputNode | undefined): string | undefined {
    if (node === undefined) return undefined;
    return node.kind === 'scalar' && node.value !== null
      ? node.source
      : this.invalid(node, 'a string');
  }

  texts(node: InputNode | undefined): string[] {
    return itemsOf(node).flatMap((item) => this.text(item) ?? []);
  }

  /** Reads a scalar as the value of a variable: `yes` is `true`, and `3.10` is `3.1`. */
  value(node: InputNode | undefined): string | undefined {
    if (node?.kind !== 'scalar') return this.text(node);
    return isPlain(node) ? plainValue(node.source) : node.source;
  }

  /** Reads a key that must be present. */
  required(node: InputNode, key: string): string | undefined {
    const value = at(node, key);
    return value === undefined ? this.invalid(node, `a map with ${quote(key)}`) : this.text(value);
  }

  /** Reads a value that is either a string, or a map in which `key` has that string. */
  named(node: InputNode | undefined, key: string): string | undefined {
    return node?.kind === 'map' ? this.required(node, key) : this.text(node);
  }

  flag(node: InputNode | undefined): boolean | undefined {
    if (node === undefined) return undefined;
    const text = node.kind === 'scalar' && isPlain(node) ? plainValue(node.source) : '';
    return /^(?:true|false)$/.test(text) ? text === 'true' : this.invalid(node, 'true or false');
  }

  integer(node: InputNode | undefined, min: number, max: number): number | undefined {
    if (node === undefined) return undefined;
    const value = node.kind === 'scalar' ? node.value : undefined;
    return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
      ? value
      : this.invalid(node, `a whole number from ${min} to ${max}`);
  }

  oneOf<Word extends string>(
    node: InputNode | undefined,
    words: readonly Word[],
  ): Word | undefined {
    if (node === undefined) return undefined;
    const word = words.find((each) => node.kind === 'scalar' && node.value === each);
    return word ?? this.invalid(node, `one of ${words.join(', ')}`);
  }

  map(node: InputNode | undefined): InputNode | undefined {
    return node === undefined || node.kind === 'map' ? node : this.invalid(node, 'a map');
  }

  entries(node: InputNode | undefined): readonly InputEntry[] {
    return readEntries(this.map(node));
  }

  list(node: InputNode | undefined): readonly InputNode[] | undefined {
    if (node === undefined) return undefined;
    return node.kind === 'list' ? node.items : this.invalid(node, 'a list');
  }

  /** Reads a list whose items may be lists, as after a `!reference` or a YAML alias. */
  flatList(node: InputNode | undefined): readonly InputNode[] | undefined {
    return this.list(node)?.flatMap(flattened);
  }

  /** Converts a duration such as `3 hours 30 minutes`. A bare number is in seconds. */
  duration(node: InputNode | undefined): string | undefined {
    const text = this.text(node)?.toLowerCase();
    if (node === undefined || text === undefined) return undefined;
    let seconds = 0;
    const rest = text.replaceAll(/(\d+(?:\.\d+)?) *([a-z]*)/g, (_, count: string, unit: string) => {
      seconds += Number(count) * (SECONDS.find(([units]) => units.test(unit))?.[1] ?? Number.NaN);
      return '';
    });
    if (!(seconds >= 1) || !/^(?:[\s,]|and)*$/.test(rest))
      return this.invalid(node, 'a duration such as 1h 30m');
    if (seconds % 3600 === 0) return `${seconds / 3600}h`;
    return seconds % 60 === 0 ? `${seconds / 60}m` : `${Math.ceil(seconds)}s`;
  }
}

export function flattened(node: InputNode | undefined): readonly InputNode[] {
  if (node === undefined) return [];
  return node.kind === 'list' ? node.items.flatMap(flattened) : [node];
}

/** Whether a scalar was written without quotes. */
function isPlain({ span, source }: InputScalar): boolean {
  return span.end - span.start === source.length;
}

/** Returns the text of the value that Ruby's YAML parser reads from an unquoted scalar. */
function plainValue(source: string): string {
  if (/^(?:yes|true|on)$/i.test(source)) return 'true';
  if (/^(?:no|false|off)$/i.test(source)) return 'false';
  if (/^(?:~|null)$/i.test(source)) return '';
  const digits = source.replaceAll(/[_,+]/g, '');
  if (NUMBER.test(source) || /^0(?:x[\da-fA-F]+|b[01]+)$/.test(source))
    return String(BigInt(digits));
  if (/^0[0-7]+$/.test(source)) return String(BigInt(`0o${source}`));
  if (/^[-+]?(?:\d+\.\d*|\.\d+)(?:[eE][-+]\d+)?$/.test(source))
    return Number.isInteger(Number(source)) ? Number(source).toFixed(1) : String(Number(source));
  return source;
}

/** Reads `parallel`, which runs a job several times. */
import { literal } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { isSettableName } from '../shell-text.ts';
import { at, itemsOf, type YamlValue } from '../yaml-access.ts';
import { flattened, type Reader } from './reader.ts';

/** GitLab's own limit. */
const COPIES_MAX = 200;

export interface Copy {
  /** The job's name in GitLab, such as `test 1/3` or `build: [arm, musl]`. */
  readonly name: string;
  /** The values of the matrix. */
  readonly values: Readonly<Record<string, string>>;
}

export interface Parallel {
  readonly copies: readonly Copy[];
  /** The matrix of one module for all copies, if their variables have the same names. */
  readonly matrix: YamlValue | undefined;
  /** The templates of the variables that differ between the items of that module. */
  readonly templates: Readonly<Record<string, string>>;
}

export function parallelOf(
  name: string,
  node: InputNode | undefined,
  read: Reader,
): Parallel | undefined {
  if (node === undefined) return undefined;
  if (node.kind !== 'map') {
    const length = read.integer(node, 1, COPIES_MAX) ?? 1;
    const index = Array.from({ length }, (_, position) => position + 1);
    return {
      copies: index.map((each) => ({ name: `${name} ${each}/${length}`, values: {} })),
      matrix: { index },
      templates: {
        CI_NODE_INDEX: '${{ matrix.index }}',
        CI_JOB_NAME: `\${{ format(${literal(`{0} {1}/${length}`)}, ${literal(name)}, matrix.index) }}`,
      },
    };
  }
  const maps = (read.flatList(at(node, 'matrix')) ?? []).map((map) =>
    read.entries(map).map(({ key, value }): [string, string[]] => [
      key,
      itemsOf(value)
        .flatMap(flattened)
        .flatMap((item) => read.value(item) ?? []),
    ]),
  );
  const sizes = maps.map((map) => map.reduce((size, [, values]) => size * values.length, 1));
  const isNamed = maps.every((map) => map.length > 0 && map.every(([key]) => isSettableName(key)));
  const count = sizes.reduce((sum, size) => sum + size, 0);
  if (count === 0 || count > COPIES_MAX || sizes.includes(0) || !isNamed)
    return read.invalid(node, `a \`matrix\` of variables with 1 to ${COPIES_MAX} combinations`);
  const combinations = maps.flatMap((map) =>
    map.reduce<Record<string, string>[]>(
      (all, [key, values]) =>
        all.flatMap((one) => values.map((value) => ({ ...one, [key]: value }))),
      [{}],
    ),
  );
  const keys = maps[0]!.map(([key]) => key);
  const isUniform =
    maps.every((map) => map.map(([key]) => key).join() === keys.join()) &&
    !keys.some((key) => key === 'include' || key === 'exclude') &&
    combinations.every((values) => !Object.values(values).join().includes('$'));
  const matrix = maps.length === 1 ? Object.fromEntries(maps[0]!) : { include: combinations };
  const values = keys.map((key) => `\${{ matrix.${key} }}`);
  const numbers = combinations.map((_, position) => position + 1);
  return {
    copies: combinations.map((each) => ({
      name: `${name}: [${Object.values(each).join(', ')}]`,
      values: each,
    })),
    matrix: isUniform && !name.includes('$') ? matrix : undefined,
    templates: {
      ...Object.fromEntries(keys.map((key, position) => [key, values[position]!])),
      CI_NODE_INDEX: `\${{ fromJSON('[${numbers.join(',')}]')[item.index] }}`,
      CI_JOB_NAME: `${name}: [${values.join(', ')}]`,
    },
  };
}

/** Generates the matrix of a job. */
import type { Prng } from '../../../sim/kernel/prng.ts';
import { embed, type Value } from './expressions.ts';

export interface Matrix {
  readonly definition: unknown;
  readonly values: readonly Value[];
  /** A template that is different for each combination, and has no spaces. */
  readonly label: string;
  /** A template that yields shell text, which reads the lane from `$LANE`. */
  readonly command?: string;
}

const COLOUR: Value = { path: 'matrix.colour', literals: ["'red'", "'BLUE'", "'green'", "''"] };
const SIZE: Value = {
  path: 'matrix.size',
  literals: ['1', "'1'", '10', "'3.10'", '3.1'],
  isNumeric: true,
};
const EXTRA: Value = { path: 'matrix.extra', literals: ['true', "'true'", 'false', "'x'", "''"] };

const COMMANDS = [
  'echo "$LANE quoted  ${A-}" >> "$TRACE"',
  'echo $LANE first >> "$TRACE" && echo $LANE second >> "$TRACE"',
  `for word in a 'b c'; do echo "$LANE $word"; done >> "$TRACE"`,
  'B=inline; echo "$LANE $B" >> "$TRACE"; exit 4',
];

export function generateMatrix(random: Prng): Matrix {
  if (random.chance(0.2)) return commandMatrix(random);
  const sizes = random.pick<unknown[]>([[1, 10], ['3.10', 1], [1.5]]);
  const hasSizes = random.chance(0.5);
  const entries = [
    { colour: 'red', extra: true },
    { colour: 'green' },
    { colour: 'green', extra: false },
    { colour: 'blue', size: sizes[0], extra: 'x' },
    { colour: 'red', size: 2 },
    { extra: 'y' },
  ];
  const include = random.shuffle(entries).slice(0, random.int(1, 2));
  const exclude = [random.pick([{ colour: 'blue' }, { colour: 'blue', size: sizes[0] }])];
  const definition = random.chance(0.15)
    ? { include }
    : {
        colour: ['red', 'blue'],
        size: hasSizes ? sizes : undefined,
        exclude: hasSizes && random.chance(0.7) ? exclude : undefined,
        include: random.chance(0.6) ? include : undefined,
      };
  const text = JSON.stringify(definition);
  const values = [COLOUR, SIZE, EXTRA].filter(({ path }) =>
    text.includes(`"${path.slice('matrix.'.length)}"`),
  );
  return { definition, values, label: values.map(({ path }) => embed(path)).join(',') };
}

/** Returns a matrix whose colours are the JSON list in the output `list` of a job. */
export function dynamicMatrix(job: string): Matrix {
  const definition = { colour: embed(`fromJSON(needs.${job}.outputs.list)`) };
  return { definition, values: [COLOUR], label: embed(COLOUR.path) };
}

function commandMatrix(random: Prng): Matrix {
  const [first, second] = random.shuffle(COMMANDS);
  const rows = [
    { colour: 'red', command: first },
    { colour: 'blue', command: second },
  ];
  const isNested = random.chance(0.4);
  const prefix = isNested ? 'matrix.task' : 'matrix';
  return {
    definition: isNested ? { task: rows } : { include: rows },
    values: [{ ...COLOUR, path: `${prefix}.colour` }],
    label: embed(`${prefix}.colour`),
    command: embed(`${prefix}.command`),
  };
}

/** Random output values, with the keys, numbers and strings that are hard to sort and to write. */
import fc from 'fast-check';
import { OPAQUE_LENGTH_MIN } from '../../../src/core/lib/values/opaque-json.ts';
import type { Json } from '../../../src/records/json.ts';

const text = fc.oneof(
  fc.string({ maxLength: 6 }),
  fc.string({ unit: 'binary', maxLength: 4 }),
  fc.string({ unit: 'binary-ascii', maxLength: 4 }),
);
const key = fc.oneof(text, fc.constantFrom('9', '10', '01', '4294967295', '__proto__', 'toJSON'));
const number = fc.oneof(
  fc.integer(),
  fc.double({ noNaN: true, noDefaultInfinity: true }),
  fc.tuple(fc.integer(), fc.nat(16)).map(([digits, places]) => digits / 10 ** places),
);

const { value } = fc.letrec<{ value: Json }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(fc.constantFrom(null, true, false), number, text),
    fc.array(tie('value'), { maxLength: 5 }),
    fc.array(fc.tuple(key, tie('value')), { maxLength: 5 }).map(Object.fromEntries),
  ),
}));

/** Any value as it leaves a module, which is mostly too short to be opaque. */
export const smallValue = value.map((one) => JSON.parse(JSON.stringify(one)) as Json);

export const largeValue = fc
  .oneof(
    fc.array(smallValue, { minLength: 8, maxLength: 30, size: 'max' }),
    fc
      .array(fc.tuple(key, smallValue), { minLength: 8, maxLength: 30 })
      .map((pairs): Json => Object.fromEntries(pairs)),
    text.map((one) => one.repeat(OPAQUE_LENGTH_MIN)),
  )
  .filter((one) => JSON.stringify(one).length >= OPAQUE_LENGTH_MIN);

/** Returns Python types for a value, some of which do not fit it. */
export function typesFor(one: Json): fc.Arbitrary<Json> {
  const any = fc.constantFrom<Json>(0, 1, 2, null, '-0.0', { each: 1 });
  if (typeof one !== 'object' || one === null) return any;
  const fitting = Array.isArray(one)
    ? fc.tuple(...(one as Json[]).map(typesFor))
    : fc
        .tuple(
          ...Object.entries(one).map(([name, member]) =>
            fc.tuple(fc.constant(name), typesFor(member)),
          ),
        )
        .chain((pairs) => fc.shuffledSubarray(pairs))
        .map((pairs) => pairs.flat());
  return fc.oneof({ arbitrary: fitting, weight: 4 }, { arbitrary: any, weight: 1 });
}

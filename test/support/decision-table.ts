/** Checks a pure decision against a table of rules, for every combination of its facts. */
import assert from 'node:assert/strict';

export const BOOLEANS: readonly boolean[] = [false, true];

/** The values of a fact that is a function, because it is expensive to compute. */
interface Expensive<Value> {
  readonly expensive: readonly Value[];
}

export function expensive<const Value>(values: readonly Value[]): Expensive<Value> {
  return { expensive: values };
}

type ValueOf<Fact> = Fact extends () => infer Value ? Value : Fact;

/** A rule gives one or more values for each fact that matters to it. */
type Rule<Facts> = {
  readonly [Name in keyof Facts]?: ValueOf<Facts[Name]> | readonly ValueOf<Facts[Name]>[];
};

interface Table<Facts, Outcome extends string> {
  /** All values of each fact. */
  readonly facts: {
    readonly [Name in keyof Facts]: Facts[Name] extends () => infer Value
      ? Expensive<Value>
      : readonly Facts[Name][];
  };
  /** The number of combinations of those values. */
  readonly combinations: number;
  /** The rules that lead to each outcome. They have no order, so they must not overlap. */
  readonly rules: Readonly<Record<Outcome, readonly Rule<Facts>[]>>;
}

type Combination = Readonly<Record<string, unknown>>;
type Domains = Readonly<Record<string, readonly unknown[] | Expensive<unknown>>>;

/**
 * Asserts that exactly one rule covers each combination, that the decision agrees with that rule,
 * and that every outcome and every rule occurs. The decision may compute an expensive fact only if
 * the rule names it, and only once.
 */
export function checkDecision<Facts, Outcome extends string>(
  decide: (facts: Facts) => Outcome,
  table: NoInfer<Table<Facts, Outcome>>,
): void {
  const domains = table.facts as Domains;
  const byOutcome = Object.entries(table.rules as Record<string, readonly Combination[]>);
  const rules = byOutcome.flatMap(([outcome, own]) => own.map((when) => ({ outcome, when })));
  const combinations = combinationsOf(domains);
  assert.equal(combinations.length, table.combinations);
  const unusedRules = new Set(rules);
  const unseenOutcomes = new Set(Object.keys(table.rules));
  for (const combination of combinations) {
    const label = JSON.stringify(combination);
    const matching = rules.filter(({ when }) => matches(when, combination));
    assert.equal(matching.length, 1, `${matching.length} rules cover ${label}`);
    const rule = matching[0]!;
    const mayCompute = new Set(Object.keys(rule.when));
    const facts = Object.entries(combination).map(([name, value]) => {
      const compute = (): unknown => {
        assert.ok(mayCompute.has(name), `${name} is computed needlessly for ${label}`);
        mayCompute.delete(name);
        return value;
      };
      return [name, 'expensive' in domains[name]! ? compute : value];
    });
    const outcome = decide(Object.fromEntries(facts) as Facts);
    assert.equal(outcome, rule.outcome, `${label} gives ${outcome} instead of ${rule.outcome}`);
    unusedRules.delete(rule);
    unseenOutcomes.delete(outcome);
  }
  assert.deepEqual([...unusedRules], []);
  assert.deepEqual([...unseenOutcomes], []);
}

function combinationsOf(domains: Domains): Combination[] {
  let all: Combination[] = [{}];
  for (const [name, domain] of Object.entries(domains)) {
    const values = 'expensive' in domain ? domain.expensive : domain;
    all = all.flatMap((others) => values.map((value) => ({ ...others, [name]: value })));
  }
  return all;
}

function matches(rule: Combination, combination: Combination): boolean {
  return Object.entries(rule).every(([name, wanted]) =>
    [wanted].flat().includes(combination[name]),
  );
}

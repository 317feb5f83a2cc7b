/**
 * Generates the scenario table in docs/internals/scenarios.md from the scenarios, so that it cannot
 * go stale.
 */
import { scenarios } from './list.ts';

const BEGIN = '<!-- scenarios: made by `npm run sim -- --list=table` -->';
const END = '<!-- end of scenarios -->';

export function scenarioTable(): string {
  const lines = [BEGIN, '', '| Name | What happens | Fails with mutant |', '| --- | --- | --- |'];
  for (const { name, description: tells, proof } of scenarios)
    lines.push(
      `| \`${name}\` | ${tells} | ${'argument' in proof ? 'none; see its file' : proof.mutants.map((mutant) => `\`${mutant}\``).join(', ')} |`,
    );
  lines.push('', END);
  return lines.join('\n');
}

/** Returns the page with its table regenerated, or undefined if it has no table. */
export function withScenarioTable(page: string): string | undefined {
  const [from, to] = [page.indexOf(BEGIN), page.indexOf(END)];
  return from < 0 || to < from
    ? undefined
    : page.slice(0, from) + scenarioTable() + page.slice(to + END.length);
}

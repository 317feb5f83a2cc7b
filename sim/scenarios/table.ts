/** Shows the scenarios as a Markdown table, with the mutants that make each one fail. */
import { scenarios } from './list.ts';

export function scenarioTable(): string {
  const lines = ['| Name | What happens | Fails with mutant |', '| --- | --- | --- |'];
  for (const { name, description: tells, proof } of scenarios)
    lines.push(
      `| \`${name}\` | ${tells} | ${'argument' in proof ? 'none; see its file' : proof.mutants.map((mutant) => `\`${mutant}\``).join(', ')} |`,
    );
  return lines.join('\n');
}

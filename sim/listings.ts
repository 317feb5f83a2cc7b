/** Implements `npm run sim -- --list`. */
import { exemptionId, exemptions } from './checkers/exemptions.ts';
import { readInvariants } from './invariants.ts';
import { mutants } from './mutants/list.ts';
import type { ListName } from './runner/arguments.ts';
import { scenarios } from './scenarios/list.ts';
import { scenarioTable } from './scenarios/table.ts';

export const listings: Readonly<Record<ListName, () => string>> = {
  scenarios: () => columns(scenarios.map(({ name, description }) => [name, description])),
  mutants: () => columns(mutants.map(({ name, rule, breaks }) => [name, `${breaks} (${rule})`])),
  invariants: () =>
    columns([
      ...readInvariants().flatMap(({ id, description, file }): Row[] => [
        [id, `${description} (${file})`],
        ...exemptionRows(id),
      ]),
      ['any', 'These exemptions apply to every invariant.'],
      ...exemptionRows('any'),
    ]),
  table: scenarioTable,
};

type Row = readonly [name: string, text: string];

function exemptionRows(invariant: string): Row[] {
  const declared: Readonly<Record<string, Readonly<Record<string, string>>>> = exemptions;
  return Object.entries(declared[invariant] ?? {}).map(([name, reason]) => [
    '',
    `except ${exemptionId(invariant, name)}: ${reason}`,
  ]);
}

function columns(rows: readonly Row[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, text]) => `${name.padEnd(width)}  ${text}`).join('\n');
}

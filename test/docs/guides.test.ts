/**
 * Runs the examples of each guide on three nodes, and compares the output that the guide shows.
 * `node test/docs/guides.test.ts PAGE… [--show]` runs only some pages, and can print their output.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { shell } from './support/cluster-of-one.ts';
import { ExampleCluster } from './support/example-cluster.ts';
import { ExampleSession } from './support/example-session.ts';
import { stepsOf, type Step } from './support/example-steps.ts';
import { guides, type Page } from './support/pages.ts';

/** An example of `skein exec` must not need advice, even if its output is not shown. */
const EXEC_WARNING = /^\$ .*skein exec [^]*^skein: (?:warning|hint|note: (?!the command removed))/m;

const requested = process.argv.filter((argument) => argument.endsWith('.md'));
for (const name of requested)
  assert.ok(
    guides.some(({ file }) => file === name),
    `${name} is not a guide`,
  );

const chosen = guides
  .filter(({ file }) => requested.length === 0 || requested.includes(file))
  .filter((page) => stepsOf(page).some(({ kind }) => kind === 'command'));

/** Returns whether a step neither changes the nodes nor depends on what other pages have done. */
function canShareNodes(step: Step): boolean {
  const clusterWide = /\bskein (?!run |exec|logs|pipeline|module|init)|\/mnt\/|\/srv\/|cache|:8080/;
  return 'text' in step && !clusterWide.test(step.text);
}

async function missingProgram({ directives }: Page): Promise<string | undefined> {
  const needed = directives.flatMap(({ name, value }) =>
    name === 'needs' ? value.split(' ') : [],
  );
  for (const program of ['bash', ...needed])
    if ((await shell(`command -v ${program}`, {})).code !== 0) return program;
  return undefined;
}

async function checkExamples(page: Page, cluster: ExampleCluster): Promise<void> {
  const steps = stepsOf(page);
  const needsExamples = steps.some((step) => 'text' in step && step.text.includes('examples/'));
  const session = new ExampleSession(cluster, needsExamples);
  const problems: string[] = [];
  for (const step of steps) {
    const outcome = await session.perform(step);
    if (outcome === undefined) continue;
    if (process.argv.includes('--show')) console.log(outcome.transcript);
    if (outcome.problem !== undefined) problems.push(`${outcome.transcript}^ ${outcome.problem}`);
    if (EXEC_WARNING.test(outcome.transcript)) problems.push(`${outcome.transcript}^ it warns`);
  }
  if (problems.length > 0) throw new Error(`${page.file}\n${problems.join('\n\n')}`);
}

const groups = Map.groupBy(chosen, (page) =>
  stepsOf(page).every(canShareNodes) ? 'the guides that only submit runs' : page.file,
);

for (const [name, group] of groups)
  test(`the examples work as shown in ${name} [full]`, async (t) => {
    const cluster = new ExampleCluster();
    t.after(() => cluster.stop());
    await cluster.start();
    for (const page of group) {
      const missing = await missingProgram(page);
      const skip = missing !== undefined && `${missing} is not installed`;
      await t.test(page.file, { skip }, () => checkExamples(page, cluster));
    }
  });

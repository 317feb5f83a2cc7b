/** GitHub Actions, with `act` as the reference. It runs the steps on this machine, without containers. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { programsWithoutTools } from '../../e2e/support/programs.ts';
import type { Place, System } from '../case.ts';
import { runOffline } from '../offline.ts';
import { readLines, type Trace } from '../trace.ts';
import { generateCase, type GithubCase } from './workflow.ts';

export const system: System<GithubCase> = {
  version: ['act', '--version'],
  generate: generateCase,
  runReference: runAct,
};

let act: string | undefined;

async function runAct(given: GithubCase, { checkout, scratch, traceFile }: Place): Promise<Trace> {
  const { event, ref, inputs, workflow } = given;
  const payload = join(scratch, 'event.json');
  const fullRef = `refs/${ref.kind === 'tag' ? 'tags' : 'heads'}/${ref.name}`;
  writeFileSync(
    payload,
    JSON.stringify({ ref: fullRef, inputs, repository: { default_branch: 'main' } }),
  );
  const { code, stdout, stderr } = await runOffline(
    [
      (act ??= execFileSync('sh', ['-c', 'command -v act'], { encoding: 'utf8' }).trim()),
      event,
      `--workflows=${workflow}`,
      `--eventpath=${payload}`,
      `--env=TRACE=${traceFile}`,
      '--platform=ubuntu-latest=-self-hosted',
      '--github-instance=git.example.org',
      '--secret=GITHUB_TOKEN=unused',
      '--container-daemon-socket=-',
      '--action-offline-mode',
      '--no-cache-server',
      '--json',
    ],
    checkout,
    {
      HOME: scratch,
      // act starts Node.js for every job if it finds it.
      PATH: programsWithoutTools(),
      ACT_DISABLE_VERSION_CHECK: '1',
      // Without this, act looks for the machine's container engine.
      DOCKER_HOST: `unix://${join(scratch, 'no-engine')}`,
    },
  );
  if (code !== 0 && !/^Error: Job '.*' failed$/m.test(stderr))
    throw new Error(`act could not run the workflow:\n${stderr}${stdout.slice(-2000)}`);
  const events = stdout.split('\n').filter((line) => line.includes('"jobResult":"failure"'));
  // A job with `continue-on-error` does not fail the run ("Workflow syntax"), but act ignores that key.
  const hasFailed = events.some(
    (line) => !given.tolerated.includes((JSON.parse(line) as { jobID: string }).jobID),
  );
  // A skipped job has no outputs ("Contexts"), but act yields the text of their expressions.
  const lines = readLines(traceFile).map((line) =>
    line.replaceAll(/\$\{\{ steps\.[\w-]+\.outputs\.\w+ \}\}/g, ''),
  );
  return { lines, result: hasFailed ? 'failed' : 'succeeded' };
}

/** Hints for the contexts of GitHub Actions, giving the Skein equivalent. */
import { quote } from '../text/problems.ts';

/** The equivalents by `CONTEXT.PROPERTY`, and by `CONTEXT` for all its other properties. */
const hints: ReadonlyMap<string, string> = new Map(
  Object.entries({
    github:
      'use `git` for the commit, `run` for the run, `trigger` for what started it, or `params`',
    'github.sha': 'use `git.commit`',
    'github.ref': 'use `git.ref`, `git.branch` or `git.tag`',
    'github.head_ref': 'use `git.head-branch`',
    'github.base_ref': 'use `git.base-branch`',
    'github.ref_name': 'use `git.tag || git.branch`',
    'github.ref_type': "to test for a tag, use `git.tag != ''`",
    'github.repository': 'use `git.repository`',
    'github.run_id': 'use `run.id`',
    'github.workflow': 'use `run.name`',
    'github.job': 'use `module.name`',
    'github.workspace': 'use `paths.work`',
    'github.event_name': 'use `git.event` or `trigger.kind`, whose values are spelled differently',
    'github.event': 'declare the values that you need in `params`',
    'github.token': 'store a token with `skein secret set NAME`, and use `secrets.NAME`',
    runner: 'use `node.name`, `node.os`, `node.arch` or `paths.temp`',
    'runner.os': 'use `node.os`, which is linux, darwin or win32',
    'runner.arch': 'use `node.arch`, such as x64 or arm64',
    'runner.name': 'use `node.name`',
    'runner.temp': 'use `paths.temp`',
    job: 'use `module.name`, or `success()`, `failure()` and `cancelled()` in `if`',
    'job.status':
      'use `success()`, `failure()` or `cancelled()` in `if`, or `needs.NAME.result` in a later module',
    'job.services': "read the environment variable that the service's `port` names",
    vars: 'use `params` or `env`',
  }),
);

export function githubContextHint(context: string, property = 'NAME'): string | undefined {
  if (context === 'inputs')
    return `declare it in \`params\`, and use ${quote(`params.${property}`)}`;
  return hints.get(`${context}.${property}`) ?? hints.get(context);
}

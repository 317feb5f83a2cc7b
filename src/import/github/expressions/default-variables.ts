/** The `GITHUB_*` and `RUNNER_*` environment variables that GitHub sets for every step. */
import type { InputNode } from '../../../pipeline/text/input.ts';
import type { Notes } from '../../notes.ts';
import { RUNNER_ARCH, RUNNER_OS, type GithubValues } from './github-values.ts';
import { templateOf } from './translate.ts';
import { inlined } from './term.ts';

/** Variables that are set only if a script names them, because their values must be supplied. */
const ON_DEMAND =
  /^GITHUB_(?:ACTOR|ACTOR_ID|BASE_REF|HEAD_REF|REF_PROTECTED|REPOSITORY_ID|REPOSITORY_OWNER_ID|RETENTION_DAYS|RUN_NUMBER|TRIGGERING_ACTOR|WORKFLOW_REF|WORKFLOW_SHA)$/;
/** Variables that are empty without a checkout, and so become parameters if a script tests them. */
const TESTED = /^GITHUB_(?:EVENT_NAME|REF|REF_NAME|REF_TYPE|REPOSITORY|REPOSITORY_OWNER|SHA)$/;
const UNSET = /^GITHUB_(?:ACTION|ACTION_REPOSITORY|EVENT_PATH|STATE)$/;

export class DefaultVariables {
  readonly #values: GithubValues;
  readonly #notes: Notes;
  readonly #named = new Set<string>();

  constructor(values: GithubValues, notes: Notes) {
    this.#values = values;
    this.#notes = notes;
  }

  /** Declares the parameters behind the variables that a script names, and reports missing ones. */
  readScript(node: InputNode, script: string, isDefined: (name: string) => boolean): void {
    for (const line of script.split('\n').filter((each) => !/^\s*#/.test(each))) {
      const isTested = /\[ |\b(?:case|if|test) /.test(line);
      for (const [name] of line.matchAll(/\bGITHUB_[A-Z_]+\b/g)) {
        if (isDefined(name)) continue;
        if (UNSET.test(name))
          this.#notes.attention(
            node,
            `${name} is not set`,
            'pass the values that the script needs as parameters',
          );
        else if (name === 'GITHUB_STEP_SUMMARY')
          this.#notes.info(
            node,
            'the step summary is written to a temporary file, and is not shown',
            'print it, or add it to `outputs`',
          );
        else if (ON_DEMAND.test(name) || (isTested && TESTED.test(name))) {
          this.#named.add(name);
          for (const effect of this.#values.github([propertyOf(name)]).effects.keys())
            effect(node, !line.includes(`{${name}:-`));
        }
      }
    }
  }

  all(): Record<string, string> {
    const values = this.#values;
    const of = (name: string): string => {
      const term = values.github([propertyOf(name)]);
      return templateOf([inlined(term)]);
    };
    /** A variable follows its parameter if there is one, and the checkout otherwise. */
    const following = (param: string, fallbacks: Record<string, string>): Record<string, string> =>
      values.isDeclared(param)
        ? Object.fromEntries(Object.keys(fallbacks).map((name) => [name, of(name)]))
        : fallbacks;
    const ref = 'env.GITHUB_REF';
    return {
      GITHUB_ACTIONS: 'true',
      ...following('github_ref', { GITHUB_REF: `\${{ ${values.checkoutRef} }}` }),
      GITHUB_REF_NAME: `\${{ extract(${ref}, '^(?:refs/[^/]+/)?(.*)') }}`,
      GITHUB_REF_TYPE: `\${{ case(startsWith(${ref}, 'refs/tags/'), 'tag', 'branch') }}`,
      ...following('github_sha', { GITHUB_SHA: '${{ git.commit }}' }),
      ...following('github_repository', { GITHUB_REPOSITORY: '${{ git.repository }}' }),
      GITHUB_REPOSITORY_OWNER: "${{ extract(env.GITHUB_REPOSITORY, '^([^/]*)') }}",
      ...Object.fromEntries(
        ['WORKFLOW', 'RUN_ID', 'RUN_ATTEMPT', 'SERVER_URL', 'API_URL', 'GRAPHQL_URL', 'WORKSPACE']
          .map((name) => `GITHUB_${name}`)
          .concat([...this.#named].filter((name) => ON_DEMAND.test(name)))
          .map((name) => [name, of(name)]),
      ),
      ...(this.#named.has('GITHUB_RUN_NUMBER')
        ? {}
        : following('github_run_number', { GITHUB_RUN_NUMBER: '${{ run.id }}' })),
      // A module's name may also have its caller and its combination, as in `ci/test[0]`.
      GITHUB_JOB: "${{ extract(module.name, '([^/[]*)[^/]*$') }}",
      GITHUB_STEP_SUMMARY: '${{ paths.temp }}/step-summary.md',
      RUNNER_OS: `\${{ ${RUNNER_OS} }}`,
      RUNNER_ARCH: `\${{ ${RUNNER_ARCH} }}`,
      RUNNER_NAME: '${{ node.name }}',
      RUNNER_TEMP: '${{ paths.temp }}',
      RUNNER_TOOL_CACHE: '${{ paths.temp }}',
    };
  }
}

function propertyOf(variable: string): string {
  return variable.slice('GITHUB_'.length).toLowerCase();
}

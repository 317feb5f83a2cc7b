/** The `GITHUB_*` and `RUNNER_*` environment variables that GitHub sets for every step. */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import type { ImportContext } from '../../import-context.ts';
import type { GithubValues } from './github-values.ts';
import { templateOf } from './translate.ts';
import { inlined } from './term.ts';

/** Variables that are set only if a script names them, because their values must be supplied. */
const ON_DEMAND =
  'ACTOR ACTOR_ID BASE_REF HEAD_REF REF_PROTECTED REPOSITORY_ID REPOSITORY_OWNER_ID RETENTION_DAYS RUN_NUMBER TRIGGERING_ACTOR WORKFLOW_REF WORKFLOW_SHA'
    .split(' ')
    .map((name) => `GITHUB_${name}`);
/** Variables that are empty without a checkout, and so become parameters if a script tests them. */
const TESTED = /^GITHUB_(?:EVENT_NAME|REF|REF_NAME|REF_TYPE|REPOSITORY|REPOSITORY_OWNER|SHA)$/;
const UNSET = /^GITHUB_(?:ACTION|ACTION_REPOSITORY|EVENT_PATH|STATE)$/;
const FIXED = 'WORKFLOW RUN_ID RUN_ATTEMPT SERVER_URL API_URL GRAPHQL_URL WORKSPACE'.split(' ');
/** The words of a script that may name another script of the repository. */
const CALLED = /^\.\/[\w/-]+$|\.(?:sh|bash|py|[cm]?js|ts|rb|pl|ps1)$|^make$/;

export class DefaultVariables {
  readonly #values: GithubValues;
  readonly #reading: ImportContext;
  readonly #files = new Map<string, string[]>();

  constructor(values: GithubValues, reading: ImportContext) {
    this.#values = values;
    this.#reading = reading;
  }

  /** Declares the parameters behind the variables that a script names, and reports missing ones. */
  readScript(node: InputNode, script: string, isDefined: (name: string) => boolean): void {
    const files = new Set(script.match(/[\w./-]+/g)?.filter((word) => CALLED.test(word)));
    const called = [...files].flatMap((file) => this.#namedIn(file.replace(/^make$/, 'Makefile')));
    for (const line of [...script.split('\n'), ...called].filter((each) => !/^\s*#/.test(each))) {
      const isTested = /\[ |\b(?:case|if|test) /.test(line);
      for (const [name] of line.matchAll(/\bGITHUB_[A-Z_]+\b/g)) {
        if (isDefined(name)) continue;
        if (UNSET.test(name))
          this.#reading.notes.attention(
            node,
            `${name} is not set`,
            'pass the values that the script needs as parameters',
          );
        else if (ON_DEMAND.includes(name) || (isTested && TESTED.test(name))) {
          for (const effect of this.#values.github([propertyOf(name)]).effects.keys())
            effect(node, !line.includes(`{${name}:-`));
        }
      }
    }
  }

  #namedIn(file: string): string[] {
    return getOrCreate(this.#files, file, () => {
      const text = this.#reading.sources.readPlain(file.replace(/^\.\//, ''));
      return ON_DEMAND.filter((name) => new RegExp(`${name}\\b`).test(text));
    });
  }

  /** A variable follows its parameter if there is one, and the checkout otherwise. */
  all(): Record<string, string> {
    const values = this.#values;
    const translated = ['GITHUB_REF', 'GITHUB_SHA', 'GITHUB_REPOSITORY', ...ON_DEMAND]
      .filter((name) => values.isDeclared(name.toLowerCase()))
      .concat(FIXED.map((name) => `GITHUB_${name}`))
      .map((name) => [name, templateOf([inlined(values.github([propertyOf(name)]))])] as const);
    return {
      GITHUB_ACTIONS: 'true',
      GITHUB_REF: `\${{ ${values.checkoutRef} }}`,
      GITHUB_REF_NAME: "${{ extract(env.GITHUB_REF, '^(?:refs/[^/]+/)?(.*)') }}",
      GITHUB_REF_TYPE: "${{ case(startsWith(env.GITHUB_REF, 'refs/tags/'), 'tag', 'branch') }}",
      GITHUB_HEAD_REF: '${{ git.head-branch }}',
      GITHUB_BASE_REF: '${{ git.base-branch }}',
      GITHUB_SHA: '${{ git.commit }}',
      GITHUB_REPOSITORY: '${{ git.repository }}',
      GITHUB_REPOSITORY_OWNER: "${{ extract(env.GITHUB_REPOSITORY, '^([^/]*)') }}",
      ...Object.fromEntries(translated),
      // A module's name may also have its caller and its combination, as in `ci/test[0]`.
      GITHUB_JOB: "${{ extract(module.name, '([^/[]*)[^/]*$') }}",
      RUNNER_OS:
        "${{ case(node.os == 'darwin', 'macOS', node.os == 'linux', 'Linux', 'Windows') }}",
      RUNNER_ARCH:
        "${{ case(node.arch == 'x64', 'X64', node.arch == 'arm64', 'ARM64', node.arch == 'arm', 'ARM', 'X86') }}",
      RUNNER_NAME: '${{ node.name }}',
      RUNNER_TEMP: '${{ paths.temp }}',
      RUNNER_TOOL_CACHE: '${{ paths.temp }}',
    };
  }
}

function propertyOf(variable: string): string {
  return variable.slice('GITHUB_'.length).toLowerCase();
}

/** The variables that a GitLab file does not define: GitLab's own, and those of the project. */
import { literal } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import type { Notes } from '../notes.ts';
import type { YamlMap } from '../yaml-access.ts';

/** Returns the expression of a usual variable, given those of the others. */
type Derive = (value: (name: string) => string, project: string) => string;

/**
 * The usual variables that become parameters if a condition reads them, with their defaults. A
 * GitLab pipeline is for a tag or for a branch, never for both.
 */
const SETTABLE: Readonly<Record<string, string>> = {
  CI_COMMIT_BRANCH: "case(git.tag != '', '', git.branch)",
  CI_COMMIT_TAG: 'git.tag',
  CI_COMMIT_SHA: 'git.commit',
  CI_COMMIT_MESSAGE: 'git.message',
  CI_DEFAULT_BRANCH: 'git.default-branch',
  CI_PROJECT_PATH: 'git.repository',
  CI_PIPELINE_SOURCE:
    "case(git.event == 'pull-request', 'merge_request_event', git.event == 'schedule', 'schedule', git.event == 'manual', 'web', 'push')",
  CI_MERGE_REQUEST_ID: 'git.pull-request',
  CI_MERGE_REQUEST_IID: 'git.pull-request',
  CI_MERGE_REQUEST_EVENT_TYPE: "(git.pull-request && 'detached')",
  CI_MERGE_REQUEST_SOURCE_BRANCH_NAME: 'git.head-branch',
  CI_MERGE_REQUEST_TARGET_BRANCH_NAME: 'git.base-branch',
};

/** It is set only if the file reads it, because `.git` then needs the commits back to it. */
const BEFORE_SHA = 'CI_COMMIT_BEFORE_SHA';

/** GitLab runs a fork's pipeline in the fork. Here, its `main` must not be taken for the project's. */
const PROPOSED_REF =
  "git.fork && format('refs/merge-requests/{0}/head', git.pull-request) || git.head-branch";

const DERIVED: Readonly<Record<string, Derive>> = {
  CI_COMMIT_REF_NAME: (value) =>
    `(${value('CI_COMMIT_TAG')} || ${value('CI_COMMIT_BRANCH')} || ${PROPOSED_REF})`,
  CI_COMMIT_REF_SLUG: (value) => `slug(${bare(value('CI_COMMIT_REF_NAME'))})`,
  CI_COMMIT_SHORT_SHA: (value) => `extract(${value('CI_COMMIT_SHA')}, '^.{8}')`,
  CI_COMMIT_TITLE: (value) => `extract(${value('CI_COMMIT_MESSAGE')}, '.*')`,
  CI_PROJECT_NAME: (value, project) =>
    `(extract(${value('CI_PROJECT_PATH')}, '[^/]+$') || ${literal(project)})`,
  CI_PROJECT_NAMESPACE: (value) => `extract(${value('CI_PROJECT_PATH')}, '^(.*)/')`,
  CI_PROJECT_PATH_SLUG: (value) => `slug(${value('CI_PROJECT_PATH')})`,
};

/** The usual variables whose values exist only when a job runs. */
const OF_EXECUTION: Readonly<Record<string, string>> = {
  CI_PROJECT_DIR: 'paths.work',
  CI_PIPELINE_ID: 'run.id',
  CI_JOB_ID: "format('{0}-{1}', run.id, slug(module.name))",
  CI_JOB_STATUS: "'running'",
};
const ALWAYS_TRUE = new Set(['CI', 'CI_SERVER', 'GITLAB_CI']);

/** The predefined variables that only some kinds of pipeline or job have. */
const OPTIONAL =
  /^CI_(?:MERGE_REQUEST_|EXTERNAL_PULL_REQUEST_|OPEN_MERGE|DEBUG_|ENVIRONMENT_(?!SLUG)|NODE_|UPSTREAM_|RELEASE_|PIPELINE_(?:TRIGGERED|SCHEDULE)|JOB_MANUAL)/;
/** The predefined variables that are mostly displayed. They are required only in a condition. */
const DISPLAYED =
  /^(?:CI_(?:DEPLOY_|RUNNER_|KUBERNETES_|PIPELINE_(?:URL|NAME)|JOB_(?:URL|IMAGE)|COMMIT_(?:TAG_MESSAGE|DESCRIPTION|AUTHOR))|GITLAB_(?:USER_|FEATURES))/;
/** The other predefined variables. Projects also give their own variables names with `CI_`. */
const PREDEFINED =
  /^CI_(?:API_|BUILDS_DIR|COMMIT_|CONCURRENT_|CONFIG_PATH|ENVIRONMENT_SLUG|DEPENDENCY_PROXY_|JOB_|PAGES_|PIPELINE_|PROJECT_|REGISTRY(?:$|_IMAGE|_USER)|SERVER_|TEMPLATE_REGISTRY)/;
const SECRET =
  /(?:^|_)(?:TOKEN|PASSWORD|PASSWD|PASS|SECRET|KEY|CREDENTIALS?|JWT(?:_V\d)?)$|^CI_REPOSITORY_URL$/;

export function isSecret(name: string): boolean {
  return SECRET.test(name);
}

/** Whether the variable is in the `env` of every imported pipeline. */
export function isUsual(name: string): boolean {
  return (
    ALWAYS_TRUE.has(name) ||
    [SETTABLE, DERIVED, OF_EXECUTION].some((all) => Object.hasOwn(all, name))
  );
}

export function isPredefined(name: string): boolean {
  return isUsual(name) || [OPTIONAL, DISPLAYED, PREDEFINED].some((names) => names.test(name));
}

/** Whether the variable is the branch or the tag, which is empty if it is not set. */
export function isRef(name: string): boolean {
  return name === 'CI_COMMIT_BRANCH' || name === 'CI_COMMIT_TAG';
}

export function isOfMergeRequest(name: string): boolean {
  return name.startsWith('CI_MERGE_REQUEST_');
}

export function isOfExecution(name: string): boolean {
  return Object.hasOwn(OF_EXECUTION, name);
}

/** The parameters of a pipeline. Each is declared when something first needs it. */
export class Parameters {
  readonly declared = new Map<string, YamlMap>();
  /** The global variables that become parameters. A job that does not inherit one must not see it. */
  readonly globals = new Set<string>();
  readonly #notes: Notes;
  readonly #project: string;
  /** The parameters that stand for variables that the file does not define. */
  readonly outside = new Map<string, { readonly isInCondition: boolean }>();

  constructor(notes: Notes, project: string) {
    this.#notes = notes;
    this.#project = project;
  }

  /** Declares a parameter, and returns its expression. */
  declare(name: string, declaration: YamlMap): string {
    if (!this.declared.has(name)) this.declared.set(name, declaration);
    return `params.${name}`;
  }

  /** Returns the expression of a variable that the file does not define, and that is no secret. */
  variable(name: string, node: InputNode, isCondition: boolean): string {
    if (isUsual(name)) return this.#usual(name, isCondition);
    if (name === BEFORE_SHA) return this.declare(name, { default: templateOf('git.last-passed') });
    const isRequired = !OPTIONAL.test(name) && (isCondition || !DISPLAYED.test(name));
    if (!this.outside.has(name))
      this.#notes.info(
        node,
        `\`$${name}\` is set ${isPredefined(name) ? 'by GitLab' : 'outside this file'}`,
        isRequired
          ? `a run that reads it requires the parameter: pass -p ${name}=VALUE, or -p ${name}= if it is not set`
          : `it became a parameter, which is unset unless you pass -p ${name}=VALUE`,
      );
    if (isCondition || !this.outside.has(name))
      this.outside.set(name, { isInCondition: isCondition });
    if (this.declared.get(name)?.['required'] === false && isRequired) this.declared.delete(name);
    return this.declare(
      name,
      isRequired ? { description: 'Empty if the variable is not set' } : { required: false },
    );
  }

  /** Returns the variables that every job has. Call it after all conditions have been read. */
  env(): Record<string, string> {
    const value = (name: string): string => `env.${name}`;
    const expressions = [
      ['GITLAB_CI', "'true'"],
      ['CI_SERVER', "'yes'"],
      ...Object.entries(SETTABLE),
      ...Object.entries(DERIVED).map(([name, derive]) => [name, derive(value, this.#project)]),
      ...Object.entries(OF_EXECUTION),
      ...Array.from(this.declared.keys())
        .filter((name) => this.outside.has(name) || isUsual(name) || name === BEFORE_SHA)
        .map((name) => [name, `params.${name}`]),
    ] as [string, string][];
    return Object.fromEntries(expressions.map(([name, text]) => [name, templateOf(text)]));
  }

  #usual(name: string, isCondition: boolean): string {
    if (ALWAYS_TRUE.has(name)) return name === 'CI_SERVER' ? "'yes'" : "'true'";
    if (isOfExecution(name)) return OF_EXECUTION[name]!;
    const preset =
      SETTABLE[name] ?? DERIVED[name]!((other) => this.#usual(other, isCondition), this.#project);
    // As a parameter, the long expression for the ref's name is written only once.
    if (Object.hasOwn(DERIVED, name) && name !== 'CI_COMMIT_REF_NAME') return preset;
    if (!isCondition && !this.declared.has(name)) return preset;
    if (!isRef(name)) return this.declare(name, { default: templateOf(preset) });
    // A pipeline is for a tag, a branch or a merge request, so choosing one clears the others.
    const isPush = this.declared.has('CI_PIPELINE_SOURCE')
      ? "params.CI_PIPELINE_SOURCE != 'merge_request_event' && "
      : '';
    const unless = (other: string, value: string): YamlMap => ({
      default: templateOf(`${isPush}!params.${other} && ${value} || ''`),
    });
    this.declare('CI_COMMIT_TAG', unless('CI_COMMIT_BRANCH.given', 'git.tag'));
    this.declare('CI_COMMIT_BRANCH', unless('CI_COMMIT_TAG', 'git.branch'));
    return `params.${name}`;
  }
}

function templateOf(expression: string): string {
  return /^'(\w*)'$/.exec(expression)?.[1] ?? `\${{ ${bare(expression)} }}`;
}

/** Removes the parentheses around an expression that this file has put in parentheses. */
function bare(expression: string): string {
  return expression.startsWith('(') ? expression.slice(1, -1) : expression;
}

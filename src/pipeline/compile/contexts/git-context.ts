/**
 * Provides `git.*` to expressions by replacing each reference with its value at submission. Nodes
 * of any version can therefore run the result, and only the modules that read a value have it in
 * their cache key.
 */
import { SkeinError } from '../../../errors.ts';
import type { GitFacts } from '../../../records/run.ts';
import { renamed, renamedTemplate, type Rename } from '../../expressions/renaming.ts';
import type { PipelineForeach } from '../../fields/module/items/foreach.ts';
import type { Pipeline, PipelineModule } from '../../model.ts';
import { rewrittenModule } from '../../reusable/rewrite-module.ts';
import { quote } from '../../text/problems.ts';
import { NO_CHECKOUT } from '../../git/facts.ts';
import type { GitReader } from '../../git/reader.ts';
import {
  eventNames,
  gitLiterals,
  gitNames,
  LAST_PASSED,
  whyUnknown,
  type KnownGit,
} from '../../expressions/git-values.ts';
import { GitFailure } from '../../git/run-git.ts';
import { renamedLiteral } from '../../fields/share-literal.ts';

export interface GitContextOptions {
  /**
   * The facts to record with the run and to use for `git.*`.
   * @default read from the checkout of the pipeline file
   */
  readonly git?: KnownGit;
  /** The URL of a followed repository, from which `git.ref-key` is derived. */
  readonly repositoryUrl?: string;
  /** Reads the details that `git` lacks, if the pipeline needs them. */
  readonly readGitDetail?: (detail: 'defaultBranch' | 'repository' | 'message') => Promise<string>;
  /**
   * Whether to record the facts of the checkout even if no expression reads them.
   * @default true if the run has source files
   */
  readonly recordsGit?: boolean;
  /** The absolute path of the directory for downloaded artifacts, which is not a source. */
  readonly out?: string;
}

interface Submission {
  readonly reader: GitReader;
  readonly recordsGit: boolean;
  /** Whether the files of an earlier run are reused. Its facts describe them. */
  readonly isRepeated: boolean;
  readonly warn: ((warning: string) => void) | undefined;
}

/**
 * Returns the pipeline without references to `git`, and the facts to record with its run.
 * @throws SkeinError PIPELINE_INVALID if the pipeline reads facts that cannot be determined.
 */
export async function resolveGit(
  pipeline: Pipeline,
  { reader, recordsGit, isRepeated, warn = () => undefined }: Submission,
): Promise<{ readonly pipeline: Pipeline; readonly git: GitFacts | undefined }> {
  const read = propertiesOf((rename) => rewritten(pipeline, rename));
  const { file, directory } = pipeline.origin;
  const refusal = (why: string): SkeinError =>
    new SkeinError('PIPELINE_INVALID', `${file} reads \`git.*\`, but ${why}`);
  // Most expressions were checked when the file was loaded, but not those of lists.
  const unknown = [...read].find((name) => !gitNames.includes(name));
  if (unknown !== undefined)
    throw refusal(`${quote(unknown)} is not one of ${gitNames.join(', ')}`);
  const needsCheckout = [...read].some((name) => !eventNames.includes(name));
  if (needsCheckout || recordsGit)
    try {
      await reader.read(read);
    } catch (error) {
      if (!(error instanceof GitFailure)) throw error;
      if (needsCheckout) throw refusal(error.message);
      if (!error.isMissing) warn(`the run's commit is not recorded, because ${error.message}`);
    }
  if (read.size === 0) return { pipeline, git: reader.facts };
  const git = reader.facts ?? NO_CHECKOUT;
  if (!needsCheckout) return { pipeline: rewritten(pipeline, gitLiterals(git)), git: reader.facts };
  if (reader.facts === undefined && isRepeated)
    throw refusal('the earlier run did not record them; submit it again with `skein run FILE`');
  // Text that arrives over HTTP has no checkout, and its sender would not see a warning.
  if (reader.facts === undefined && directory === null)
    throw refusal('it was submitted as text; submit it from its checkout with `skein run FILE`');
  refuseUnknownDefaultBranch(pipeline, git);
  const warning = emptyValuesWarning(file, usedProperties(pipeline, read), git);
  if (warning !== undefined) warn(warning + unknownBranchClause(pipeline, git));
  return { pipeline: rewritten(pipeline, gitLiterals(git)), git };
}

const wholeContext = gitNames.filter((name) => name !== LAST_PASSED);

/** Returns the properties of `git` that `visit` passes to its renaming. */
function propertiesOf(visit: (rename: Rename) => unknown): ReadonlySet<string> {
  const read = new Set<string>();
  visit((context, [name]) => {
    if (context === 'git')
      for (const each of name === undefined ? wholeContext : [name]) read.add(each);
    return undefined;
  });
  return read;
}

/** Returns the names of the modules whose `if`, or that of a step, reads a property of `git`. */
function modulesTesting({ modules }: Pipeline, property: string): string[] {
  const readsIt = (condition: string | null | undefined): boolean =>
    propertiesOf((rename) => renamed(condition ?? '', rename)).has(property);
  return modules
    .filter(
      ({ condition, action }) =>
        readsIt(condition) ||
        (action.type === 'steps' && action.steps.some((step) => readsIt(step.condition))),
    )
    .map(({ name }) => name);
}

/** An empty default branch would equal the empty branch of a detached HEAD, and start a release. */
function refuseUnknownDefaultBranch(pipeline: Pipeline, git: GitFacts): void {
  const why = whyUnknown('default-branch', git);
  if (why === undefined) return;
  const [name] = modulesTesting(pipeline, 'default-branch');
  if (name === undefined) return;
  throw new SkeinError(
    'PIPELINE_INVALID',
    `module ${quote(name)}: \`if\` reads \`git.default-branch\`, but ${why}`,
    {
      hint: 'Set it with `git remote set-head origin --auto`, or make it the default of a parameter.',
    },
  );
}

/**
 * Returns the clause of a warning that names the conditions which test an unknown branch, or ''.
 * A stored trigger may have such a pipeline, so it is not refused.
 */
function unknownBranchClause(pipeline: Pipeline, git: GitFacts): string {
  if (whyUnknown('branch', git) === undefined) return '';
  const [name, ...others] = modulesTesting(pipeline, 'branch');
  if (name === undefined) return '';
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return `. An \`if\` in module ${quote(name)}${more} tests the unknown branch, for which \`git.branch != 'NAME'\` is always true. Check out a branch, or make \`git.branch\` the default of a parameter`;
}

/**
 * Omits `repository` if it is only exported as a variable that no module names, as every imported
 * workflow does. Many checkouts have no `origin`.
 */
function usedProperties(pipeline: Pipeline, read: ReadonlySet<string>): ReadonlySet<string> {
  if (!read.has('repository')) return read;
  const modules = JSON.stringify(pipeline.modules);
  const used = Object.entries(pipeline.env).filter(
    ([name, value]) => !/^\$\{\{\s*git\.repository\s*\}\}$/.test(value) || modules.includes(name),
  );
  return propertiesOf((rename) =>
    rewritten({ ...pipeline, env: Object.fromEntries(used) }, rename),
  );
}

/** Returns one warning about all the values that are read but unknown. */
function emptyValuesWarning(
  file: string,
  read: ReadonlySet<string>,
  git: GitFacts,
): string | undefined {
  if (git.commit === '')
    return git.branch === ''
      ? `${file} is not in a git checkout, so \`git.*\` is empty${read.has('dirty') ? ', and `git.dirty` is true' : ''}`
      : 'the checkout has no commits, so `git.commit` is empty and `git.dirty` is true';
  // Even if a tag is checked out, the user may expect a branch.
  const untagged = { ...git, tag: '' };
  const empty = [...read].flatMap((name) => {
    const why = whyUnknown(name, name === 'branch' ? untagged : git);
    return why === undefined ? [] : [`\`git.${name}\` is empty, because ${why}`];
  });
  return empty.length === 0 ? undefined : empty.join('; ');
}

/** Renames the references in all expressions of a pipeline. */
export function rewritten(pipeline: Pipeline, rename: Rename): Pipeline {
  const { env, concurrency, modules } = pipeline;
  const inText = (text: string): string => renamedTemplate(text, rename);
  const cancels = concurrency?.cancelInProgress ?? false;
  return {
    ...pipeline,
    env: Object.fromEntries(Object.entries(env).map(([name, value]) => [name, inText(value)])),
    concurrency: concurrency && {
      ...concurrency,
      group: inText(concurrency.group),
      cancelInProgress: typeof cancels === 'string' ? inText(cancels) : cancels,
    },
    modules: modules.map((module) => inModule(module, rename)),
  };
}

function inModule(module: PipelineModule, rename: Rename): PipelineModule {
  const { condition, writtenCondition, foreach } = module;
  return {
    ...rewrittenModule(module, rename),
    // The reason for a skip quotes the condition as the user wrote it.
    ...(condition === null ? {} : { writtenCondition: writtenCondition ?? condition }),
    foreach: foreach && { ...foreach, source: inList(foreach.source, rename) },
  };
}

function inList(source: PipelineForeach['source'], rename: Rename): PipelineForeach['source'] {
  if (source.type === 'expression') return { ...source, text: renamed(source.text, rename) };
  if (source.type === 'share') return { ...source, share: renamedLiteral(source.share, rename) };
  if (source.type !== 'matrix') return source;
  const { matrix } = source;
  // A string in place of a list is an expression.
  const inner = <T>(list: T | string): T | string =>
    typeof list === 'string' ? renamed(list, rename) : list;
  return {
    ...source,
    matrix: {
      ...matrix,
      dimensions: matrix.dimensions.map(([name, list]) => [name, inner(list)]),
      include: inner(matrix.include),
      exclude: inner(matrix.exclude),
    },
  };
}

/**
 * Provides `git.*` to expressions by replacing each reference with its value at submission. Nodes
 * of any version can therefore run the result, and only the modules that read a value have it in
 * their cache key.
 */
import { SkeinError } from '../../errors.ts';
import type { GitFacts } from '../../records/run.ts';
import { literal, renamed, renamedTemplate, type Rename } from '../expressions/renaming.ts';
import type { PipelineForeach } from '../fields/module/items/foreach.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { rewrittenModule } from '../reusable/rewrite-module.ts';
import { quote } from '../text/problems.ts';
import { NO_CHECKOUT, readGitFacts } from '../git/facts.ts';
import { GitFailure } from '../git/run-git.ts';

export interface GitContextOptions {
  /**
   * The facts to record with the run and to use for `git.*`.
   * @default read from the checkout of the pipeline file
   */
  readonly git?: GitFacts;
  /**
   * Whether to record the facts of the checkout even if no expression reads them.
   * @default true if the run has source files
   */
  readonly recordsGit?: boolean;
  /** The absolute path of the directory for downloaded artifacts, which is not a source. */
  readonly out?: string;
}

interface Submission extends GitContextOptions {
  /** The earlier run whose files are reused. Its facts describe them. */
  readonly earlier: { readonly git?: GitFacts | undefined } | undefined;
  readonly warn: ((warning: string) => void) | undefined;
}

/**
 * Returns the pipeline without references to `git`, and the facts to record with its run.
 * @throws SkeinError PIPELINE_INVALID if the pipeline reads facts that cannot be determined.
 */
export async function resolveGit(
  pipeline: Pipeline,
  { git: given, recordsGit = false, out, earlier, warn = () => undefined }: Submission,
): Promise<{ readonly pipeline: Pipeline; readonly git: GitFacts | undefined }> {
  const read = new Set<string>();
  rewritten(pipeline, (context, [name = '*']) => void (context === 'git' && read.add(name)));
  const { file, directory } = pipeline.origin;
  const refusal = (why: string): SkeinError =>
    new SkeinError('PIPELINE_INVALID', `${file} reads \`git.*\`, but ${why}`);
  // Most expressions were checked when the file was loaded, but not those of lists.
  const unknown = [...read].find((name) => name !== '*' && !Object.hasOwn(NO_CHECKOUT, name));
  if (unknown !== undefined)
    throw refusal(`${quote(unknown)} is not one of ${Object.keys(NO_CHECKOUT).join(', ')}`);
  let git = given ?? earlier?.git;
  if (git === undefined && directory !== null && (read.size > 0 || recordsGit))
    try {
      git = await readGitFacts(directory, out);
    } catch (error) {
      if (!(error instanceof GitFailure)) throw error;
      if (read.size > 0) throw refusal(error.message);
      if (!error.isMissing) warn(`the run's commit is not recorded, because ${error.message}`);
    }
  if (read.size === 0) return { pipeline, git };
  if (git === undefined && earlier !== undefined)
    throw refusal('the earlier run did not record them; submit it again with `skein run FILE`');
  // Text that arrives over HTTP has no checkout, and its sender would not see a warning.
  if (git === undefined && directory === null)
    throw refusal('it was submitted as text; submit it from its checkout with `skein run FILE`');
  git ??= NO_CHECKOUT;
  if (git.commit === '')
    warn(
      git.branch === ''
        ? `${file} is not in a git checkout, so \`git.branch\`, \`git.tag\` and \`git.commit\` are empty, and \`git.dirty\` is true`
        : 'the checkout has no commits, so `git.commit` is empty and `git.dirty` is true',
    );
  else if (git.branch === '' && (read.has('branch') || read.has('*')))
    warn('`git.branch` is empty, because HEAD is detached');
  return { pipeline: rewritten(pipeline, valuesOf(git)), git };
}

function valuesOf({ branch, tag, commit, dirty }: GitFacts): Rename {
  const values = { branch, tag, commit, dirty };
  return (context, [name]) => {
    if (context !== 'git') return undefined;
    // The parentheses keep an index after the reference valid.
    return name === undefined
      ? { text: `fromJSON(${literal(JSON.stringify(values))})`, parts: 0 }
      : { text: `(${literal(values[name as keyof GitFacts])})`, parts: 1 };
  };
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

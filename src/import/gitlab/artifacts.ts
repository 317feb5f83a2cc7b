/** Translates GitLab `artifacts` into a module's outputs and the inputs of later modules. */
import { FILES_PER_MODULE_MAX } from '../../core/cell/spec/limits.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { Draft } from '../draft.ts';
import { needOf } from '../expression-text.ts';
import { at, itemsOf, markRead, subtreeText, type YamlMap } from '../yaml-access.ts';
import { hiddenFailure } from './after-failure.ts';
import type { Job } from './jobs.ts';
import { flattened } from './reader.ts';
import { discardStep, excludeStep } from './removals.ts';
import type { Variables } from './variables.ts';

const EXPRESSION = /\$\{\{.*?\}\}/g;
const FILE_EXTENSION =
  /\.(?:apk|bin|csv|deb|env|exe|gz|html|jar|json|log|pdf|png|rpm|tgz|txt|war|whl|xml|xz|zip)$/;

type When = 'on_success' | 'on_failure' | 'always';

/** Whether later jobs receive a job's artifacts, and whether some also do after it has failed. */
export type Reception = 'none' | 'afterSuccess' | 'afterFailure';

export interface Artifacts {
  /** The last steps of the module, which remove what is not an artifact. */
  readonly removals: readonly Draft[];
  readonly outputs: YamlMap;
  /** The outputs that later jobs find in their working directory. */
  readonly files: readonly string[];
  /** The outputs whose lines become environment variables of later jobs. */
  readonly dotenv: readonly string[];
  /** The paths of the `files` that may be one file in a subdirectory. Such a file arrives without it. */
  readonly nested: ReadonlyMap<string, string>;
  readonly isKeptOnFailure: boolean;
}

/**
 * Returns a path as a template relative to the working directory, or undefined if it is outside.
 */
export function relativePath(
  text: string,
  node: InputNode,
  variables: Variables,
): string | undefined {
  const path = variables
    .expand(text, node)
    .replace(/^(?:\$\{\{ paths\.work \}\}(?:\/|$)|\.\/|\.$)+/, '');
  if (
    /^[!~/]|\\|(?:^|\/)\.\.(?:\/|$)|\b(?:paths|run|module|env|secrets)\.[\w-]+[^{]*\}\}/.test(path)
  )
    return undefined;
  return path === '' ? '.' : path;
}

export function artifactsOf(owner: Job, reception: Reception): Artifacts {
  const { node: job, variables } = owner;
  const isReceived = reception !== 'none';
  const { read } = variables;
  const node = read.map(at(job, 'artifacts'));
  const outputs: Record<string, YamlMap> = {};
  const nested = new Map<string, string>();
  const add = (kind: string, items: readonly InputNode[]): string[] =>
    items.flatMap((item, index) => {
      const written = read.text(item);
      const path = written === undefined ? undefined : relativePath(written, item, variables);
      const name = `${kind.replaceAll(/\W/g, '_')}${index === 0 ? '' : `-${index + 1}`}`;
      if (path !== undefined) {
        const output = asOutput(path);
        if (kind === 'files' && mayBeNestedFile(path)) nested.set(name, path);
        if (/(?:^|\/)(?:\?|\[[!^]|\*\*(?![/{}]))/.test(output.replaceAll(EXPRESSION, 'x')))
          read.notes.check(
            item,
            `${quote(path)} may leave out hidden files and directories`,
            'a run names those that it leaves out; name the directory without a wildcard to keep them',
          );
        // A missing artifact is only a warning in GitLab.
        outputs[name] = { path: withHiddenNames(output), optional: true };
        return name;
      }
      const what = `the artifact ${quote(written ?? '')} is not a fixed path in the project`;
      read.notes.attention(item, what, 'give it a fixed path, and import again');
      return [];
    });
  const paths = [...(read.flatList(at(node, 'paths')) ?? [])];
  if (read.flag(at(node, 'untracked')) === true) {
    read.notes[isReceived ? 'attention' : 'info'](
      node!,
      `untracked files are ${isReceived ? 'passed on with all other files of the job' : 'not kept as artifacts'}`,
      'list them under `artifacts:paths` instead, and import again',
    );
    if (isReceived) paths.push({ kind: 'scalar', span: node!.span, value: '.', source: '.' });
  }
  const files = add('files', paths);
  const reports = read.entries(at(node, 'reports')).map(({ key, value }) => {
    read.text(at(value, 'coverage_format'));
    return [key, add(key, itemsOf(at(value, 'path') ?? value).flatMap(flattened))] as const;
  });
  const when = read.oneOf(at(node, 'when'), ['on_success', 'on_failure', 'always']) ?? 'on_success';
  const isKeptOnFailure = Object.keys(outputs).length > (when === 'on_success' ? files.length : 0);
  const passesFailure = reception === 'afterFailure' && isKeptOnFailure;
  const discard = isReceived ? discardOf(owner, paths, when, passesFailure) : [];
  const isWithheld = when === 'on_failure' && !(passesFailure && discard !== undefined);
  if (isWithheld)
    read.notes[passesFailure ? 'attention' : 'info'](
      node!,
      'the artifacts are also kept after a success',
      passesFailure
        ? 'no module receives them; set `when: always`, and import again'
        : 'no module receives them',
    );
  else if (passesFailure && discard === undefined)
    read.notes.check(
      node!,
      `later jobs also receive the files of ${quote(owner.key)} if it fails`,
      'delete them in a last step with `if: failure()`, if that matters',
    );
  const exclusion = exclusionOf(owner, at(node, 'exclude'), isReceived);
  if (passesFailure) for (const step of exclusion) step.set('if', 'always()');
  return {
    removals: [...exclusion, ...(discard ?? [])],
    outputs,
    files: isWithheld ? [] : files,
    dotenv: new Map(reports).get('dotenv') ?? [],
    nested,
    isKeptOnFailure,
  };
}

function exclusionOf(job: Job, exclude: InputNode | undefined, isReceived: boolean): Draft[] {
  if (exclude === undefined) return [];
  const { read } = job.variables;
  const step = isReceived ? excludeStep(pathsOf(job, flattened(exclude)), keptBy(job)) : undefined;
  markRead(exclude);
  if (step?.get('run')) return [step];
  read.notes[isReceived ? 'attention' : 'info'](
    exclude,
    `the artifacts also contain ${quote(subtreeText(exclude))}`,
    'delete these files in a last step',
  );
  return [];
}

/**
 * Returns the steps that apply `artifacts:when`, or undefined if the files cannot be removed.
 * @param passesFailure Whether later modules receive the outputs even if this one fails.
 */
function discardOf(
  job: Job,
  paths: readonly InputNode[],
  when: When,
  passesFailure: boolean,
): Draft[] | undefined {
  const failed = [passesFailure ? 'failure()' : '', hiddenFailure(job)]
    .filter(Boolean)
    .join(' || ');
  const isKept = when === 'always' || (when === 'on_failure' && !passesFailure);
  if (failed === '' || paths.length === 0 || isKept) return [];
  const condition = when === 'on_success' ? failed : `!(${failed})`;
  const step = discardStep(pathsOf(job, paths), keptBy(job), condition);
  return step && [step];
}

function keptBy({ node }: Job): string {
  return [at(node, 'cache'), at(node, 'artifacts', 'reports')].map(subtreeText).join('\n');
}

function pathsOf({ variables }: Job, items: readonly InputNode[]): (string | undefined)[] {
  return items.map((item) => relativePath(variables.read.text(item) ?? '/', item, variables));
}

function isPattern(path: string): boolean {
  return /[*?[{]/.test(path.replaceAll(EXPRESSION, ''));
}

function mayBeNestedFile(path: string): boolean {
  return path.includes('/') && !path.endsWith('/') && !isPattern(path);
}

/** In GitLab, a pattern also takes the directories that it matches, with all their files. */
function asOutput(written: string): string {
  const path = written.replace(/\/$/, '');
  const directory = path.replace(/(?:^|\/)(?:\*\*\/\*|\*\*?)$/, '');
  if (!isPattern(directory)) return directory === '' ? '.' : directory;
  return path.endsWith('**') || FILE_EXTENSION.test(path) ? path : `${path}{,/**{,/.*,/.*/**}}`;
}

/** In GitLab, wildcards also match hidden files and directories, and `*.env` matches `.env`. */
function withHiddenNames(pattern: string): string {
  return pattern.replaceAll(/\$\{\{.*?\}\}|(?<=^|\/)(?:\*\*\/|\*(?![*(])\.?)/g, (part) => {
    // The search for outputs lets `**` enter every directory that the next name matches.
    if (part === '**/') return '**/{,.*/**/}';
    if (part === '*') return '{*,.*}';
    return part === '*.' ? '{*,.*,}.' : part;
  });
}

export interface Received {
  /** The modules that the inputs come from. */
  readonly modules: readonly string[];
  readonly inputs: YamlMap;
  /** The steps that put the files and variables in place. */
  readonly steps: readonly Draft[];
}

interface Input {
  readonly source: Job;
  readonly reference: string;
  /** See `Artifacts.nested`. */
  readonly path: string | undefined;
}

/** Returns what a job receives from the jobs before it. Of the reports, that is only `dotenv`. */
export function receivedBy(job: Job, sources: readonly (readonly [Job, Artifacts])[]): Received {
  const inputsOf = (kind: 'files' | 'dotenv'): Input[] =>
    sources.flatMap(([source, artifacts]) =>
      artifacts[kind].map((name) => ({
        source,
        reference: `\${{ ${needOf(source.module)}.outputs.${name} }}`,
        path: artifacts.nested.get(name),
      })),
    );
  const [files, dotenv] = [inputsOf('files'), inputsOf('dotenv')];
  if (files.length + dotenv.length > FILES_PER_MODULE_MAX) {
    const what = `${quote(job.key)} receives more than ${FILES_PER_MODULE_MAX} artifacts`;
    job.variables.read.notes.attention(job.node, what, 'list those that it uses under `inputs`');
    return { modules: [], inputs: {}, steps: [] };
  }
  const groups: Input[][] = [];
  for (const input of files) {
    const last = groups.at(-1);
    if (last !== undefined && (input.path ?? last[0]!.path) === undefined) last.push(input);
    else groups.push([input]);
  }
  const inputs: Record<string, string | string[]> = {};
  const declare = (variable: string, group: readonly Input[]): string => {
    inputs[variable] = group.length === 1 ? group[0]!.reference : group.map((one) => one.reference);
    return variable;
  };
  const copies = groups.map((group, index) =>
    copyCommand(declare(`JOB_ARTIFACTS${index === 0 ? '' : `_${index + 1}`}`, group), group),
  );
  const steps: Draft[] = [];
  if (copies.length > 0)
    steps.push(new Draft().set('name', 'Extract artifacts').set('run', copies.join('\n')));
  if (dotenv.length > 0) {
    const find = `find "\${${declare('JOB_DOTENV', dotenv)}:-/dev/null}" -type f | sort`;
    const run = `${find} | while read -r file; do tr -d '\\r' < "$file"; echo; done >> "$SKEIN_ENV"`;
    steps.push(new Draft().set('name', 'Load dotenv reports').set('run', run));
  }
  return { modules: [...files, ...dotenv].map(({ source }) => source.module), inputs, steps };
}

/** Copies inputs into the working directory. The variable is empty if their job has not run. */
function copyCommand(variable: string, group: readonly Input[]): string {
  const [{ source, path }] = group as [Input];
  const quoted = (text: string): string =>
    text.replaceAll(/\$\{\{.*?\}\}|[\\"$`]/g, (part) => (part.length === 1 ? `\\${part}` : part));
  const directory = path && `"./${quoted(path.replace(/\/[^/]*$/, ''))}"`;
  const copy = (from: string): string =>
    directory === undefined
      ? `cp -Rfp "${from}" .`
      : `mkdir -p ${directory}; cp -Rfp "${from}" ${directory}`;
  if (group.length === 1 && source.matrix === undefined) {
    const from = `$${variable}`;
    return `if [ -d "${from}" ]; then cp -Rfp "${from}/." .; elif [ -f "${from}" ]; then ${copy(from)}; fi`;
  }
  const whole =
    path === undefined ? 'if' : `if [ -d "$from/${quoted(path)}" ]; then cp -Rfp "$from/." .; elif`;
  return `for from in "\${${variable}:-/dev/null}"/*; do ${whole} [ -d "$from" ]; then ${copy('$from/.')}; fi; done`;
}

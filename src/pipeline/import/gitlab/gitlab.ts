/**
 * Imports GitLab CI files. Each job becomes a module, and the order of the stages becomes `needs`.
 */
import type { InputEntry, InputMap, InputNode } from '../../text/input.ts';
import { NAME_LENGTH_MAX } from '../../limits.ts';
import { quote } from '../../text/problems.ts';
import { Draft } from '../draft.ts';
import { at, entriesOf, has, textAt, textsOf } from '../yaml-access.ts';
import type { Hints } from '../notes.ts';
import type { ImportContext } from '../import-context.ts';
import { GitlabFile, isJob } from './file.ts';
import { filesOf } from './artifacts.ts';
import { isPerJobVariable, readJob } from './job.ts';
import { needsOf, type Job } from './needs.ts';
import {
  both,
  conditionOfRefs,
  not,
  readRules,
  type Condition,
  type TranslatedRules,
} from './rules.ts';

export function isGitlab(root: InputNode): boolean {
  const services = entriesOf(root).find(({ key }) => key === 'services')?.value;
  // A GitLab file may consist of `include` alone. Docker Compose files also have `include`, but
  // their `services` is a map.
  if (has(root, 'include') && services?.kind !== 'map') return true;
  return entriesOf(root).some(
    (entry) =>
      isJob(entry) &&
      ['script', 'extends', 'trigger', 'run'].some((word) => has(entry.value, word)),
  );
}

export function readGitlab(root: InputNode, reading: ImportContext): Draft {
  const file = new GitlabFile(root, reading);
  const written = textsOf(at(file.root, 'stages'));
  const stages = ['.pre', ...(written.length > 0 ? written : usualStages), '.post'];
  const entries = entriesOf(file.root).filter(isJob);
  const names = moduleNames(entries.map(({ key }) => key));
  const jobs = entries.map((entry, index) => jobOf(file, entry, names[index]!, stages));
  const modules = new Draft();
  const byName = new Map(jobs.map((job) => [job.name, job]));
  const needs = needsOf(jobs, byName, file.notes);
  for (const job of jobs)
    modules.set(job.module, readJob(job, { ...reading, file, needs, byName }));
  const env = file.env(new Map(Array.from(file.variables, ([name, { text }]) => [name, text])));
  for (const [name, { isParam }] of file.variables)
    if (isParam) env[name] = `\${{ params.${name} }}`;
  for (const name of file.used)
    if (!isPerJobVariable(name) && !Object.hasOwn(env, name))
      env[name] =
        `\${{ ${/^CI_PIPELINE_I?ID$/.test(name) ? 'run.id' : file.lookup(name, file.root)} }}`;
  const name = textAt(file.root, 'workflow', 'name');
  return new Draft()
    .set('name', name === undefined || name.includes('$') ? undefined : name)
    .set('params', Object.fromEntries(file.params))
    .set('env', env)
    .set('source', '.')
    .set('modules', modules)
    .lead(...restOf(file));
}

const usualStages = ['build', 'test', 'deploy'];

const hints: Hints = {
  auto_cancel: 'stop a run with `skein runs cancel`',
  rules:
    'the pipeline runs whenever it is submitted, so check the conditions before calling `skein run`',
  spec: 'declare the inputs under `params`',
};

/**
 * Reports unsupported file-level keys. Each job reports its own keys, including those inherited
 * from `default`.
 */
function restOf({ root, notes }: GitlabFile): string[] {
  const entries = ['workflow', 'spec'].flatMap(
    (key) => entriesOf(root).find((entry) => entry.key === key) ?? [],
  );
  return notes.unread({ kind: 'map', span: root.span, entries }, hints);
}

function jobOf(
  file: GitlabFile,
  { key: name, value }: InputEntry,
  module: string,
  stages: readonly string[],
): Job & { readonly ruled: TranslatedRules | undefined } {
  const node = file.jobOf(name, value as InputMap);
  const written = textAt(node, 'stage') ?? 'test';
  const stage = stages.indexOf(written);
  if (stage === -1)
    file.notes.add(
      at(node, 'stage') ?? node,
      `the stage ${quote(written)} is not listed in \`stages\``,
      'the module runs before all other stages',
    );
  return {
    name,
    module,
    node,
    stage,
    outputs: filesOf(node, file.notes),
    ...conditionOf(file, name, module, node),
  };
}

function conditionOf(
  file: GitlabFile,
  name: string,
  module: string,
  node: InputMap,
): Pick<Job, 'condition' | 'statusCondition'> & { readonly ruled: TranslatedRules | undefined } {
  const { notes } = file;
  let statusCondition: string | undefined;
  const lookup = (variable: string, place: InputNode): string => file.lookup(variable, place);
  const whenOf = (when: string, place: InputNode): Condition => {
    if (when === 'never') return false;
    if (when === 'always') statusCondition = 'always()';
    else if (when === 'on_failure') statusCondition = 'failure()';
    else if (when === 'manual') {
      const param = `run-${module.replaceAll(/[^A-Za-z0-9_-]+/g, '-')}`;
      file.params.set(param, { type: 'boolean', default: false });
      notes.add(place, `${quote(name)} is a manual job`, `pass -p ${param}=true to run it`);
      return `params.${param}`;
    }
    return true;
  };
  const rules = at(node, 'rules');
  if (rules !== undefined) {
    const ruled = readRules(rules, notes, lookup, whenOf);
    return { condition: ruled.condition, statusCondition, ruled };
  }
  let condition = whenOf(textAt(node, 'when') ?? 'on_success', at(node, 'when') ?? node);
  const only = at(node, 'only');
  const except = at(node, 'except');
  if (only !== undefined) condition = both(condition, conditionOfRefs(only, notes, lookup));
  if (except !== undefined)
    condition = both(condition, not(conditionOfRefs(except, notes, lookup)));
  return { condition, statusCondition, ruled: undefined };
}

/** Converts job names into valid, unique module names. */
function moduleNames(jobs: readonly string[]): string[] {
  const taken = new Set<string>();
  return jobs.map((job) => {
    const base =
      job
        .replaceAll(/[^A-Za-z0-9_@.:+/-]+/g, '-')
        .replaceAll(/\.{2,}/g, '.')
        .replace(/^[^A-Za-z0-9_@]+|-+$/g, '')
        .slice(0, NAME_LENGTH_MAX - 4) || 'job';
    let name = base;
    for (let number = 2; taken.has(name); number++) name = `${base}-${number}`;
    taken.add(name);
    return name;
  });
}

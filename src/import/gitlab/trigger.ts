/** Translates a `trigger` job. A child pipeline in the same repository becomes a reusable pipeline. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { Draft } from '../draft.ts';
import type { ImportContext } from '../import-context.ts';
import { at, itemsOf, markRead, subtreeText, type YamlMap } from '../yaml-access.ts';
import { localFileOf } from './file.ts';
import type { Body } from './job.ts';
import type { Job } from './jobs.ts';
import { isRef } from './predefined.ts';

/** What a child pipeline knows of the job that triggers it. */
export interface Parent {
  /** The names of the variables that the job passes. */
  readonly variables: readonly string[];
  /** The modules that trigger this pipeline, from the top pipeline down. */
  readonly path: readonly string[];
}

export interface Translated {
  readonly draft: Draft;
  readonly parameters: ReadonlyMap<string, YamlMap>;
  readonly usesGit: boolean;
  readonly usesBase: boolean;
}

export type Translate = (root: InputNode, context: ImportContext, parent: Parent) => Translated;

/** GitLab's own limit. */
const NESTING_MAX = 2;

export function triggerOf(
  job: Job,
  context: ImportContext,
  above: readonly string[],
  translate: Translate,
): Body {
  const { variables } = job;
  const { read, parameters } = variables;
  const node = at(job.node, 'trigger')!;
  const [include, ...more] = itemsOf(at(node, 'include'));
  const file = include && more.length === 0 ? localFileOf(include) : undefined;
  const isForwarded = read.flag(at(read.map(at(node, 'forward')), 'yaml_variables')) ?? true;
  const parent = { variables: isForwarded ? job.ownNames : [], path: [...above, job.module] };
  let child = undefined as Translated | undefined;
  const part =
    file === undefined || above.length >= NESTING_MAX
      ? undefined
      : context.importReusable(file, 'inherit', {
          name: `${[...parent.path, 'child'].join('-').replaceAll(/[^\w-]/g, '-')}.yaml`,
          read: (root, own) => (child = translate(root, own, parent)).draft,
        });
  const body = {
    needs: [],
    head: new Draft(),
    env: undefined,
    tail: new Draft(),
    usesGit: false,
    usesBase: false,
  };
  if (part === undefined || child === undefined) {
    read.notes.attention(
      markRead(node),
      `the triggered pipeline ${quote(subtreeText(node))} was not imported`,
      'import it, and name it in `uses`',
    );
    const env = Object.fromEntries(job.ownNames.map((name) => [name, variables.entry(name, node)]));
    return { ...body, tail: new Draft().set('env', env) };
  }
  if (read.oneOf(at(node, 'strategy'), ['depend', 'mirror']) === undefined)
    read.notes.info(
      node,
      'later modules wait for the child pipeline, and its failure fails the run',
      'this is what `strategy: depend` does in GitLab',
    );
  if (job.rules.some(({ when, allowFailure }) => when !== 'manual' && allowFailure !== false))
    read.notes.attention(
      node,
      'a child pipeline cannot be allowed to fail',
      'set `continue-on-error` on its modules',
    );
  const given = Array.from(child.parameters, ([name, declaration]): [string, string] => [
    name,
    parent.variables.includes(name)
      ? variables.expand(`$${name}`, node)
      : `\${{ ${isRef(name) ? parameters.variable(name, node, true) : parameters.declare(name, declaration)} }}`,
  ]);
  const tail = new Draft().set('uses', `./${part.name}`).set('with', Object.fromEntries(given));
  return { ...body, tail, usesGit: child.usesGit, usesBase: child.usesBase };
}

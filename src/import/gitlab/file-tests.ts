/** Translates the conditions on files: `changes` becomes a parameter, and `exists` a module. */
import { literal } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { test, type Condition } from '../conditions/condition.ts';
import { Draft } from '../draft.ts';
import { at } from '../yaml-access.ts';
import type { Variables } from './variables.ts';

const NAME_LENGTH_MAX = 30;

export class FileTests {
  /** The name of the module that looks for files. */
  readonly module: string;
  /** The name of each test, by its kind and its paths. */
  readonly #names = new Map<string, string>();
  readonly #steps = new Map<string, Draft>();

  constructor(module: string) {
    this.module = module;
  }

  /** A checkout cannot tell what a push has changed, so the run asks. */
  changes(node: InputNode, variables: Variables): Condition {
    const { read, parameters } = variables;
    const paths = pathsOf(node, variables);
    const base = read.text(at(node, 'compare_to'));
    const description = `Whether ${paths.join(' or ')} has changed${base === undefined ? '' : ` since ${base}`}`;
    const name = this.#name(`changed-${paths[0]}`, description);
    read.notes.info(
      node,
      `\`changes\` became the parameter ${quote(name)}`,
      `pass -p ${name}=true or -p ${name}=false${base === undefined ? '; in GitLab, it is true for a tag, a new branch, a schedule or a manual pipeline' : ''}`,
    );
    return test(parameters.declare(name, { type: 'boolean', description }));
  }

  exists(node: InputNode, variables: Variables): Condition {
    const paths = pathsOf(node, variables).map((path) => variables.expand(path, node));
    for (const path of paths.filter((each) => /[{!]|^\/|\.\.\//.test(each)))
      variables.read.notes.attention(
        node,
        `the pattern ${quote(path)} of \`exists\` is not supported`,
        'list the files without braces and variables',
      );
    const found = `hashFiles(${paths.map((path) => literal(path.replace(/\/$/, '/**'))).join(', ')})`;
    const name = this.#name(`has-${paths[0]}`, found);
    const step = new Draft().set('if', found).set('run', `echo ${name}=true >> "$SKEIN_OUTPUT"`);
    if (paths.length === 0) return false;
    this.#steps.set(name, step);
    return test(`needs.${this.module}.outputs.${name}`);
  }

  /** Returns the module that looks for files, which is empty if no rule has `exists`. */
  draft(): Draft {
    return new Draft().set('steps', [...this.#steps.values()]);
  }

  #name(wanted: string, key: string): string {
    const base = wanted.replaceAll(/\W+/g, '-').slice(0, NAME_LENGTH_MAX).replace(/-$/, '');
    const isTaken = [...this.#names.values()].includes(base);
    const name = this.#names.get(key) ?? (isTaken ? `${base}-${this.#names.size + 1}` : base);
    this.#names.set(key, name);
    return name;
  }
}

function pathsOf(node: InputNode, { read }: Variables): string[] {
  const list = read.flatList(node.kind === 'map' ? (at(node, 'paths') ?? node) : node);
  return (list ?? []).flatMap((item) => read.text(item) ?? []);
}

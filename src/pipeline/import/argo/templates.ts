/** Expands Argo templates. Each use of a template that runs a command becomes a module. */
import type { InputNode } from '../../text/input.ts';
import { PIPELINE_MODULES_MAX } from '../../limits.ts';
import { quote } from '../../text/problems.ts';
import { SkeinError } from '../../../errors.ts';
import { allOf } from '../all-of.ts';
import { chargePipeline } from '../../work-limit.ts';
import { STEPS_PER_EXPANSION } from '../limits.ts';
import { Draft } from '../draft.ts';
import {
  at,
  has,
  itemsOf,
  markRead,
  textAt,
  subtreeText,
  textsOf,
  type YamlValue,
} from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { readDepends, readWhen } from './conditions.ts';
import { outputName } from './files.ts';
import { hooksOf } from './hooks.ts';
import { itemsIn } from './items.ts';
import { leafOf, noteUnreadKeys, FAILING_PLACEHOLDER, outputsOf } from './leaf.ts';
import { otherKind } from './non-container-templates.ts';
import { textIn } from './text.ts';
import { combineTasks, type TaskArtifact, type Task, type TemplateUse } from './template-use.ts';

/**
 * The steps charged against the pipeline's work limit (see `work-limit.ts`) for each dependency of
 * an expanded task.
 */
const STEPS_PER_NEED = 50;

export class Templates {
  readonly modules = new Draft();
  readonly #templates: ReadonlyMap<string, InputNode>;
  readonly #notes: Notes;
  /**
   * The `TASK.outputs.result` and `TASK.outputs.parameters` references in the workflow. A module
   * captures these outputs only if they are referenced.
   */
  readonly #asked: ReadonlySet<string>;
  readonly #defaults: ReadonlyMap<string, string>;
  #count = 0;

  /** @param defaults Default values of the workflow parameters. */
  constructor(spec: InputNode, notes: Notes, defaults: ReadonlyMap<string, string>) {
    this.#notes = notes;
    this.#defaults = defaults;
    this.#templates = new Map(
      itemsOf(at(spec, 'templates')).map((node) => [textAt(node, 'name') ?? '', node]),
    );
    this.#asked = new Set(
      Array.from(
        subtreeText(spec).matchAll(
          /\b(?:tasks|steps)\.([\w-]+\.outputs\.(?:result|parameters))\b(?!\.)/g,
        ),
        ([, asked]) => asked!,
      ),
    );
  }

  get first(): string {
    return [...this.#templates.keys()][0] ?? '';
  }

  nodeOf(name: string): InputNode | undefined {
    return this.#templates.get(name);
  }

  use(name: string, use: TemplateUse, inline?: InputNode): Task {
    const template = inline ?? this.#templates.get(name);
    if (this.#count > PIPELINE_MODULES_MAX)
      throw new SkeinError(
        'PIPELINE_INVALID',
        `The workflow has more than ${PIPELINE_MODULES_MAX} tasks after its templates are expanded`,
      );
    chargePipeline(
      STEPS_PER_EXPANSION + use.needs.length * STEPS_PER_NEED,
      'expanding its templates',
    );
    if (use.within.includes(name) && inline === undefined)
      return this.#leftOut(
        use,
        `the template ${quote(name)} is recursive`,
        'write the loop as a single command, or set `retry` on the module',
      );
    if (template === undefined)
      return this.#leftOut(use, `the template ${quote(name)} is not defined in this file`);
    const inputs = new Map(use.inputs);
    for (const each of itemsOf(at(template, 'inputs', 'parameters'))) {
      const key = textAt(each, 'name') ?? '';
      const value = textAt(each, 'value') ?? textAt(each, 'default');
      if (!inputs.has(key) && value !== undefined) inputs.set(key, this.#text(value, use));
    }
    const inner = { ...use, inputs, within: [...use.within, name] };
    for (const kind of ['dag', 'steps'] as const)
      if (has(template, kind)) {
        const { task, tasks } =
          kind === 'dag'
            ? this.#dag(at(template, kind)!, inner)
            : this.#steps(at(template, kind)!, inner);
        const left = { ...task, ...this.#leftBy(template, { ...inner, tasks }) };
        this.modules.comment(...noteUnreadKeys(template, this.#notes));
        return left;
      }
    if (has(template, 'container') || has(template, 'script')) return this.#leaf(template, inner);
    const other = otherKind(template, inner, this.#notes);
    if (typeof other !== 'string') return this.#module(inner, other.module, other.run);
    return this.#leftOut(
      use,
      `the template ${quote(name)} is of the unsupported kind \`${other}\``,
    );
  }

  #leftOut(
    use: TemplateUse,
    what: string,
    instead = 'the module fails until you replace its placeholder command',
  ): Task {
    const module = new Draft().lead(this.#notes.add(use.place, what, instead));
    return this.#module(use, module, FAILING_PLACEHOLDER);
  }

  /**
   * Resolves the output parameters and artifacts that a `dag` or `steps` template forwards from its
   * tasks.
   */
  #leftBy(template: InputNode, use: TemplateUse): Pick<Task, 'parameters' | 'files'> {
    const parameters = itemsOf(at(template, 'outputs', 'parameters')).map(
      (node): [string, string] => {
        const from =
          textAt(node, 'valueFrom', 'parameter') ?? textAt(node, 'valueFrom', 'expression');
        const text = from === undefined || from.includes('{{') ? (from ?? '') : `{{${from}}}`;
        return [textAt(node, 'name') ?? '', this.#text(text, use)];
      },
    );
    const files = itemsOf(at(template, 'outputs', 'artifacts')).flatMap(
      (node): [string, TaskArtifact][] => {
        const found = this.#fileOf(
          textAt(node, 'from') ?? textAt(node, 'fromExpression'),
          use,
          node,
        );
        return found === undefined ? [] : [[textAt(node, 'name') ?? '', found]];
      },
    );
    return { parameters: new Map(parameters), files: new Map(files) };
  }

  /**
   * Resolves an artifact reference: `{{tasks.NAME.outputs.artifacts.NAME}}` or
   * `{{inputs.artifacts.NAME}}`.
   */
  #fileOf(
    written: string | undefined,
    use: TemplateUse,
    node: InputNode,
  ): TaskArtifact | undefined {
    const name = /^\s*(?:\{\{)?=?\s*([\w.-]+)\s*(?:\}\})?\s*$/.exec(written ?? '')?.[1] ?? '';
    const [, task = '', file = ''] =
      /^(?:tasks|steps)\.([\w-]+)\.outputs\.artifacts\.([\w-]+)$/.exec(name) ?? [];
    const found =
      use.tasks.get(task)?.files?.get(file) ??
      use.files.get(/^inputs\.artifacts\.([\w-]+)$/.exec(name)?.[1] ?? '');
    if (found === undefined && written !== undefined)
      this.#notes.add(
        node,
        `the artifact \`${written}\` cannot be resolved`,
        'under `inputs`, refer to an output of the module that produces it',
      );
    return found;
  }

  /** Expands the tasks of a `dag` template in dependency order. */
  #dag(dag: InputNode, use: TemplateUse): Tasks {
    const nodes = new Map(
      itemsOf(at(dag, 'tasks')).map((node) => [textAt(node, 'name') ?? '', node]),
    );
    const tasks = new Map<string, Task>();
    const needed = new Set<string>();
    const open = new Set<string>();
    const visit = (name: string): Task | undefined => {
      const node = nodes.get(name);
      if (tasks.has(name) || node === undefined || open.has(name)) return tasks.get(name);
      open.add(name);
      const depends = textAt(node, 'depends') ?? textsOf(at(node, 'dependencies')).join(' && ');
      const found = readDepends(depends, visit);
      if (found === undefined)
        this.#notes.add(
          at(node, 'depends') ?? node,
          `\`depends: ${depends}\` cannot be converted`,
          'list the modules to wait for under `needs`',
        );
      for (const each of found?.names ?? []) needed.add(each);
      const before = (found?.names ?? []).flatMap((each) => tasks.get(each)!.ends);
      const task = this.#task(node, name, {
        ...use,
        needs: before.length > 0 ? before : use.needs,
        conditions: [
          ...(before.length > 0 ? [] : use.conditions),
          ...(found?.condition === undefined ? [] : [found.condition]),
        ],
        tasks,
      });
      tasks.set(name, task);
      return task;
    };
    for (const name of this.#targetsOf(dag, nodes)) visit(name);
    const ends = [...tasks].filter(([name]) => !needed.has(name)).map(([, task]) => task);
    return { task: combineTasks(ends), tasks };
  }

  /**
   * Returns the tasks that `target` selects, or all tasks. Only these and their dependencies are
   * imported.
   */
  #targetsOf(dag: InputNode, nodes: ReadonlyMap<string, InputNode>): Iterable<string> {
    const target = textAt(dag, 'target');
    if (target === undefined) return nodes.keys();
    const names = target.split(/\s+/);
    if (names.every((name) => nodes.has(name))) return names;
    this.#notes.add(
      at(dag, 'target')!,
      `\`target: ${target}\` cannot be resolved, so all tasks were imported`,
      'use `skein run FILE --only MODULE` to run one module and its dependencies',
    );
    return nodes.keys();
  }

  /**
   * Expands a `steps` template. Step groups run in sequence, and the steps within a group run in
   * parallel.
   */
  #steps(steps: InputNode, use: TemplateUse): Tasks {
    const tasks = new Map<string, Task>();
    let last: Task = { ends: use.needs, isConditional: false };
    for (const [index, step] of itemsOf(steps).entries()) {
      const conditions =
        index === 0 ? use.conditions : last.isConditional ? ['!failure() && !cancelled()'] : [];
      const needs = last.ends;
      const found = itemsOf(step).map((node) => {
        const name = textAt(node, 'name') ?? String(index);
        const task = this.#task(node, name, { ...use, needs, conditions, tasks });
        tasks.set(name, task);
        return task;
      });
      last = combineTasks(found);
    }
    return { task: last, tasks };
  }

  #task(node: InputNode, name: string, use: TemplateUse): Task {
    const template = textAt(node, 'template') ?? '';
    const full = moduleName(use.name === '' ? name : `${use.name}/${name}`);
    const place = { ...use, name: full, place: node };
    const items = itemsIn(node, (written) => this.#text(written, place), this.#defaults);
    if (items === 'unknown')
      return this.#leftOut(
        place,
        '`withSequence` cannot be computed at import time',
        'list the items under `foreach`',
      );
    const found = at(node, 'inline') ?? this.#templates.get(template);
    const isNested = has(found, 'dag') || has(found, 'steps');
    const hasJsonItems = /\.outputs\.parameters\s*\}\}/.test(textAt(node, 'withParam') ?? '');
    const inner = { ...place, hasJsonItems };
    if (isNested && Array.isArray(items))
      return combineTasks(
        (items as readonly YamlValue[]).map((item, index) =>
          this.#used(node, template, { ...inner, name: `${full}.${index}` }, item),
        ),
      );
    if (isNested && items !== undefined)
      this.#notes.add(
        node,
        `${quote(name)} loops a \`dag\` or \`steps\` template over a list that is known only at run time`,
        'add `foreach` to each of its modules',
      );
    return this.#used(
      node,
      template,
      isNested || items === undefined ? inner : { ...inner, foreach: items },
    );
  }

  #used(node: InputNode, template: string, use: TemplateUse, item?: YamlValue): Task {
    const inputs = new Map(
      itemsOf(at(node, 'arguments', 'parameters')).map((each) => [
        textAt(each, 'name') ?? '',
        this.#text(
          textAt(each, 'value') ?? `{{${textAt(each, 'valueFrom', 'expression') ?? ''}}}`,
          use,
          item,
        ),
      ]),
    );
    const files = new Map(
      itemsOf(at(node, 'arguments', 'artifacts')).flatMap((each): [string, TaskArtifact][] => {
        const found = this.#fileOf(textAt(each, 'from'), use, each);
        return found === undefined ? [] : [[textAt(each, 'name') ?? '', found]];
      }),
    );
    const conditions = [...use.conditions];
    const when = textAt(node, 'when');
    if (when !== undefined) {
      const condition = readWhen(this.#text(when, use, item));
      if (condition === undefined)
        this.#notes.add(
          at(node, 'when')!,
          `\`when: ${when}\` cannot be converted`,
          'the module is skipped until you rewrite its `if`',
        );
      conditions.push(condition ?? 'false');
    }
    const continues = ['failed', 'error'].some((key) => textAt(node, 'continueOn', key) === 'true');
    const inner = { ...use, inputs, files, conditions, continues };
    const task = has(node, 'templateRef')
      ? this.#leftOut(
          { ...inner, place: markRead(node) },
          '`templateRef` refers to a template in another file',
        )
      : this.use(template, inner, at(node, 'inline'));
    const after = hooksOf(node, task, use, this.#notes);
    for (const hook of after) this.use(hook.template, hook.use);
    this.modules.comment(...noteUnreadKeys(node, this.#notes));
    return { ...task, isConditional: task.isConditional || when !== undefined };
  }

  #text(written: string, use: TemplateUse, item?: YamlValue): string {
    return textIn(written, use, this.#notes, item);
  }

  #leaf(template: InputNode, use: TemplateUse): Task {
    const name = use.name.replace(/^.*\//, '').replace(/\.\d+$/, '');
    const asked = ['result', 'parameters'].filter((what) =>
      this.#asked.has(`${name}.outputs.${what}`),
    );
    const { module, run, artifacts } = leafOf(template, use, this.#notes, new Set(asked));
    const task = this.#module(use, module, run, outputsOf(artifacts));
    const files = artifacts.map(({ name: file, relativePath: own }): [string, TaskArtifact] => [
      file,
      {
        module: task.ends[0]!,
        output: outputName(file),
        path: own,
        isMany: use.foreach !== undefined,
      },
    ]);
    return { ...task, files: new Map(files) };
  }

  #module(use: TemplateUse, module: Draft, run: string, outputs?: YamlValue): Task {
    this.#count++;
    const name = use.name === '' ? 'main' : use.name;
    const text = [run, ...use.conditions, JSON.stringify(use.foreach ?? ''), module.toYaml()].join(
      '\n',
    );
    const asked = [...text.matchAll(/\bneeds(?:\.([\w-]+)|\['([^']+)'\])/g)].map(
      ([, plain, quoted]) => plain ?? quoted!,
    );
    const needs = [...new Set([...use.needs, ...asked])];
    const head = new Draft()
      .set('needs', needs)
      .set('if', use.conditions.length === 0 ? undefined : allOf(use.conditions))
      .set('continue-on-error', use.continues ? true : undefined)
      .set('foreach', use.foreach)
      .append(module)
      .set('run', run)
      .set('outputs', outputs);
    this.modules.set(name, head);
    return { ends: [name], isConditional: use.conditions.length > 0 };
  }
}

interface Tasks {
  readonly task: Task;
  readonly tasks: ReadonlyMap<string, Task>;
}

function moduleName(name: string): string {
  return name.replaceAll(/[^A-Za-z0-9_@.:+/-]+/g, '-').slice(0, 128);
}

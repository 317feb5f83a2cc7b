/**
 * Replaces each module that has `uses: ./other.yaml` with the modules of that reusable pipeline. If
 * `build` includes a module `compile`, it becomes `build/compile`. References to the reusable
 * pipeline's parameters are replaced with the values of `with`, so nodes see only ordinary modules.
 */
import { isDeepStrictEqual } from 'node:util';
import path from 'node:path';
import { NEEDS_PER_RUN_MAX } from '../../core/cell/spec/limits.ts';
import { ordinaryRun } from '../../core/cell/spec/policy.ts';
import type { Matrix, MatrixList } from '../../core/lib/matrix/combinations.ts';
import { isAsWritten } from '../../core/lib/spelled-numbers.ts';
import { isSkeinError } from '../../errors.ts';
import {
  asExpression,
  literal,
  namesIn,
  namesOf,
  renamed,
  renamedTemplate,
  type Name,
  type Rename,
} from '../expressions/renaming.ts';
import { ExpressionProblem, hasExpression, isSingleReference } from '../expressions/syntax.ts';
import { fileActionOf } from '../fields/module/action/action.ts';
import type { PipelineInput } from '../fields/module/files.ts';
import { expressionSource, type PipelineForeach } from '../fields/module/items/foreach.ts';
import { renamedNode } from '../fields/module/items/item-requires.ts';
import { templateOrder } from '../fields/module/order.ts';
import { NAME_LENGTH_MAX } from '../limits.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { isFileType } from '../params/given-files.ts';
import { GIVEN, type KnownParams, type ParamSpec } from '../params/spec.ts';
import { NOWHERE, Problems, quote } from '../text/problems.ts';
import { PipelineTooLarge } from '../work-limit.ts';
import { expandedCondition } from './conditions.ts';
import {
  chargeExpansion,
  copiesOf,
  dependsOnParams,
  ModuleCount,
  namedInCopy,
  previewParams,
  STEPS_PER_COPY,
  type ReusableCopy,
  type ReusableUse,
} from './copies.ts';
import {
  withCopyLimits,
  upstreamModulesOf,
  finalModulesOf,
  listOfValues,
  resultOf,
  withoutItems,
} from './results.ts';
import { rewrittenModule } from './rewrite-module.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { renamedLiteral } from '../fields/share-literal.ts';

/**
 * The maximum length of a generated expression. It is below the expression library's limit, to
 * leave space for the expression into which it is inserted.
 */
const EXPRESSION_LENGTH_MAX = 18_000;

/** The replacement for a parameter of a reusable pipeline. */
type Bound =
  /** The parameter is replaced with an expression. */
  | { readonly type: 'value'; readonly text: string }
  /** The parameter refers to a file parameter of the including pipeline. */
  | { readonly type: 'param'; readonly param: string }
  /**
   * The parameter refers to a module's artifact. If the producer is a reusable pipeline with
   * `foreach`, `from` has one artifact per copy.
   */
  | { readonly type: 'output'; readonly from: readonly FilesFrom[] };

interface FilesFrom {
  readonly module: string;
  readonly output: string;
}

/**
 * Expands the reusable pipelines and reports any problems.
 * @param parts The reusable pipelines, by the name of the including module.
 */
export function expandReusable(
  pipeline: Pipeline,
  parts: ReadonlyMap<string, ReusableUse>,
  problems: Problems,
): Pipeline {
  if (parts.size === 0) return pipeline;
  const { file, text } = pipeline.origin;
  const isOpen = pipeline.modules.some((module) => {
    const part = parts.get(module.name);
    return part !== undefined && dependsOnParams(module, part);
  });
  const whole = assemble(pipeline, parts, previewParams(pipeline), problems);
  if (!isOpen) return whole;
  const settle = (known: KnownParams): Pipeline => {
    const found = new Problems(file, text);
    const settled = assemble(pipeline, parts, known, found);
    found.throwIfAny();
    return settled;
  };
  return { ...whole, settle };
}

/**
 * Expands the reusable pipelines for the given parameters. Substituting `with` values can make an
 * expression too long, too deeply nested or too expensive to evaluate; such errors are reported as
 * problems.
 */
function assemble(
  pipeline: Pipeline,
  parts: ReadonlyMap<string, ReusableUse>,
  known: KnownParams,
  problems: Problems,
): Pipeline {
  try {
    return new Assembly(pipeline, parts, known, problems).whole();
  } catch (error) {
    if (!(error instanceof ExpressionProblem) && !isSkeinError(error, 'MODULE_SPAWN')) throw error;
    const reason = error.message.replace(/^env \w+: /, '');
    problems.add(
      NOWHERE,
      `the values of \`with\` cannot be passed to the reusable pipelines: ${reason}`,
    );
    return pipeline;
  }
}

class Assembly {
  readonly #pipeline: Pipeline;
  /** The copies of each reusable pipeline, by the name of the including module. */
  readonly #parts: ReadonlyMap<string, readonly ReusableCopy[]>;
  readonly #problems: Problems;
  /**
   * The including pipeline's parameters, plus those that `#ownParam` generates for the file
   * parameters of reusable pipelines.
   */
  readonly #params: Record<string, ParamSpec>;
  readonly #bound = new Map<string, ReadonlyMap<string, Bound>>();
  readonly #ends = new Map<string, readonly string[]>();
  #needsCount = 0;

  constructor(
    pipeline: Pipeline,
    parts: ReadonlyMap<string, ReusableUse>,
    known: KnownParams,
    problems: Problems,
  ) {
    this.#pipeline = pipeline;
    const count = new ModuleCount();
    count.add(pipeline.modules.length - parts.size);
    this.#parts = new Map(
      pipeline.modules.flatMap((module) => {
        const part = parts.get(module.name);
        return part === undefined
          ? []
          : [[module.name, copiesOf(module, part, pipeline, known, count, problems)] as const];
      }),
    );
    this.#problems = problems;
    this.#params = { ...pipeline.params };
  }

  whole(): Pipeline {
    const { modules, env, outputs, origin } = this.#pipeline;
    const spans = new Map(origin.actionSpans);
    const all = modules.flatMap((module) => {
      const copies = this.#parts.get(module.name);
      // As in GitHub Actions, reusable pipelines do not inherit the top-level `env`.
      if (copies === undefined)
        return [this.#ownModule({ ...module, env: { ...env, ...module.env } })];
      if (copies.length === 0) return [this.#ownModule(withoutItems(module))];
      const put = copies.flatMap((part, at) => {
        const user = withCopyLimits(module, copies, at);
        return part.pipeline.modules.map((inner) => this.#partModule(user, part, inner));
      });
      for (const { name } of put) spans.set(name, copies[0]!.span);
      this.#checkLength(copies[0]!, put);
      return put;
    });
    return {
      ...this.#pipeline,
      params: this.#params,
      env: {},
      modules: all,
      outputs: Object.fromEntries(
        Object.entries(outputs).map(([name, value]) => [
          name,
          renamedTemplate(value, this.#outside),
        ]),
      ),
      origin: { ...origin, actionSpans: spans },
    };
  }

  #checkLength({ of, file, span }: ReusableCopy, modules: readonly PipelineModule[]): void {
    const long = modules.find(({ name }) => name.length > NAME_LENGTH_MAX);
    if (long !== undefined)
      this.#problems.add(
        span,
        `module ${quote(of)}: including ${quote(file)} creates a module name of ${long.name.length} characters: ${quote(`…${long.name.slice(-40)}`)}`,
        { allowed: `at most ${NAME_LENGTH_MAX}`, hint: 'give the modules shorter names' },
      );
  }

  #ownModule(module: PipelineModule): PipelineModule {
    const inputs = module.files.inputs.flatMap((input) =>
      'param' in input ? [input] : inputsFrom(input.variable, this.#filesOf(input)),
    );
    // An input is empty if it comes from a reusable pipeline whose `foreach` list is empty, because
    // no artifacts are produced.
    const absent = module.files.inputs.filter(
      ({ variable }) => !inputs.some((input) => input.variable === variable),
    );
    const rewritten = rewrittenModule(module, this.#outside);
    return this.#withNeeds(
      {
        ...rewritten,
        env: {
          ...rewritten.env,
          ...Object.fromEntries(absent.map(({ variable }) => [variable, ''])),
        },
        after: module.after.flatMap((each) => this.#endsOf(each)),
        files: { ...rewritten.files, inputs },
        foreach: this.#foreachOf(module),
      },
      module.needs.flatMap((need) => this.#endsOf(need)),
    );
  }

  #partModule(user: PipelineModule, part: ReusableCopy, inner: PipelineModule): PipelineModule {
    const { description } = user;
    const { pipeline, name, condition } = part;
    const rename = this.#insideOf(part);
    const { priority } = pipeline.policy;
    const inputs = inner.files.inputs.flatMap((input) => this.#inputsOf(part, input));
    const within = inner.needs.map((need) => `${name}/${need}`);
    const rewritten = rewrittenModule({ ...inner, env: { ...pipeline.env, ...inner.env } }, rename);
    return this.#withNeeds(
      {
        ...(user.failedValues && { failedValues: user.failedValues }),
        ...namedInCopy(part, rewritten),
        condition: expandedCondition({
          outer: condition === null ? null : renamed(condition, this.#outside),
          mayBeLeftOut: user.needs.length > 0 || user.together.length > 0,
          inner: rewritten.condition,
          innerNeeds: within,
          ...upstreamModulesOf(name, inner, pipeline.modules),
        }),
        writtenCondition: writtenOf([user, inner]),
        ...(user.todo && { todo: [...user.todo, ...(inner.todo ?? [])] }),
        action: this.#actionOf(rewritten, part),
        files: { ...rewritten.files, inputs },
        foreach: this.#partForeach(part, inner, rename),
        ...(inner.affinity && {
          affinity: { ...inner.affinity, with: `${name}/${inner.affinity.with}` },
        }),
        together: [...user.together, ...inner.together.map((each) => `${name}/${each}`)],
        after: [
          ...inner.after.map((each) => `${name}/${each}`),
          ...(within.length > 0 ? [] : user.after.flatMap((each) => this.#endsOf(each))),
        ],
        policy: {
          ...inner.policy,
          priority:
            inner.policy.priority === 0 && priority !== ordinaryRun.priority
              ? priority
              : inner.policy.priority,
        },
        ...(inner.description === undefined && description !== undefined ? { description } : {}),
      },
      within.length > 0 ? within : user.needs.flatMap((need) => this.#endsOf(need)),
    );
  }

  /**
   * Returns the module with its final dependencies: `needs`, plus every module that its
   * expressions, inputs or `foreach` refer to after `with` values are substituted.
   */
  #withNeeds(module: PipelineModule, needs: readonly string[]): PipelineModule {
    const read: string[] = [];
    for (const field of templateOrder)
      if (field.templates !== undefined)
        for (const template of field.templates(module)) read.push(...neededBy(namesOf(template)));
    const asked = module.condition === null ? [] : neededBy(namesIn(module.condition));
    const files = module.files.inputs.flatMap((input) => ('module' in input ? [input.module] : []));
    const list = module.foreach?.source.type === 'need' ? [module.foreach.source.module] : [];
    const all = [...needs, ...read, ...asked, ...files, ...list].flatMap((name) =>
      name.endsWith('/*') ? this.#allOf(name.slice(0, -2)) : [name],
    );
    const unique = [...new Set(all)];
    chargeExpansion(
      STEPS_PER_COPY + Object.keys(module.env).length + all.length + module.after.length,
    );
    this.#needsCount += Math.max(unique.length, module.after.length);
    if (this.#needsCount > NEEDS_PER_RUN_MAX)
      throw new PipelineTooLarge(
        `with its reusable pipelines the pipeline would have more than ${NEEDS_PER_RUN_MAX} dependencies between its modules`,
      );
    return { ...module, needs: unique };
  }

  /**
   * Returns the names of all modules of the reusable pipeline that `part` includes. Returns none if
   * `part` is nested in another reusable pipeline, because the inner expansion already added those
   * dependencies.
   */
  #allOf(part: string): readonly string[] {
    return (this.#parts.get(part) ?? []).flatMap(({ name, pipeline }) =>
      pipeline.modules.map((module) => `${name}/${module.name}`),
    );
  }

  /**
   * Returns the modules to wait for in place of the dependency `need`. If `need` includes a
   * reusable pipeline, these are that pipeline's final modules, on which no other module in it
   * depends.
   */
  #endsOf(need: string): readonly string[] {
    const copies = this.#parts.get(need) ?? [];
    if (copies.length === 0) return [need];
    return getOrCreate(this.#ends, need, () => copies.flatMap(finalModulesOf));
  }

  /**
   * Rewrites the including pipeline's references to the results and outputs of reusable pipelines.
   */
  readonly #outside: Rename = (context, [module = '', section, output = '']) => {
    const copies = context === 'needs' ? this.#parts.get(module) : undefined;
    if (copies === undefined) return undefined;
    if (section === 'result')
      return copies.length === 0 ? undefined : { text: resultOf(copies), parts: 2 };
    if (section !== 'outputs') return undefined;
    const values = copies.flatMap((part) => {
      const value = part.pipeline.outputs[output];
      return value === undefined
        ? []
        : [asExpression(renamedTemplate(value, this.#insideOf(part)))];
    });
    const isMany = this.#pipeline.modules.some(
      ({ name, foreach }) => name === module && foreach !== null,
    );
    if (isMany) return { text: this.#listOf(module, output, values), parts: 3 };
    return values[0] === undefined ? undefined : { text: values[0], parts: 3 };
  };

  #listOf(module: string, output: string, values: readonly string[]): string {
    const text = listOfValues(values);
    if (text.length <= EXPRESSION_LENGTH_MAX) return text;
    this.#problems.add(
      this.#parts.get(module)![0]!.span,
      `${quote(`needs.${module}.outputs.${output}`)} is a list of ${values.length} values, which is too long for an expression`,
      { hint: 'have the reusable pipeline output artifacts, and read them with `inputs`' },
    );
    return `''`;
  }

  /** Rewrites a reusable pipeline's references to its own modules and parameters. */
  #insideOf(part: ReusableCopy): Rename {
    const { name } = part;
    return (context, [first, property]) => {
      if (context === 'needs' && first !== undefined)
        return { text: `needs[${literal(`${name}/${first}`)}]`, parts: 1 };
      if (context !== 'params') return undefined;
      const bound = first === undefined ? undefined : this.#boundOf(part).get(first);
      if (bound?.type === 'value') return { text: bound.text, parts: 1 };
      if (bound?.type === 'param') return { text: `params[${literal(bound.param)}]`, parts: 1 };
      const what =
        first === undefined ? 'all of `params`' : quote(`params.${first}.${property ?? '*'}`);
      this.#problems.add(
        part.span,
        `module ${quote(name)}: ${quote(part.file)} reads ${what}, which ${first === undefined ? 'is not available in a reusable pipeline' : 'is not available for an artifact'}`,
      );
      return undefined;
    };
  }

  #boundOf(part: ReusableCopy): ReadonlyMap<string, Bound> {
    const { name } = part;
    const known = this.#bound.get(name);
    if (known !== undefined) return known;
    const bound = new Map<string, Bound>();
    const computed = new Map<string, ParamSpec>();
    for (const [param, spec] of Object.entries(part.pipeline.params))
      if (spec.computed === undefined || part.given.has(param))
        bound.set(param, this.#bind(part, param, spec));
      else computed.set(param, spec);
    this.#bindComputed(part, computed, bound);
    this.#bound.set(name, bound);
    return bound;
  }

  #bind(part: ReusableCopy, param: string, spec: ParamSpec): Bound {
    const given = part.given.get(param);
    if (isFileType(spec.type)) return this.#bindFiles(part, param, spec);
    const isText = spec.type === 'string';
    const usual = spec.written ?? spec.default;
    if (given === undefined)
      return { type: 'value', text: isText ? literal(usual) : numberText(usual) };
    if (hasExpression(given.value))
      return { type: 'value', text: asExpression(renamedTemplate(given.value, this.#outside)) };
    return { type: 'value', text: isText ? literal(given.value) : numberText(given.value) };
  }

  /**
   * Turns the omitted parameters with a computed default into parameters of the including pipeline,
   * so that the user can set them. Parameters with the same name, type and default are one.
   */
  #bindComputed(
    part: ReusableCopy,
    computed: ReadonlyMap<string, ParamSpec>,
    bound: Map<string, Bound>,
  ): void {
    const outerNames = new Map(Array.from(computed.keys(), (param) => [param, param]));
    const rename: Rename = (context, [param = '', property]) => {
      if (context !== 'params') return undefined;
      const outer = outerNames.get(param);
      if (outer === param) return undefined;
      if (outer !== undefined) return { text: `params[${literal(outer)}]`, parts: 1 };
      if (property === GIVEN) return { text: String(part.given.has(param)), parts: 2 };
      const value = bound.get(param);
      return value?.type === 'value' ? { text: value.text, parts: 1 } : undefined;
    };
    const outerSpec = (spec: ParamSpec): ParamSpec => ({
      ...spec,
      computed: renamedTemplate(spec.computed!, rename),
    });
    // Renaming a parameter changes the defaults that read it, so those may conflict in turn.
    for (let isSettled = false; !isSettled;) {
      isSettled = true;
      for (const [param, spec] of computed) {
        if (outerNames.get(param) !== param || !Object.hasOwn(this.#params, param)) continue;
        const other = this.#params[param]!;
        if (other.type === spec.type && other.computed === outerSpec(spec).computed) continue;
        outerNames.set(param, this.#ownParam(part, param, spec, undefined));
        isSettled = false;
      }
    }
    for (const [param, written] of computed) {
      const outer = outerNames.get(param)!;
      const spec = outerSpec(written);
      const late = namesOf(spec.computed!).find(
        ({ context }) => context !== 'git' && context !== 'params',
      );
      if (late !== undefined)
        this.#problems.add(
          part.span,
          `module ${quote(part.name)}: the default of ${quote(param)} depends on ${quote(late.context)}, which is not known when a run is submitted`,
          { hint: `set ${quote(param)} in \`with\`` },
        );
      // Defaults are evaluated in order, so a name that was only reserved moves to the end.
      if (outer !== param) delete this.#params[outer];
      if (!Object.hasOwn(this.#params, outer)) this.#params[outer] = spec;
      bound.set(param, { type: 'param', param: outer });
    }
  }

  #bindFiles(part: ReusableCopy, param: string, spec: ParamSpec): Bound {
    const { name } = part;
    const given = part.given.get(param);
    const [reference] =
      given !== undefined && isSingleReference(given.value) ? namesOf(given.value) : [];
    const [first = '', section, output = ''] = reference?.path ?? [];
    if (reference?.context === 'params' && section === undefined) {
      const { type, table } = this.#pipeline.params[first]!;
      if (spec.checksum) this.#params[first] = { ...this.#pipeline.params[first]!, checksum: true };
      const isSameTable = spec.table === undefined || isDeepStrictEqual(table, spec.table);
      if (type === spec.type && isSameTable) return { type: 'param', param: first };
    }
    if (reference?.context === 'needs' && section === 'outputs' && spec.table === undefined)
      return { type: 'output', from: this.#filesOf({ module: first, output }) };
    if (given !== undefined && hasExpression(given.value))
      this.#problems.add(
        given.span,
        `module ${quote(name)}: \`with\`: ${quote(param)} must be ${spec.table ? 'a table' : spec.type === 'file' ? 'a file' : 'files'}`,
        {
          allowed: spec.table
            ? '${{ params.NAME }} with the same `columns` and format, or a path'
            : '${{ params.NAME }} of the same type, ${{ needs.MODULE.outputs.NAME }}, or a path',
        },
      );
    return { type: 'param', param: this.#ownParam(part, param, spec, given?.value) };
  }

  /**
   * Declares a new parameter on the including pipeline and returns its name. It supplies a file
   * parameter of the reusable pipeline that `with` omits or sets to a literal path.
   */
  #ownParam(
    { name, pipeline }: ReusableCopy,
    param: string,
    spec: ParamSpec,
    given: string | undefined,
  ): string {
    const wanted = `${name}-${param}`
      .replaceAll(/[^A-Za-z0-9_-]/g, '-')
      .replace(/^[^A-Za-z_]/, '_')
      .slice(0, NAME_LENGTH_MAX - 6);
    let own = wanted;
    for (let at = 1; Object.hasOwn(this.#params, own); at++)
      own = `${wanted}_${at === 1 ? '' : at}`;
    const from = path.relative(this.#pipeline.origin.directory ?? '', pipeline.origin.directory!);
    const fallback =
      typeof spec.default === 'string' && !/^(?:[/~]|blob:|share:)/.test(spec.default)
        ? path.posix.join(from, spec.default)
        : spec.default;
    this.#params[own] = { ...spec, required: false, default: given ?? fallback };
    return own;
  }

  /** Resolves an output to the modules that produce its files in the expanded pipeline. */
  #filesOf(named: FilesFrom): readonly FilesFrom[] {
    const copies = this.#parts.get(named.module);
    return (
      copies?.flatMap(({ name, pipeline }) => {
        const [reference] = namesOf(pipeline.outputs[named.output] ?? '');
        const [module, , output = ''] = reference?.path ?? [];
        return module === undefined ? [] : [{ module: `${name}/${module}`, output }];
      }) ?? [named]
    );
  }

  #inputsOf(part: ReusableCopy, input: PipelineInput): readonly PipelineInput[] {
    const { variable } = input;
    if ('module' in input)
      return [{ variable, module: `${part.name}/${input.module}`, output: input.output }];
    if (input.share)
      return [{ ...input, share: renamedLiteral(input.share, this.#insideOf(part)) }];
    const bound = this.#boundOf(part).get(input.param)!;
    return bound.type === 'output'
      ? inputsFrom(variable, bound.from)
      : [{ variable, param: bound.type === 'param' ? bound.param : input.param }];
  }

  /**
   * Returns the module's action with its `uses` path made relative to the including pipeline's file
   * instead of the reusable pipeline's file.
   */
  #actionOf(module: PipelineModule, { pipeline }: ReusableCopy): PipelineModule['action'] {
    const action = fileActionOf(module.action);
    if (action === undefined) return module.action;
    const from = path.relative(this.#pipeline.origin.directory ?? '', pipeline.origin.directory!);
    const file = path.posix.join(from, action.file);
    return { ...action, file: file.startsWith('../') ? file : `./${file}` };
  }

  #foreachOf({ name, foreach }: PipelineModule): PipelineForeach | null {
    if (foreach?.source.type !== 'need') return foreach;
    const { module, output } = foreach.source;
    const [part] = this.#parts.get(module) ?? [];
    const value = part?.pipeline.outputs[output];
    if (value === undefined) return foreach;
    const [from, ...more] = this.#filesOf(foreach.source);
    if (isSingleReference(value) && from !== undefined && more.length === 0)
      return { ...foreach, source: { type: 'need', ...from } };
    this.#problems.add(
      part!.span,
      `module ${quote(name)}: \`foreach\` iterates over output ${quote(output)} of ${quote(module)}, which ${quote(part!.file)} computes from several values`,
      { hint: 'have one of its modules output the whole list' },
    );
    return foreach;
  }

  #partForeach(
    part: ReusableCopy,
    { foreach: given }: PipelineModule,
    rename: Rename,
  ): PipelineForeach | null {
    if (given === null) return null;
    const { name } = part;
    const foreach =
      given.requires === null ? given : { ...given, requires: renamedNode(given.requires, rename) };
    if (foreach.source.type === 'list' || foreach.source.type === 'nodes') return foreach;
    if (foreach.source.type === 'need')
      return {
        ...foreach,
        source: { ...foreach.source, module: `${name}/${foreach.source.module}` },
      };
    if (foreach.source.type === 'share')
      return {
        ...foreach,
        source: { type: 'share', share: renamedLiteral(foreach.source.share, rename) },
      };
    if (foreach.source.type === 'matrix')
      return { ...foreach, source: this.#partMatrix(part, foreach.source.matrix, rename) };
    const [reference] = namesIn(foreach.source.text);
    const bound = this.#boundOf(part).get(reference?.path[0] ?? '');
    if (bound?.type === 'output' && bound.from.length === 1)
      return { ...foreach, source: { type: 'need', ...bound.from[0]! } };
    const source = expressionSource(renamed(foreach.source.text, rename), (says) => {
      this.#problems.add(
        part.span,
        `module ${quote(name)}: \`foreach\` in ${quote(part.file)} ${says}`,
      );
      return undefined;
    });
    return { ...foreach, source: source ?? foreach.source };
  }

  #partMatrix(
    part: ReusableCopy,
    { dimensions, include, exclude }: Matrix,
    rename: Rename,
  ): PipelineForeach['source'] {
    const listOf = (list: MatrixList): MatrixList => {
      if (typeof list !== 'string') return list;
      const text = renamed(list, rename);
      if (neededBy(namesIn(text)).length > 0)
        this.#problems.add(
          part.span,
          `module ${quote(part.name)}: the matrix in ${quote(part.file)} depends on another module's output`,
          { hint: 'pass a value that is known when the run is submitted' },
        );
      return text;
    };
    return {
      type: 'matrix',
      matrix: {
        dimensions: dimensions.map(([each, list]) => [each, listOf(list)]),
        include: listOf(include),
        exclude: listOf(exclude),
      },
    };
  }
}

/** Combines the conditions of these modules as the user wrote them, for display. */
function writtenOf(modules: readonly PipelineModule[]): string {
  const texts = modules
    .map(({ condition, writtenCondition }) => writtenCondition ?? condition ?? '')
    .filter((text) => text !== '');
  const [only = ''] = texts;
  return texts.length < 2
    ? only
    : texts.map((text) => (text.includes('||') ? `(${text})` : text)).join(' && ');
}

/**
 * Returns one input per artifact. All inputs use the same environment variable, so their files are
 * placed in one directory.
 */
function inputsFrom(variable: string, from: readonly FilesFrom[]): PipelineInput[] {
  return from.map((files) => ({ variable, ...files }));
}

/** Returns a number or boolean as an expression, keeping the spelling of a number. */
function numberText(value: string | number | boolean | null): string {
  if (typeof value !== 'string') return literal(value);
  if (value === 'true' || value === 'false' || isAsWritten(value)) return value;
  return `fromJSON(${literal(value)})`;
}

function neededBy(names: readonly Name[]): string[] {
  return names.flatMap(({ context, path: [name] }) =>
    context === 'needs' && name !== undefined ? [name] : [],
  );
}

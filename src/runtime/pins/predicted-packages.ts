/**
 * Finds the builds with which a dry run looks up a module that has `packages`. The leader cannot wait
 * for a solver, so it lists the requests, and the asking node solves them (`dry-run-solves.ts`). For
 * the requests and platforms that this leaves open, the builds of the latest run are assumed.
 */
import { isPackagePin, packagePinName } from '../../core/cell/images/package-pins.ts';
import { sessionOf, specOf } from '../../core/cell/state/accessors.ts';
import { isFiles } from '../../core/cell/state/foreach.ts';
import { sessionFits } from '../../core/cell/state/scheduling/node-capacity.ts';
import type { CellState, ModuleRecord } from '../../core/cell/state/state.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { tryOr } from '../../errors.ts';
import type { EvaluatePackages } from '../../ports/image-names.ts';
import type { PackageRequest } from '../../ports/packages.ts';
import { containersOf } from '../../records/container.ts';
import type { ImagePin } from '../../records/image-pin.ts';
import { assignItemOf } from '../leader/claims/assigner.ts';
import { executionOf } from '../worker/execution.ts';

/** The requests that the asking node has solved so far. */
export type Solves = {
  readonly node: string;
  readonly pins: readonly { name: string; arch: string; id: string; lock: string }[];
  readonly failures: readonly { name: string; reason: string }[];
};

export interface PackageSources {
  readonly evaluate?: EvaluatePackages | undefined;
  readonly solves?: Solves | undefined;
}

export interface PackageOutlook {
  /** What the request resolves to now, on the asking node. */
  readonly solved: ImagePin | undefined;
  /** The solver's message, if the request has no solution. */
  readonly failure: string | undefined;
  /** The latest pin for each platform on which the request was not solved. */
  readonly assumed: readonly ImagePin[];
}

export class PredictedPackages {
  /** The requests that the asking node should solve, by the names of their pins. */
  readonly unsolved = new Map<string, PackageRequest>();
  readonly #state: CellState;
  readonly #sources: PackageSources;
  /** The requests without expressions, by the position of their module. */
  readonly #constant = new Map<number, PackageRequest | undefined>();
  #latest: Map<string, Map<string, ImagePin>> | undefined;

  constructor(state: CellState, sources: PackageSources) {
    this.#state = state;
    this.#sources = sources;
  }

  /** Returns undefined if a ready module has no packages, or only its node can know its pins. */
  outlookOf(module: ModuleRecord): PackageOutlook | undefined {
    const request = this.#requestOf(module);
    if (request === undefined) return undefined;
    const name = packagePinName(request);
    const solves = this.#solvesFor(module);
    const solved = solves?.pins.find((one) => one.name === name);
    const failure = solves?.failures.find((one) => one.name === name)?.reason;
    if (solves !== undefined && (solved ?? failure) === undefined) this.unsolved.set(name, request);
    this.#latest ??= latestPins(this.#state);
    const latest = [...(this.#latest.get(name)?.values() ?? [])];
    return { solved, failure, assumed: latest.filter(({ arch }) => arch !== solved?.arch) };
  }

  /** A node solves only for modules that it could also run. */
  #solvesFor({ requirement }: ModuleRecord): Solves | undefined {
    const { solves } = this.#sources;
    const session = solves && sessionOf(this.#state, solves.node as NodeId);
    return session !== undefined && sessionFits(session, requirement) ? solves : undefined;
  }

  #requestOf(module: ModuleRecord): PackageRequest | undefined {
    const spec = specOf(module);
    if (spec.packages === undefined || containersOf(spec).length > 0) return undefined;
    const expressions = expressionsIn(spec.packages.specs);
    if (needsNode(module, expressions)) return undefined;
    const request =
      expressions === ''
        ? getOrCreate(this.#constant, module.template, () => this.#evaluate(module))
        : this.#evaluate(module);
    return request && { ...request, usesGpus: module.requirement.usesGpus };
  }

  #evaluate(module: ModuleRecord): PackageRequest | undefined {
    const { evaluate } = this.#sources;
    if (evaluate === undefined) return specOf(module).packages;
    const { runId, spec } = module.run;
    const execution = executionOf(assignItemOf(this.#state, module, 0), runId, spec);
    return tryOr(() => evaluate(execution), undefined);
  }
}

/** Joins the texts, each from its first expression on. */
function expressionsIn(texts: readonly string[]): string {
  return texts.flatMap((text) => text.split('${{').slice(1)).join(' ');
}

/** Whether expressions may read what only the executing node knows: its name, or an item's file. */
function needsNode(module: ModuleRecord, expressions: string): boolean {
  const { env, foreach } = specOf(module);
  const variables = /\benv\b/i.test(expressions) ? { ...module.run.spec.env, ...env } : {};
  const read = `${expressions} ${expressionsIn(Object.values(variables))}`;
  const isFileItem = foreach !== undefined && isFiles(foreach.source);
  return /(?<![\w.-])node\b/i.test(read) || (isFileItem && /\bitem\b/i.test(read));
}

/** Indexes the latest pins of packages by their name, and then by their platform. */
function latestPins({ runs }: CellState): Map<string, Map<string, ImagePin>> {
  const latest = new Map<string, Map<string, ImagePin>>();
  const oldestFirst = [...runs.values()].sort((a, b) => a.submittedAt - b.submittedAt);
  for (const pin of oldestFirst.flatMap(({ images }) => images.filter(isPackagePin)))
    getOrCreate(latest, pin.name, () => new Map()).set(pin.arch, pin);
  return latest;
}

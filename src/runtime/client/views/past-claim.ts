/** Builds a module's claim again, with the code that built it for the module's node. */
import { whyNotReproducible } from '../../../core/cell/spec/shell/reproducible.ts';
import { sessionOf, specOf } from '../../../core/cell/state/accessors.ts';
import { lacksValues, withFullSpec } from '../../../core/cell/state/finished/full-spec.ts';
import { moduleTitle } from '../../../core/cell/state/names/item-names.ts';
import { filledRun } from '../../../core/cell/state/packs/contents.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import { plainValues } from '../../../core/lib/values/output-values.ts';
import { SkeinError } from '../../../errors.ts';
import type { Execution } from '../../../ports/executor.ts';
import { assignItemOf } from '../../leader/claims/assigner.ts';
import { packsNeeded } from '../../packs/filled.ts';
import { refsOf, type ClaimFiles } from '../../worker/claim-files.ts';
import { executionOf, filesOfClaim } from '../../worker/execution.ts';
import type { QueryTools } from '../queries/query.ts';

/** It has the names of the module's secrets, but not their values. */
export interface PastClaim {
  readonly execution: Omit<Execution, 'bundle'>;
  readonly files: Omit<ClaimFiles, 'gathered'> & { readonly gathered: readonly number[] };
  /** The system and architecture of the module's node, or '' if that node is offline. */
  readonly platform: string;
}

/** It is an answer, because the error REQUEST_INVALID would mean that the query is unknown. */
export interface Refusal {
  readonly refusal: string;
}

export function* pastClaim(
  state: CellState,
  { run: stored, index }: ModuleRecord,
  { slice, packs }: QueryTools,
): Generator<undefined, PastClaim | Refusal | SkeinError> {
  const needed = packsNeeded(stored, packs, 'values');
  if (needed !== undefined) return needed;
  const run = yield* withFullSpec(state, filledRun(stored, packs), slice);
  if (run === undefined)
    return new SkeinError(
      'RUN_SPEC_GONE',
      `the specification of run ${stored.shortId} is no longer retained`,
    );
  const module = run.modules[index]!;
  const obstacle = obstacleOf(module);
  if (obstacle !== undefined) return refusal(module, obstacle);
  // Hashes are memoised in the records, so the claim must see only the copy of the run.
  const withCopy = { ...state, runs: new Map([[run.number, run]]) };
  const claim = assignItemOf(withCopy, module, module.fence);
  const files = filesOfClaim(claim, run.spec);
  const share = refsOf(files).find((ref) => ref.share !== undefined)?.share;
  if (share !== undefined) return refusal(module, `it reads files on the share ${share.name}`);
  const plain = { ...claim, needs: claim.needs.map(plainValues) };
  const { bundle: _bundle, ...execution } = executionOf(plain, run.runId, run.spec);
  const node = module.nodeId === '' ? undefined : sessionOf(state, module.nodeId)?.capabilities;
  return {
    execution,
    files: { ...files, gathered: [...files.gathered] },
    platform: node === undefined ? '' : `${node.os}/${node.arch}`,
  };
}

function obstacleOf(module: ModuleRecord): string | undefined {
  const spec = specOf(module);
  const why = whyNotReproducible(spec);
  if (why !== undefined) return why;
  if (spec.foreach !== undefined && module.item === -1) return 'only its items run a command';
  if (module.attempt === 0 && module.phase !== 'succeeded') return 'it has not started';
  if (lacksValues(module)) return 'the output values of its dependencies are no longer available';
  return undefined;
}

function refusal(module: ModuleRecord, why: string): Refusal {
  return { refusal: `cannot reproduce ${moduleTitle(module)}: ${why}` };
}

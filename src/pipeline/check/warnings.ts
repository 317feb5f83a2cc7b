/** Finds settings that are valid but probably a mistake. */
import { fieldsOfItems } from '../../core/cell/spec/lists/foreach-spec.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { conditionText } from '../../core/cell/state/conditions.ts';
import { results } from '../../core/cell/state/dependency-results.ts';
import { scriptOf } from '../../records/actions.ts';
import { quote } from '../text/problems.ts';
import { failedFilesNeeds, takesFailedFiles } from '../../core/cell/state/failed-files/rule.ts';
import { fixedPathDoubts } from './fixed-path-doubts.ts';
import { isCleanup } from '../../core/cell/state/failed-values/rule.ts';

const DOUBTS_MAX = 10;
/** Matches `docker run` or `podman run` at the start of a command. */
const STARTS_CONTAINER =
  /(?:^|[;&|(]|\b(?:exec|sudo|then|do) )[ \t]{0,80}(docker|podman) (?:container )?run\b/m;
const comparedEnd =
  /\bneeds(?:\.[\w*-]+|\[[^\]]*\])\.(?:result|outcome)\s*(?:[=!]=|,)\s*'([^']*)'/g;

/**
 * Returns the first few warnings about a compiled run, one line each.
 * @param told Additional warnings that `compileRun` reported during compilation.
 */
export function runWarnings(
  { modules }: Pick<RunSpec, 'modules'>,
  told: readonly string[] = [],
): string[] {
  const doubts = [...new Set(told)];
  for (const module of modules) {
    if (doubts.length >= DOUBTS_MAX) break;
    for (const doubt of doubtsOfModule(module, modules))
      doubts.push(`module ${quote(module.name)}: ${doubt}`);
  }
  return doubts.slice(0, DOUBTS_MAX);
}

function* doubtsOfModule(module: ModuleSpec, modules: RunSpec['modules']): Generator<string> {
  const text = conditionText(module);
  for (const { name, wait } of (module.after ?? []).map((position) => modules[position]!))
    if (wait?.kind === 'approval' && text === '')
      yield `\`after\` lets it run even if ${quote(name)} is rejected; to require the approval, use \`needs\``;
  for (const { 0: found, 1: word = '', index } of text.matchAll(comparedEnd)) {
    // The pattern also matches `f(needs.x.result, 'text')`. That is a comparison only if `f` is
    // `contains`.
    const isCompared = !/,\s*'[^']*'$/.test(found) || /contains\(\s*$/i.test(text.slice(0, index));
    if (isCompared && !results.some((result) => result.includes(word.toLowerCase())))
      yield `\`if\`: ${quote(word)} is not a module result; the possible results are ${results.join(', ')}`;
  }
  const ofServices = Object.entries(module.env).filter(([name]) =>
    /^SKEIN_SERVICE_\d+$/.test(name),
  );
  const scripts = [scriptOf(module.action) ?? '', ...ofServices.map(([, script]) => script)];
  const engine = STARTS_CONTAINER.exec(scripts.join('\n'))?.[1];
  if (engine !== undefined)
    yield `a container started with \`${engine} run\` keeps running if the module or its node is killed; use \`container: IMAGE\``;
  if (module.fixedPath === true) yield* fixedPathDoubts(module, scripts.join('\n'));
  yield* unusedFailedFiles(module, modules);
  const { attempts, only, never } = module.retry;
  if (attempts === 1 && (only ?? never) !== undefined)
    yield '`retry` sets `only` or `never` but allows just one attempt; add `attempts: 3`';
  for (const field of fieldsOfItems(module.foreach))
    if (field === 'includes' || field === 'excludes')
      yield `${quote(field)} is treated as an ordinary matrix key; did you mean ${quote(field.slice(0, -1))}?`;
}

/** Finds the reason why `failed-files: include` cannot give a module any further file. */
function* unusedFailedFiles(module: ModuleSpec, modules: RunSpec['modules']): Generator<string> {
  if (!takesFailedFiles(module)) return;
  const keeping = failedFilesNeeds(module)
    .map((need) => modules[need]!)
    .filter(({ outputsOnFailure }) => outputsOnFailure === true);
  const isExcused = ({ continueOnError, excusedItems }: ModuleSpec): boolean =>
    continueOnError === true || excusedItems !== undefined;
  // A condition that the parameters have made false may be true in another run.
  const mayFollowFailure = isCleanup(module) || module.condition?.under === 0;
  const subject = '`failed-files: include` has no effect, because';
  if (keeping.length === 0)
    yield `${subject} none of its inputs comes from a module with \`outputs-on-failure: true\``;
  else if (!mayFollowFailure && !keeping.some(isExcused))
    yield `${subject} the module is skipped if ${quote(keeping[0]!.name)} fails; add \`if: "!cancelled()"\``;
}

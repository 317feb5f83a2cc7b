/** Bundles the files that modules name in `uses`, and checks that they have the named functions. */
import path from 'node:path';
import { SkeinError } from '../../errors.ts';
import { fileActionOf, isPythonPath } from '../fields/module/action/action.ts';
import { BUNDLES_MAX } from '../limits.ts';
import type { Pipeline } from '../model.ts';
import { bundlePython, type PythonBundle } from '../python/bundle.ts';
import { filesOnDisk, type PythonFiles } from '../python/python-files.ts';
import { syntaxProblems } from '../python/syntax-check.ts';
import { isFile } from '../reusable/load.ts';
import { suggestFile } from '../reusable/suggest-file.ts';
import { didYouMean, NOWHERE, Problems, quote, type ProblemDetail } from '../text/problems.ts';
import { suggest } from '../text/suggest.ts';
import { currentBoundary } from '../disk.ts';
import { bundleWithin } from '../files/bundles/bundle.ts';
import type { Bundle } from '../files/bundles/bundler-output.ts';
import { taskBundleOptions } from '../files/bundles/task-entry.ts';
import { TASK_EXPORT } from '../../core/cell/spec/task-modules.ts';

export interface FunctionFileOptions {
  /**
   * The Python files that arrived with a request, and the pipeline's directory among them. The
   * pipeline must then use no other kind of file.
   * @default read from the disk
   */
  readonly sent?: { readonly files: PythonFiles; readonly directory: string };
  /**
   * Receives the syntax errors of imported Python files, which may never run.
   * @default throw them
   */
  readonly warn?: ((warning: string) => void) | undefined;
  /** The bundles of the files of tasks by path, which several pipelines share. New ones are added. */
  readonly taskBundles?: Map<string, Bundle> | undefined;
}

type Report = (message: string, detail: ProblemDetail) => void;

const SYNTAX_PROBLEMS_SHOWN_MAX = 5;

/**
 * Returns the bundles by their path as written.
 * @throws SkeinError PIPELINE_INVALID, BUNDLE_FAILED, REQUEST_TOO_LARGE
 */
export async function bundleFiles(
  pipeline: Pipeline,
  { sent, warn, taskBundles }: FunctionFileOptions = {},
): Promise<Map<string, Bundle>> {
  const { modules, origin } = pipeline;
  const bundles = new Map<string, Bundle>();
  const byFile = new Map<string, Bundle | undefined>();
  const problems = new Problems(origin.file, origin.text);
  const pathOf = ({ file }: { readonly file: string }): string =>
    path.resolve(sent?.directory ?? origin.directory ?? '', file);
  const calls = Map.groupBy(
    modules.flatMap(({ action }) => fileActionOf(action) ?? []),
    pathOf,
  );
  for (const { name, action: written } of modules) {
    const action = fileActionOf(written);
    if (action === undefined) continue;
    const span = origin.actionSpans.get(name) ?? NOWHERE;
    const report: Report = (message, detail) =>
      problems.add(span, `module ${quote(name)}: ${message}`, detail);
    const file = pathOf(action);
    if (!byFile.has(file)) {
      const functions = [...new Set(calls.get(file)!.map((call) => call.export))];
      const shared = functions.join() === TASK_EXPORT ? taskBundles : undefined;
      const made = isPythonPath(file)
        ? await pythonBundle(file, action.file, sent?.files ?? filesOnDisk, report)
        : (shared?.get(file) ?? (await scriptBundle(file, action, name, functions, report)));
      if (made !== undefined) shared?.set(file, made);
      // A node does not ask its own Python, whose version says nothing about the workers.
      if (made !== undefined && isPython(made) && (sent ?? currentBoundary()) === undefined)
        await checkSyntax(made, action.file, pipeline, warn);
      byFile.set(file, made);
    }
    const bundle = byFile.get(file);
    if (bundle === undefined) continue;
    bundles.set(action.file, bundle);
    checkFunction(bundle, action.file, action.export, report);
  }
  problems.throwIfAny();
  if (byFile.size > BUNDLES_MAX)
    throw new SkeinError(
      'REQUEST_TOO_LARGE',
      `this run uses ${byFile.size} TypeScript or Python files; the limit is ${BUNDLES_MAX}`,
      { files: byFile.size, filesMax: BUNDLES_MAX },
    );
  return bundles;
}

function isPython(bundle: Bundle): bundle is PythonBundle {
  return 'entry' in bundle;
}

async function scriptBundle(
  file: string,
  { file: written, export: name }: { readonly file: string; readonly export: string },
  module: string,
  functions: readonly string[],
  report: Report,
): Promise<Bundle | undefined> {
  // The pipeline of a followed repository cannot have tasks, and all its reads stay confined.
  const isTask = name === TASK_EXPORT && currentBoundary() === undefined;
  if (await isFile(file))
    return bundleWithin(file, module, written, {
      functions,
      build: isTask ? taskBundleOptions(file) : {},
    });
  const hint = await suggestFile(file, written, /\.(?:[cm]?[jt]s|py)$/);
  report(`file ${quote(written)} does not exist`, { hint });
  return undefined;
}

async function pythonBundle(
  file: string,
  written: string,
  files: PythonFiles,
  report: Report,
): Promise<PythonBundle | undefined> {
  const name = path.basename(file);
  const names = (await files.list(path.dirname(file))).filter(isPythonPath);
  if (names.includes(name)) return bundlePython(file, written, files);
  const near = suggest(name, names);
  const hint = near === undefined ? undefined : didYouMean(written.slice(0, -name.length) + near);
  report(`file ${quote(written)} does not exist`, { hint });
  return undefined;
}

function checkFunction(bundle: Bundle, written: string, name: string, report: Report): void {
  const { exports } = bundle;
  const allowed = exports.join(', ');
  if (!isPython(bundle)) {
    if (!exports.includes(name))
      report(`${quote(written)} does not export ${quote(name)}`, {
        allowed: allowed || 'nothing is exported',
        hint: didYouMean(suggest(name, exports)),
      });
  } else if (bundle.names?.has(name) === false)
    report(`${quote(written)} does not define ${quote(name)}`, {
      allowed: allowed || 'a function at the top level of the file',
      hint: didYouMean(suggest(name, exports) ?? suggest(name, [...bundle.names])),
    });
}

async function checkSyntax(
  bundle: PythonBundle,
  written: string,
  { modules }: Pipeline,
  warn: FunctionFileOptions['warn'],
): Promise<void> {
  const ranges = modules
    .filter(({ action }) => fileActionOf(action)?.file === written)
    .map(({ requires }) => requires.tools['python3'] ?? '*');
  const found = await syntaxProblems(bundle, [...new Set(ranges)]);
  const errors = found.slice(0, SYNTAX_PROBLEMS_SHOWN_MAX).map(({ text }) => text);
  if (errors.length === 0) return;
  const message = `${written} is not valid in Python ${found[0]!.version}\n${errors.join('\n')}`;
  if (warn !== undefined && found.every(({ file }) => file !== bundle.entry)) return warn(message);
  throw new SkeinError('BUNDLE_FAILED', message, {
    errors,
    hint: 'If the code needs a newer Python, say so in the module, as in `requires: { tools: { python3: ">=3.12" } }`.',
  });
}

/** Loads a pipeline from a file, a directory, text, or the result of `definePipeline`. */
import path from 'node:path';
import { errorMessage, SkeinError } from '../errors.ts';
import { isDefinedPipeline, type DefinedPipeline } from './builder.ts';
import { checkPipeline, type CheckOptions } from './check/check.ts';
import type { EnvFiles } from './fields/module/field.ts';
import type { CommonSource } from './fields/pipeline/field.ts';
import { loadEnvFiles } from './files/env-files.ts';
import { REUSABLE_FILES_MAX, PIPELINE_FILE_BYTES_MAX } from './limits.ts';
import { importPipelineScript } from './load-script.ts';
import type { Origin, Pipeline } from './model.ts';
import { resolveParams } from './params/resolve.ts';
import type { Params } from './params/spec.ts';
import { checkModuleCount } from './reusable/count-modules.ts';
import { isFile, loadReusablePipelines } from './reusable/load.ts';
import { decodeText } from './text/decode-text.ts';
import { readText, readValue, type InputEntry, type InputNode } from './text/input.ts';
import { NOWHERE, Problems, refuseFile } from './text/problems.ts';
import { WorkLimit } from './work-limit.ts';
import { baseDirectory, currentBoundary, readFile, stat } from './disk.ts';
import { exportedTask, parseTaskPath } from './exported-tasks.ts';

export interface PipelineText {
  /** The pipeline in YAML or JSON. */
  readonly text: string;
  /**
   * The file name to show in messages.
   * @default '<text>'
   */
  readonly file?: string;
  /**
   * The base directory of `uses: ./…`. Pass null if there is none, as for text received over the
   * network; modules that name files are then refused.
   * @default the directory of `file`, or else the current directory
   */
  readonly directory?: string | null;
  /**
   * Accepts modules that name files even if `directory` is null, because the files are supplied
   * separately.
   * @default false
   */
  readonly hasFiles?: boolean;
  /** The variables of each file that `env-file` may name if `directory` is null. */
  readonly envFiles?: Origin['envFiles'];
}

/** The files to look for when a directory is given. The first that exists is used. */
const FOLDER_FILES = [
  'pipeline.yaml',
  'pipeline.yml',
  'pipeline.json',
  'pipeline.ts',
  'pipeline.js',
  '.skein/pipeline.yaml',
];
const scriptPattern = /\.[cm]?[jt]s$/;

/**
 * Loads and validates a pipeline. TypeScript and JavaScript files are executed, so load only files
 * that you trust.
 * @param source The path of a .yaml, .yml, .json, .ts or .js file, a directory that contains
 * `pipeline.*`, the pipeline's text, or the result of `definePipeline`.
 * @throws SkeinError PIPELINE_INVALID. The message shows every problem with its line, and
 * `data.problems` lists them.
 */
export async function loadPipeline(
  source: string | PipelineText | DefinedPipeline,
): Promise<Pipeline> {
  if (isDefinedPipeline(source))
    return fromDefinition(source, { file: 'pipeline', directory: process.cwd() });
  if (typeof source === 'string') return loadFile(source);
  const {
    text,
    file = '<text>',
    directory = file === '<text>' ? process.cwd() : path.dirname(path.resolve(file)),
    hasFiles = false,
  } = source;
  const envFiles = new Map(Object.entries(source.envFiles ?? {}));
  return fromText(text, { file, directory, hasFiles, envFiles });
}

/**
 * Returns the pipeline with its final modules for the given parameters. It differs from the input
 * only if the parameters affect a `modules` function or the number of copies of a reusable
 * pipeline.
 */
export async function expandPipeline(pipeline: Pipeline, params: Params): Promise<Pipeline> {
  if (pipeline.generate === undefined) return expandReusableForParams(pipeline, params);
  return expandReusableForParams(await pipeline.generate(resolveParams(pipeline, params)), params);
}

/**
 * Expands the reusable pipelines whose number of copies depends on the parameters.
 * @param standIns Placeholders for missing parameters.
 * @throws SkeinError PARAM_INVALID, PIPELINE_INVALID
 */
export function expandReusableForParams(
  pipeline: Pipeline,
  given: Params,
  standIns: Params = {},
  onDoubt?: (doubt: string) => void,
): Pipeline {
  const { settle } = pipeline;
  if (settle === undefined) return pipeline;
  const params = resolveParams(pipeline, given);
  return new WorkLimit().run(pipeline.origin.file, () =>
    settle({ params, standIns, fromOutputs: {}, isOnlySeen: false, onDoubt }),
  );
}

interface Place {
  readonly file: string;
  readonly directory: string | null;
  readonly hasFiles?: boolean;
  readonly envFiles?: EnvFiles;
}

async function loadFile(name: string): Promise<Pipeline> {
  const file = await findFile(name);
  const named = currentBoundary() === undefined ? parseTaskPath(name) : undefined;
  if (named !== undefined && !(await isFile(file)))
    return loadPipeline((await exportedTask(named.file, named.task)).pipeline);
  const place = { file, directory: path.dirname(path.resolve(baseDirectory(), file)) };
  if (scriptPattern.test(file) && currentBoundary() !== undefined)
    refuseFile(file, 'the pipeline of a followed repository must be YAML or JSON');
  if (scriptPattern.test(file)) return fromDefinition(await importPipelineScript(file), place);
  return fromText(await readPipelineText(file), place);
}

async function readPipelineText(file: string): Promise<string> {
  const bytes = await readFile(file).catch((error: unknown) => refuseFile(file, readFault(error)));
  if (bytes.length > PIPELINE_FILE_BYTES_MAX)
    refuseFile(file, `the file is ${bytes.length} bytes; the limit is ${PIPELINE_FILE_BYTES_MAX}`);
  return decode(bytes, file);
}

async function findFile(name: string): Promise<string> {
  const isFolder = (candidate: string): Promise<boolean | undefined> =>
    stat(candidate).then(
      (found) => found.isDirectory(),
      () => undefined,
    );
  if ((await isFolder(name)) !== true) return name;
  for (const candidate of FOLDER_FILES.map((file) => path.join(name, file))) {
    if ((await isFolder(candidate)) === false) return candidate;
  }
  return refuseFile(name, `the directory contains none of ${FOLDER_FILES.join(', ')}`);
}

function decode(bytes: Uint8Array, file: string): string {
  const decoded = decodeText(bytes);
  return 'text' in decoded ? decoded.text : refuseFile(file, `the file ${decoded.fault}`);
}

function readFault(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return 'no such file';
  return code === 'EACCES'
    ? 'the file cannot be read: permission denied'
    : `the file cannot be read: ${message}`;
}

interface Parsed {
  readonly root: InputNode | undefined;
  readonly text: string;
  readonly problems: Problems;
}

function parse(text: string, file: string): Parsed {
  if (text.length > PIPELINE_FILE_BYTES_MAX)
    refuseFile(file, `the text exceeds the limit of ${PIPELINE_FILE_BYTES_MAX} characters`);
  const problems = new Problems(file, text);
  const root = guarded(file, () => {
    const read = readText(text, problems, file.endsWith('.json') ? 'JSON' : 'YAML');
    if (read === undefined) problems.throwIfAny();
    return read;
  });
  return { root, text, problems };
}

async function fromText(text: string, place: Place): Promise<Pipeline> {
  const { root, problems } = parse(text, place.file);
  return checked(root, { ...place, text, defaultName: nameOf(place.file) }, problems);
}

/**
 * Loads and validates a pipeline with its reusable pipelines. The total module count is checked
 * first, so that an oversized pipeline is refused before it is expanded.
 */
async function checked(
  root: InputNode | undefined,
  source: CheckOptions,
  problems: Problems,
): Promise<Pipeline> {
  const loader = new Loader(source.file);
  await checkModuleCount(root, source.directory, (file) => loader.rootOf(file), problems);
  return loader.check(root, source, [path.resolve(baseDirectory(), source.file)], problems);
}

/**
 * Loads one pipeline and the reusable pipelines that it includes. Each file is read and validated
 * only once, even if it is included several times.
 */
class Loader {
  readonly #file: string;
  readonly #limit = new WorkLimit();
  readonly #parsed = new Map<string, Promise<Parsed>>();
  readonly #loaded = new Map<string, Pipeline>();

  constructor(file: string) {
    this.#file = file;
  }

  /**
   * Returns the parsed YAML of a file, or undefined if it is missing or invalid. Those errors are
   * reported later, by the `check` method.
   */
  async rootOf(file: string): Promise<InputNode | undefined> {
    if (!(await isFile(file))) return undefined;
    return this.#parse(file).then(
      ({ root }) => root,
      () => undefined,
    );
  }

  /**
   * Loads the files that a parsed pipeline refers to, then validates it.
   * @param within The chain of including files as absolute paths, ending with the current file.
   */
  async check(
    root: InputNode | undefined,
    source: CheckOptions,
    within: readonly string[],
    problems: Problems,
  ): Promise<Pipeline> {
    const { file, directory, common } = source;
    const parts = await loadReusablePipelines(
      root,
      { directory, within, common },
      (...part) => this.#loadPart(...part),
      problems,
    );
    const envFiles = await loadEnvFiles(root, directory, problems, source.envFiles);
    return guarded(file, () =>
      this.#limit.run(file, () => checkPipeline(root, { ...source, parts, envFiles }, problems)),
    );
  }

  async #loadPart(
    file: string,
    within: readonly string[],
    common: CommonSource,
  ): Promise<Pipeline> {
    const known = this.#loaded.get(file);
    if (known !== undefined) return known;
    const { root, text, problems } = await this.#parse(file);
    const shown = path.relative(baseDirectory(), file);
    const source = {
      file: shown,
      directory: path.dirname(file),
      common,
      text,
      defaultName: nameOf(shown),
    };
    const pipeline = await this.check(root, source, within, problems);
    this.#loaded.set(file, pipeline);
    return pipeline;
  }

  #parse(file: string): Promise<Parsed> {
    let parsed = this.#parsed.get(file);
    if (parsed !== undefined) return parsed;
    if (this.#parsed.size >= REUSABLE_FILES_MAX)
      refuseFile(
        this.#file,
        `the pipeline uses more than ${REUSABLE_FILES_MAX} reusable pipeline files`,
      );
    const shown = path.relative(baseDirectory(), file);
    parsed = readPipelineText(shown).then((text) => parse(text, shown));
    this.#parsed.set(file, parsed);
    return parsed;
  }
}

async function fromDefinition(
  { definition, file: own }: DefinedPipeline,
  place: Place,
): Promise<Pipeline> {
  const { file, directory } =
    own === undefined
      ? place
      : { file: path.relative(baseDirectory(), own), directory: path.dirname(own) };
  const source: CheckOptions = { file, directory, text: '', defaultName: nameOf(file) };
  const root = guarded(file, () => readValue(definition));
  const modules = (definition as { modules?: unknown } | null)?.modules;
  if (typeof modules !== 'function') return checked(root, source, new Problems(file, ''));
  const make = modules as (params: Params) => unknown;
  const generate = async (params: Params): Promise<Pipeline> => {
    const made = await callModules(make, params, file);
    return checked(replaceModules(root, readValue(made)), source, new Problems(file, ''));
  };
  return checked(replaceModules(root, undefined), { ...source, generate }, new Problems(file, ''));
}

async function callModules(
  make: (params: Params) => unknown,
  params: Params,
  file: string,
): Promise<unknown> {
  try {
    return await make(params);
  } catch (error) {
    if (error instanceof SkeinError) throw error;
    return refuseFile(file, `the \`modules\` function threw an error: ${errorMessage(error)}`);
  }
}

function replaceModules(root: InputNode, modules: InputNode | undefined): InputNode {
  if (root.kind !== 'map') return root;
  const entry: InputEntry[] =
    modules === undefined ? [] : [{ key: 'modules', keySpan: NOWHERE, value: modules }];
  return { ...root, entries: [...root.entries.filter(({ key }) => key !== 'modules'), ...entry] };
}

/** Reports a stack overflow or an oversized allocation in a parser as a problem of the file. */
function guarded<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof RangeError)
      return refuseFile(file, `nested too deeply or too large to be read (${error.message})`);
    throw error;
  }
}

/**
 * Derives the default name: `ci/build.pipeline.yaml` gives `build.pipeline`, and
 * `four-modules/pipeline.ts` gives `four-modules`.
 */
function nameOf(file: string): string {
  const base = path.basename(file).replace(/\.[^.]+$/, '');
  const name =
    base === 'pipeline' ? path.basename(path.dirname(path.resolve(baseDirectory(), file))) : base;
  return name === '' || name.startsWith('<') ? 'pipeline' : name.slice(0, 128);
}

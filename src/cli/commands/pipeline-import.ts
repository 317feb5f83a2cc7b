/**
 * `skein pipeline import FILE`: converts another system's workflow definition, or a recorded
 * workflow, into a pipeline file.
 */
import { readFile, stat, writeFile } from 'node:fs/promises';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { formatCount } from '../../core/text/count.ts';
import { isSkeinError, SkeinError, tryOr, usageError } from '../../errors.ts';
import type { ImportedFile } from '../../import/import-definition.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line, type CliIo } from '../io.ts';
import { readAll, textOf } from '../read-text.ts';
import { defineCommand } from '../command.ts';
import type { FlagsOf } from '../flags.ts';

const options = {
  '--scale <factor>': {
    help: 'Multiply the run times of a recorded workflow by this factor',
    parse: positive,
  },
  '--burn': 'Make the modules of a recorded workflow use the CPU instead of sleeping',
  '--packages': "Convert GitHub's setup actions into conda-forge packages",
  '--out <file>': 'Write to this file instead of standard output (`-`)',
  '--force': 'Overwrite the output file if it exists',
  '--strict': 'Exit with 1 if anything needs your attention',
} as const;

type ImportFlags = FlagsOf<typeof options>;

export const importCommand = defineCommand({
  usage: 'import <file>',
  summary: 'Convert a GitHub Actions, GitLab CI or Argo workflow',
  details: [
    'The format is detected automatically. Recorded workflows in WfFormat are also accepted; their modules sleep for the recorded run times. Anything that is not translated exactly is listed on stderr with its line number. If it could change what runs, its module gets a `todo` and fails until you edit it.',
  ],
  reference: 'src/cli/commands/pipeline-import.md',
  arguments: { file: 'A workflow file, or `-` for standard input' },
  examples: [
    [
      'Convert a GitHub Actions workflow',
      'skein pipeline import .github/workflows/ci.yml --out ci.yaml',
    ],
    [
      'Convert a recorded workflow with a tenth of its run times',
      'skein pipeline import montage.json --scale 0.1',
    ],
  ],
  options,
  run: ({ io, flags }, file) => importFile(io, file, flags),
});

async function importFile(
  io: CliIo,
  file: string,
  { scale, burn, out: given, force = false, strict = false, packages = false }: ImportFlags,
): Promise<ExitCode> {
  const out = given === '-' ? undefined : given;
  const [{ importWorkflow }, { isRecorded }] = await Promise.all([
    import('../../import/import-recorded.ts'),
    import('../../import/import-definition.ts'),
  ]);
  const shown = file === '-' ? 'standard input' : file;
  const bytes =
    file === '-' ? await readAll(io.stdin) : await readBytes(resolve(io.cwd, file), file);
  const text = textOf(bytes, shown);
  if (out !== undefined && file !== '-') refuseOriginal(io, out, resolve(io.cwd, file));
  if (!isRecorded(text)) {
    if (scale !== undefined || burn !== undefined)
      throw usageError(
        '--scale and --burn apply only to recorded workflows',
        `Omit these options: ${shown} is not in WfFormat.`,
      );
    return importWritten(io, { text, shown, file, out, force, strict, packages });
  }
  if (packages) throw packagesRefused(shown);
  const { yaml, workflow, notes } = importWorkflow(text, {
    file: shown,
    scale: scale ?? 1,
    burn: burn ?? false,
  });
  if (out === undefined) io.stdout.writeEncoded(yaml);
  else await writeOut(resolve(io.cwd, out), out, yaml, force);
  const edges = workflow.tasks.reduce((sum, { parents }) => sum + parents.length, 0);
  line(
    io.stderr,
    `Imported ${formatCount(workflow.tasks.length, 'task')} with ${formatCount(edges, 'dependency', 'dependencies')}${out === undefined ? '' : ` into ${out}`}`,
  );
  for (const note of notes) line(io.stderr, `note: ${note}`);
  return exitCodes.ok;
}

interface Written {
  readonly text: string;
  readonly shown: string;
  readonly file: string;
  readonly out: string | undefined;
  readonly force: boolean;
  readonly strict: boolean;
  readonly packages: boolean;
}

/** Converts a GitHub Actions, GitLab CI or Argo workflow, and prints the report. */
async function importWritten(
  io: CliIo,
  { text, shown, file, out, force, strict, packages }: Written,
): Promise<ExitCode> {
  const [{ importPipeline }, { projectNameOf }, { reportOf }] = await Promise.all([
    import('../../import/import-definition.ts'),
    import('../../import/project-name.ts'),
    import('../../import/report.ts'),
  ]);
  const workflow = file === '-' ? undefined : resolve(io.cwd, file);
  const project = await projectNameOf(workflow === undefined ? io.cwd : rootOf(workflow));
  const readBeside = workflow === undefined ? () => undefined : besideOf(workflow);
  const files = importPipeline(text, shown, readBeside, project, { usesPackages: packages });
  const [first, ...parts] = files;
  if (first === undefined) return exitCodes.ok;
  if (packages && first.format !== 'GitHub Actions') throw packagesRefused(shown);
  const targetOf = ({ name }: ImportedFile): string | undefined =>
    out === undefined || name === '' ? out : join(dirname(out), name);
  if (out !== undefined && workflow !== undefined)
    for (const each of files)
      for (const part of parts)
        refuseOriginal(io, targetOf(each)!, join(rootOf(workflow), part.file));
  if (out === undefined) io.stdout.writeEncoded(first.yaml);
  else await writeAll(io, new Map(files.map((each) => [each, targetOf(each)!])), force);
  for (const each of files) {
    const count = formatCount(each.modules, 'module');
    const into = out === undefined ? '' : ` into ${targetOf(each)}`;
    line(io.stderr, `Imported ${count} from ${each.file} (${each.format})${into}`);
  }
  for (const each of reportOf(files)) line(io.stderr, each);
  if (out !== undefined && workflow !== undefined && /^source:/m.test(first.yaml)) {
    const up = relative(dirname(resolve(io.cwd, out)), rootOf(workflow)).replaceAll(sep, '/');
    if (/^\.\.(?:\/\.\.)*$/.test(up))
      line(
        io.stderr,
        `\nwarning: the modules get only the files in ${dirname(out)}, not the whole project: move ${out} to the root of the project, or set the paths of \`source\` to ${up}`,
      );
  }
  const problem =
    out === undefined && parts.length > 0
      ? `The pipeline uses ${parts.map(({ name }) => name).join(', ')}; pass --out FILE to write those files next to it`
      : await problemOf(first, resolve(io.cwd, out ?? 'pipeline.yaml'));
  if (problem !== undefined) line(io.stderr, `\n${problem}`);
  const needsAttention =
    problem !== undefined || files.some(({ notes }) => notes.some(({ level }) => level !== 'info'));
  return strict && needsAttention ? exitCodes.runFailed : exitCodes.ok;
}

/** Refuses a target that is one of the imported files, even with `--force` or through a link. */
function refuseOriginal(io: CliIo, target: string, original: string): void {
  const path = resolve(io.cwd, target);
  if (existsSync(path) && existsSync(original) && realpathSync(path) === realpathSync(original))
    throw usageError(
      `--out would overwrite the workflow ${target}`,
      'Write the pipeline to a new file in the root of the project.',
    );
}

/** Writes the pipelines, unless one would replace another, or an existing file without `force`. */
async function writeAll(
  io: CliIo,
  targets: ReadonlyMap<ImportedFile, string>,
  force: boolean,
): Promise<void> {
  const paths = new Map<string, string>();
  for (const [{ file }, target] of targets) {
    const path = resolve(io.cwd, target);
    if (paths.has(path))
      throw usageError(
        `${paths.get(path)} and ${file} would both be written to ${target}`,
        'Choose another name for --out, or rename one of the workflows.',
      );
    if (!force && existsSync(path)) throw fileExists(target);
    paths.set(path, file);
  }
  for (const [{ yaml }, target] of targets)
    await writeOut(resolve(io.cwd, target), target, yaml, force);
}

/** Validates the imported pipeline, so that the user sees its problems before the first run. */
async function problemOf({ yaml }: ImportedFile, file: string): Promise<string | undefined> {
  const { loadPipeline } = await import('../../pipeline/load.ts');
  try {
    await loadPipeline({ text: yaml, file });
    return undefined;
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    return `The imported pipeline needs manual fixes:\n${error.message}`;
  }
}

/** Returns the root of the repository that a workflow belongs to. */
function rootOf(workflow: string): string {
  const folder = dirname(workflow);
  return folder.endsWith(sep + join('.github', 'workflows')) ? resolve(folder, '../..') : folder;
}

/**
 * Returns a reader for the files that a workflow includes. It reads only within the workflow's
 * repository.
 */
function besideOf(workflow: string): (file: string) => string | undefined {
  const folder = dirname(workflow);
  const root = rootOf(workflow);
  return (file) => {
    const path = resolve(root, file.replace(/^\/+/, ''));
    const isInside = !relative(root, path).startsWith('..');
    const found = isInside ? readWhole(path) : undefined;
    // A reusable workflow may have been copied to one directory with its caller. For any other
    // file, one of the same name could be a different one.
    const isWorkflow = /^(?:\.\/)?\.github\/workflows\/[^/]+$/.test(file);
    return found ?? (isWorkflow ? readWhole(join(folder, basename(file))) : undefined);
  };
}

function readWhole(path: string): string | undefined {
  const bytes = tryOr(() => (statSync(path).isFile() ? readFileSync(path) : undefined), undefined);
  return bytes && textOf(bytes, path);
}

async function readBytes(path: string, file: string): Promise<Uint8Array> {
  const { WORKFLOW_FILE_BYTES_MAX } = await import('../../import/limits.ts');
  const refuse = (why: string): never => {
    throw new SkeinError('PIPELINE_INVALID', `${file}: ${why}`);
  };
  const fault = ({ code, message }: NodeJS.ErrnoException): never =>
    refuse(code === 'ENOENT' ? 'no such file' : `the file cannot be read: ${message}`);
  const { size } = await stat(path).catch(fault);
  if (size > WORKFLOW_FILE_BYTES_MAX)
    refuse(`the file is ${size} bytes, but the limit for a workflow is ${WORKFLOW_FILE_BYTES_MAX}`);
  return readFile(path).catch(fault);
}

async function writeOut(path: string, out: string, yaml: string, force: boolean): Promise<void> {
  try {
    await writeFile(path, yaml, { flag: force ? 'w' : 'wx' });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST') throw fileExists(out);
    throw new SkeinError('OPTION_INVALID', `--out ${out} cannot be written: ${message}`);
  }
}

function packagesRefused(file: string): SkeinError {
  return usageError(
    '--packages applies only to GitHub Actions workflows',
    `Omit this option: ${file} has no setup actions.`,
  );
}

function fileExists(out: string): SkeinError {
  return usageError(
    `--out ${out}: the file exists`,
    'Choose another file, or overwrite it with --force.',
  );
}

function positive(value: string): number {
  const factor = Number(value);
  if (value.trim() !== '' && factor > 0 && Number.isFinite(factor)) return factor;
  throw new InvalidArgumentError('it must be a number above 0, such as 0.1');
}

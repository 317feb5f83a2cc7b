/**
 * `skein pipeline import FILE`: converts another system's workflow definition, or a recorded
 * workflow, into a pipeline file.
 */
import { readFile, stat, writeFile } from 'node:fs/promises';
import { readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { InvalidArgumentError, type Command } from 'commander';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { ImportedFile } from '../../pipeline/import/foreign.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line, type CliIo } from '../io.ts';
import { readAll, textOf } from '../read-text.ts';
import { action, type VerbContext } from '../verb.ts';

interface ImportFlags {
  readonly scale?: number;
  readonly burn?: boolean;
  readonly out?: string;
  readonly force?: boolean;
}

export function addImport(pipeline: Command, context: VerbContext): void {
  pipeline
    .command('import <file>')
    .description(
      'make a pipeline file of a workflow of GitHub Actions, GitLab CI or Argo, or of a recorded one (WfFormat); - for standard input',
    )
    .option('--scale <factor>', 'multiply recorded run times', positive)
    .option('--burn', 'modules of a recorded workflow keep their cores busy in place of sleeping')
    .option('--out <file>', 'write to this file in place of standard output (-)')
    .option('--force', 'replace the file when it exists')
    .action(
      action(context, (file: string, flags: ImportFlags) => importFile(context.io, file, flags)),
    );
}

async function importFile(
  io: CliIo,
  file: string,
  { scale, burn, out: given, force = false }: ImportFlags,
): Promise<ExitCode> {
  const out = given === '-' ? undefined : given;
  const [{ importWorkflow }, { isRecorded }] = await Promise.all([
    import('../../pipeline/import/import.ts'),
    import('../../pipeline/import/foreign.ts'),
  ]);
  const shown = file === '-' ? 'standard input' : file;
  const bytes =
    file === '-' ? await readAll(io.stdin) : await readBytes(resolve(io.cwd, file), file);
  const text = textOf(bytes, shown);
  if (!isRecorded(text)) {
    if (scale !== undefined || burn !== undefined)
      throw new SkeinError('OPTION_INVALID', '--scale and --burn are for recorded workflows', {
        hint: `${shown} is none.`,
      });
    return importWritten(io, { text, shown, file, out, force });
  }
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
    `Imported ${workflow.tasks.length} tasks with ${edges} needs${out === undefined ? '' : ` into ${out}`}`,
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
}

/**
 * Converts a GitHub Actions, GitLab CI or Argo workflow, and lists everything that could not be
 * converted.
 */
async function importWritten(
  io: CliIo,
  { text, shown, file, out, force }: Written,
): Promise<ExitCode> {
  const { importPipeline } = await import('../../pipeline/import/foreign.ts');
  const [first, ...parts] = importPipeline(
    text,
    shown,
    file === '-' ? () => undefined : besideOf(resolve(io.cwd, file)),
  );
  if (first === undefined) return exitCodes.ok;
  if (out === undefined) io.stdout.writeEncoded(first.yaml);
  else {
    for (const { name, yaml } of parts) {
      const beside = join(dirname(out), name);
      await writeOut(resolve(io.cwd, beside), beside, yaml, force);
    }
    await writeOut(resolve(io.cwd, out), out, first.yaml, force);
  }
  for (const { modules, format, file: from, notes, name } of [first, ...parts]) {
    const to = name === '' ? out : out === undefined ? undefined : join(dirname(out), name);
    line(
      io.stderr,
      `Imported ${modules === 1 ? '1 module' : `${modules} modules`} from ${from} (${format})${to === undefined ? '' : ` into ${to}`}`,
    );
    for (const note of together(notes)) line(io.stderr, `${note.file || from}:${note.text}`);
  }
  if (out === undefined && parts.length > 0)
    line(
      io.stderr,
      `It uses ${parts.map(({ name }) => name).join(', ')}: with --out FILE they are written beside it`,
    );
  else await tellProblems(io, first, out);
  return exitCodes.ok;
}

/** Merges identical notes within a file into one that lists all their line numbers. */
function together(
  notes: ImportedFile['notes'],
): { readonly file: string; readonly text: string }[] {
  const lines = new Map<string, { file: string; text: string; all: Set<number> }>();
  for (const { file, line: at, what, instead } of notes) {
    const text = `${what}: ${instead}`;
    const key = `${file}\n${text}`;
    const known = lines.get(key) ?? { file, text, all: new Set() };
    lines.set(key, known);
    known.all.add(at);
  }
  return Array.from(lines.values(), ({ file, text, all }) => ({
    file,
    text: `${[...all].join(', ')} ${text}`,
  }));
}

/**
 * Validates the imported pipeline and prints its problems, so that the user sees them before the
 * first run.
 */
async function tellProblems(
  io: CliIo,
  { yaml }: ImportedFile,
  out: string | undefined,
): Promise<void> {
  const { loadPipeline } = await import('../../pipeline/load.ts');
  try {
    await loadPipeline({ text: yaml, file: resolve(io.cwd, out ?? 'pipeline.yaml') });
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    line(io.stderr, `Some of it has to be mended by hand:\n${error.message}`);
  }
}

/**
 * Returns a reader for the files that a workflow includes. It reads only within the workflow's
 * repository.
 */
function besideOf(workflow: string): (file: string) => string | undefined {
  const folder = dirname(workflow);
  const workflows = join('.github', 'workflows');
  const root = folder.endsWith(sep + workflows) ? folder.slice(0, -workflows.length) : folder;
  return (file) => {
    const path = resolve(root, file.replace(/^\/+/, ''));
    const isInside = !relative(root, path).startsWith('..');
    // Fall back to the workflow's own directory, in case the files were copied there together.
    return (isInside ? readWhole(path) : undefined) ?? readWhole(join(folder, basename(file)));
  };
}

function readWhole(path: string): string | undefined {
  try {
    return statSync(path).isFile() ? readFileSync(path, 'utf8') : undefined;
  } catch {
    return undefined;
  }
}

async function readBytes(path: string, file: string): Promise<Uint8Array> {
  const { WORKFLOW_FILE_BYTES_MAX } = await import('../../pipeline/import/limits.ts');
  const refuse = (why: string): never => {
    throw new SkeinError('PIPELINE_INVALID', `${file}: ${why}`);
  };
  const fault = ({ code, message }: NodeJS.ErrnoException): never =>
    refuse(code === 'ENOENT' ? 'no such file' : `the file cannot be read: ${message}`);
  const { size } = await stat(path).catch(fault);
  if (size > WORKFLOW_FILE_BYTES_MAX)
    refuse(`the file has ${size} bytes; a workflow has at most ${WORKFLOW_FILE_BYTES_MAX}`);
  return readFile(path).catch(fault);
}

async function writeOut(path: string, out: string, yaml: string, force: boolean): Promise<void> {
  try {
    await writeFile(path, yaml, { flag: force ? 'w' : 'wx' });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST')
      throw new SkeinError('OPTION_INVALID', `--out ${out}: the file exists`, {
        hint: 'Name another file, or replace it with --force.',
      });
    throw new SkeinError('OPTION_INVALID', `--out ${out} cannot be written: ${message}`);
  }
}

function positive(value: string): number {
  const factor = Number(value);
  if (value.trim() !== '' && factor > 0 && Number.isFinite(factor)) return factor;
  throw new InvalidArgumentError('it must be a number above 0, such as 0.1');
}

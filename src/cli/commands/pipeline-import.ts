/**
 * `skein pipeline import FILE`: converts another system's workflow definition, or a recorded
 * workflow, into a pipeline file.
 */
import { readFile, stat, writeFile } from 'node:fs/promises';
import { readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { ImportedFile } from '../../pipeline/import/import-definition.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import type { DocumentedCommand } from '../help/documented-command.ts';
import { line, type CliIo } from '../io.ts';
import { readAll, textOf } from '../read-text.ts';
import { action, type CommandContext } from '../command.ts';

interface ImportFlags {
  readonly scale?: number;
  readonly burn?: boolean;
  readonly out?: string;
  readonly force?: boolean;
}

export function addImport(pipeline: DocumentedCommand, context: CommandContext): void {
  pipeline
    .command('import <file>')
    .document({
      summary: 'Convert a GitHub Actions, GitLab CI or Argo workflow',
      details: [
        'The format is detected automatically. Recorded workflows in WfFormat are also accepted; their modules sleep for the recorded run times. Anything that cannot be converted is listed on stderr with its line number.',
      ],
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
    })
    .option(
      '--scale <factor>',
      'Multiply the run times of a recorded workflow by this factor',
      positive,
    )
    .option('--burn', 'Make the modules of a recorded workflow use the CPU instead of sleeping')
    .option('--out <file>', 'Write to this file instead of standard output (`-`)')
    .option('--force', 'Overwrite the output file if it exists')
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
    import('../../pipeline/import/import-recorded.ts'),
    import('../../pipeline/import/import-definition.ts'),
  ]);
  const shown = file === '-' ? 'standard input' : file;
  const bytes =
    file === '-' ? await readAll(io.stdin) : await readBytes(resolve(io.cwd, file), file);
  const text = textOf(bytes, shown);
  if (!isRecorded(text)) {
    if (scale !== undefined || burn !== undefined)
      throw new SkeinError(
        'OPTION_INVALID',
        '--scale and --burn apply only to recorded workflows',
        {
          hint: `Omit these options: ${shown} is not in WfFormat.`,
        },
      );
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
    `Imported ${workflow.tasks.length} tasks with ${edges} dependencies${out === undefined ? '' : ` into ${out}`}`,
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
  const { importPipeline } = await import('../../pipeline/import/import-definition.ts');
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
      `The pipeline uses ${parts.map(({ name }) => name).join(', ')}; pass --out FILE to write those files next to it`,
    );
  else await printProblems(io, first, out);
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
async function printProblems(
  io: CliIo,
  { yaml }: ImportedFile,
  out: string | undefined,
): Promise<void> {
  const { loadPipeline } = await import('../../pipeline/load.ts');
  try {
    await loadPipeline({ text: yaml, file: resolve(io.cwd, out ?? 'pipeline.yaml') });
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    line(io.stderr, `The imported pipeline needs manual fixes:\n${error.message}`);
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
    // If the file is not at its path in the repository, look for it next to the workflow file, in
    // case both were copied to one directory.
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
    refuse(`the file is ${size} bytes, but the limit for a workflow is ${WORKFLOW_FILE_BYTES_MAX}`);
  return readFile(path).catch(fault);
}

async function writeOut(path: string, out: string, yaml: string, force: boolean): Promise<void> {
  try {
    await writeFile(path, yaml, { flag: force ? 'w' : 'wx' });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST')
      throw new SkeinError('OPTION_INVALID', `--out ${out}: the file exists`, {
        hint: 'Choose another file, or overwrite it with --force.',
      });
    throw new SkeinError('OPTION_INVALID', `--out ${out} cannot be written: ${message}`);
  }
}

function positive(value: string): number {
  const factor = Number(value);
  if (value.trim() !== '' && factor > 0 && Number.isFinite(factor)) return factor;
  throw new InvalidArgumentError('it must be a number above 0, such as 0.1');
}

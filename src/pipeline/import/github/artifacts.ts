/** Translates `upload-artifact` and `download-artifact` steps into module outputs and inputs. */
import { hasExpression, parseTemplate } from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { at, markRead, textAt, textOf } from '../yaml-access.ts';
import { word } from '../shell-text.ts';
import { comments, type ActionStep, type Artifact, type JobSettings } from './action-step.ts';

/** Converts an artifact name into a valid output name, dropping any expressions in it. */
function outputName(written: string): string {
  const plain = parseTemplate(written)
    .map((part) => (part.kind === 'literal' ? part.text : ''))
    .join('')
    .replaceAll(/[^A-Za-z0-9_-]+/g, '-')
    .replaceAll(/-{2,}/g, '-')
    .replaceAll(/^[-\d]+|-+$/g, '');
  return plain === '' ? 'artifact' : plain;
}

/** Returns the artifacts that a step uploads, each paired with its artifact name. */
export function artifactsOf(step: InputNode, job: string, isMany = false): [string, Artifact][] {
  if (textAt(step, 'uses')?.startsWith('actions/upload-artifact') !== true) return [];
  const name = textAt(step, 'with', 'name') ?? 'artifact';
  const paths = (textAt(step, 'with', 'path') ?? '')
    .split('\n')
    .map((path) =>
      path
        .trim()
        .replace(/^\.\//, '')
        .replace(/(?<=.)\/$/, ''),
    )
    .filter((path) => path !== '' && !path.startsWith('!'));
  return paths.map((written, index) => {
    const output = index === 0 ? outputName(name) : `${outputName(name)}-${index + 1}`;
    const path = isElsewhere(written) ? `.artifacts/${output}` : written;
    return [name, { job, output, path, written, isMany }];
  });
}

/**
 * Whether the path cannot be used in `outputs` because it is outside the working directory or has
 * an expression. The command copies such files into `.artifacts`.
 */
function isElsewhere(path: string): boolean {
  return /^(?:[/~]|\.\.)/.test(path) || hasExpression(path);
}

export function readUpload(given: ActionStep, into: JobSettings): string[] {
  const { step, notes, condition } = given;
  const left: string[] = [];
  const copies: string[] = [];
  if (condition !== undefined && !ONLY_STANDING.test(condition))
    left.push(
      notes.add(
        at(step, 'if')!,
        'the condition of this upload is ignored',
        'the files are kept whenever they exist',
      ),
    );
  const paths = at(step, 'with', 'path') ?? step;
  if (/^\s*!/m.test(textOf(paths) ?? ''))
    left.push(
      notes.add(
        paths,
        '`!` exclusions in an upload are ignored',
        'delete those files in the command',
      ),
    );
  const isNeeded = textAt(step, 'with', 'if-no-files-found') === 'error';
  for (const [name, { output, path, written }] of artifactsOf(step, '')) {
    if (path !== written) copies.push(...copiesTo(path, given.shell(written, paths)));
    if (hasExpression(name))
      left.push(
        notes.add(
          at(step, 'with', 'name')!,
          `the artifact name ${quote(name)} contains an expression`,
          `the output is ${output}, with a numbered directory for each matrix combination`,
        ),
      );
    into.outputs.set(output, isNeeded ? path : { path, optional: true });
    if (condition !== undefined && STANDING.test(condition)) into.keepsOnFailure = true;
  }
  return [...comments(left), ...copies];
}

function copiesTo(folder: string, from: string): string[] {
  return [
    `mkdir -p ${folder}`,
    `for each in ${from}; do if [ -d "$each" ]; then cp -r "$each"/. ${folder}; elif [ -e "$each" ]; then cp "$each" ${folder}; fi; done`,
  ];
}

/** Matches conditions with a status function, which can be true after a step has failed. */
const STANDING = /\b(?:always|failure|cancelled)\s*\(/i;
const ONLY_STANDING =
  /^(?:\$\{\{)?\s*(?:!\s*)?(?:always|failure|cancelled|success)\(\)\s*(?:\}\})?$/i;

export function readDownload(given: ActionStep, into: JobSettings): string[] {
  const { step, notes } = given;
  const found = wantedBy(given);
  const to = textAt(step, 'with', 'path') ?? '.';
  const from = at(step, 'with', 'run-id') ?? at(step, 'with', 'repository');
  if (found.length === 0 || from !== undefined || hasExpression(to)) {
    const what = textAt(step, 'with', 'name') ?? textAt(step, 'with', 'pattern');
    const where = from === undefined ? '' : ' from another run';
    return comments([
      notes.add(
        markRead(step),
        `the download of ${what === undefined ? 'files' : quote(what)}${where}${hasExpression(to) ? ` to ${quote(to)}` : ''} cannot be converted`,
        'under `inputs`, refer to an output of the module that produces the files, and copy them in the command',
      ),
    ]);
  }
  const isMerged =
    at(step, 'with', 'name') !== undefined || textAt(step, 'with', 'merge-multiple') === 'true';
  return found.flatMap((artifact) => {
    const { job, output, path } = artifact;
    // An artifact uploaded by the same job is still in the working directory.
    if (job === given.id) return copiesTo(word(to), path);
    const variable = output.toUpperCase().replaceAll('-', '_');
    into.needs.add(job);
    into.inputs.set(variable, `\${{ needs.${job}.outputs.${output} }}`);
    return copyOf(variable, artifact, isMerged || found.length === 1 ? to : `${to}/${output}`);
  });
}

/**
 * Returns the artifacts that a download step selects by `name` or `pattern`, or all of them if it
 * has neither.
 */
function wantedBy({ step, artifacts }: ActionStep): readonly Artifact[] {
  const name = textAt(step, 'with', 'name');
  if (name !== undefined) return artifacts.get(name) ?? [];
  const pattern = textAt(step, 'with', 'pattern') ?? '*';
  const form = new RegExp(
    `^${pattern
      .split('*')
      .map((part) => part.replaceAll(/[^\w\s-]/g, String.raw`\$&`))
      .join('.*')}$`,
  );
  return [...artifacts]
    .filter(([written]) => form.test(written.replaceAll(/\$\{\{.*?\}\}/g, 'x')))
    .flatMap(([, all]) => all);
}

/**
 * Returns shell lines that copy a downloaded artifact into `to`. Skein keeps each file's full path,
 * whereas GitHub strips the files' common parent directory, so these lines strip it too.
 */
function copyOf(variable: string, { path, isMany }: Artifact, to: string): string[] {
  const into = to === '.' ? [] : [`mkdir -p ${word(to)}`];
  // The output of a matrix job has one numbered subdirectory per combination.
  const from = `"$${variable}"${isMany ? '/*' : ''}`;
  const wild = path.search(/[*?[{]/);
  if (wild !== -1) {
    const base = path.slice(0, wild).replace(/[^/]*$/, '');
    return [...into, `cp -r ${from}/${base === '' ? '' : word(base)}. ${word(to)}`];
  }
  if (isMany)
    return [
      ...into,
      `for each in ${from}; do if [ -d "$each"/${word(path)} ]; then cp -r "$each"/${word(path)}/. ${word(to)}; else cp -r "$each"/. ${word(to)}; fi; done`,
    ];
  return [
    ...into,
    `if [ -d ${from} ]; then cp -r ${from}/${word(path)}/. ${word(to)}; else cp ${from} ${word(to)}; fi`,
  ];
}

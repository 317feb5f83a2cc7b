/**
 * Converts GitHub Actions, GitLab CI and Argo workflows into pipeline files. The format is detected
 * from the content.
 */
import { SkeinError } from '../errors.ts';
import type { InputNode } from '../pipeline/text/input.ts';
import { PIPELINE_FILE_BYTES_MAX } from '../pipeline/limits.ts';
import { chargePipeline, WorkLimit } from '../pipeline/work-limit.ts';
import { isArgo, readArgo } from './argo/argo.ts';
import { Draft } from './draft.ts';
import { isGithubWorkflow, readGithubWorkflow } from './github/workflow.ts';
import { isGitlab, readGitlab } from './gitlab/gitlab.ts';
import { withInputs } from './gitlab/inputs.ts';
import { STEPS_PER_INCLUDE } from './limits.ts';
import { entriesOf, has } from './yaml-access.ts';
import { Notes, oneLine, reasonOf, summaryOf, type ImportNote } from './notes.ts';
import type { ImportContext, ImportReusable, Variant } from './import-context.ts';
import { Sources, type ReadRepositoryFile } from './sources.ts';

interface Format {
  readonly name: string;
  readonly is: (root: InputNode) => boolean;
  readonly read: (root: InputNode, reading: ImportContext) => Draft;
}

const formats: readonly Format[] = [
  { name: 'Argo Workflows', is: isArgo, read: readArgo },
  { name: 'GitHub Actions', is: isGithubWorkflow, read: readGithubWorkflow },
  { name: 'GitLab CI', is: isGitlab, read: readGitlab },
];

const SUPPORTED =
  'GitHub Actions, GitLab CI and Argo workflows, and recorded workflows in WfFormat 1.0 to 1.6';

/**
 * Whether the text looks like a recorded workflow (WfFormat): JSON without the typical keys of the
 * other formats.
 */
export function isRecorded(text: string): boolean {
  return (
    /^\s*[{[]/.test(text) && !/"(?:apiVersion|jobs|stages|script)"\s*:/.test(text.slice(0, 65_536))
  );
}

export interface ImportedFile {
  /** The path of the workflow file that was read. */
  readonly file: string;
  /** The file name under which `uses` refers to this pipeline. Empty for the main pipeline. */
  readonly name: string;
  readonly format: string;
  /** The text of the generated pipeline file. */
  readonly yaml: string;
  readonly modules: number;
  /** Notes on everything that could not be converted. */
  readonly notes: readonly ImportNote[];
}

/**
 * Converts a workflow. Returns the main pipeline, followed by the reusable pipelines that it uses.
 * @throws SkeinError PIPELINE_INVALID
 */
export function importPipeline(
  text: string,
  file: string,
  readBeside: ReadRepositoryFile,
  project = 'project',
  options: Pick<ImportContext, 'usesPackages'> = {},
): ImportedFile[] {
  const found = new Map<string, { readonly name: string; imported?: Imported }>();
  const names = new Set<string>();
  const inProgress = new Map<string, string>();
  const importReusable: ImportReusable = (beside, passedSecrets = 'inherit', variant) => {
    // A workflow that uses itself must not recurse forever. Pipeline validation reports the cycle.
    const key = variant?.name ?? inProgress.get(beside) ?? JSON.stringify([beside, passedSecrets]);
    let part = found.get(key);
    if (part === undefined) {
      const content = readBeside(beside);
      if (content === undefined) return undefined;
      chargePipeline(STEPS_PER_INCLUDE + content.length, 'importing its reusable workflows');
      const stem = (variant?.name ?? beside).replace(/^.*\//, '').replace(/\.ya?ml$/, '');
      let name = `${stem}.yaml`;
      for (let number = 2; names.has(name); number++) name = `${stem}-${number}.yaml`;
      names.add(name);
      found.set(key, (part = { name }));
      inProgress.set(beside, key);
      part.imported = importOne(
        content,
        beside,
        readBeside,
        { ...context, passedSecrets },
        variant,
      );
      inProgress.delete(beside);
    }
    const draft = part.imported?.draft;
    return { name: part.name, hasSource: draft?.get('source') !== undefined, draft };
  };
  const context = { ...options, project, importReusable };
  const first = new WorkLimit().run(file, () => importOne(text, file, readBeside, context));
  const parts = [...found.values()].map(({ name, imported }) => ({ ...imported!.result, name }));
  return [first.result, ...parts];
}

interface Imported {
  readonly result: ImportedFile;
  readonly draft: Draft;
}

/** Makes sure that whatever needs attention stops something: if no module, then the pipeline. */
function addRemainingTodos(draft: Draft, notes: Notes): void {
  const todoOf = (value: unknown): string[] => [value ?? []].flat() as string[];
  const modules = draft.get('modules');
  const written = new Set(
    (modules instanceof Draft ? modules.values : []).flatMap((module) =>
      module instanceof Draft ? todoOf(module.get('todo')) : [],
    ),
  );
  const remaining = notes
    .all()
    .flatMap((note) => (note.level === 'attention' ? [reasonOf(note)] : []))
    .filter((reason) => !written.has(reason));
  draft.prepend('todo', [...new Set([...todoOf(draft.take('todo')), ...remaining])]);
}

function importOne(
  text: string,
  file: string,
  readBeside: ReadRepositoryFile,
  context: Omit<ImportContext, 'notes' | 'sources'>,
  variant?: Variant,
): Imported {
  if (text.length > PIPELINE_FILE_BYTES_MAX)
    throw new SkeinError(
      'PIPELINE_INVALID',
      `${file} has ${text.length} characters, but the limit for a workflow is ${PIPELINE_FILE_BYTES_MAX}`,
    );
  const sources = new Sources(readBeside);
  const roots = sources.readMain(file, withInputs(text, {}));
  const root = roots.findLast((each) => formats.some(({ is }) => is(each)));
  if (root === undefined) {
    const keys = entriesOf(roots[0])
      .slice(0, 8)
      .map(({ key }) => oneLine(key));
    throw new SkeinError(
      'PIPELINE_INVALID',
      `${file} is not in a supported workflow format${keys.length === 0 ? '' : `; its top-level keys are ${keys.join(', ')}`}`,
      { hint: `Skein imports ${SUPPORTED}.` },
    );
  }
  const format = formats.find(({ is }) => is(root))!;
  const notes = new Notes((offset) => sources.placeOf(offset));
  const draft = (variant ?? format).read(root, { ...context, notes, sources });
  addRemainingTodos(draft, notes);
  draft.lead(`Imported from ${oneLine(file)} (${format.name})`);
  for (const comment of sources.comments.of({ span: root.span })) draft.lead(comment);
  for (const [offset, comments] of sources.comments.untaken)
    for (const what of comments) draft.comment(summaryOf({ ...sources.placeOf(offset), what }));
  const modules = draft.count('modules');
  if (modules === 0)
    throw new SkeinError(
      'PIPELINE_INVALID',
      [
        `${file} has no jobs to import`,
        ...notes.all().map(({ line, what }) => `line ${line}: ${what}`),
      ]
        .slice(0, 10)
        .join('\n'),
    );
  for (const other of roots)
    // A GitLab `spec` header only declares inputs, whose defaults have already been substituted.
    if (other !== root && (!has(other, 'spec') || has(other, 'kind')))
      notes.info(
        other,
        'this YAML document was not imported',
        'move it to its own file and import that',
      );
  const result = {
    file,
    name: '',
    format: format.name,
    yaml: draft.toYaml(),
    modules,
    notes: notes.all(),
  };
  return { result, draft };
}

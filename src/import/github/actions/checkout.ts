/** Translates `actions/checkout` into source files. */
import type { InputNode } from '../../../pipeline/text/input.ts';
import { info, unless, type Notes } from '../../notes.ts';
import type { ActionCommand, ActionTranslation } from '../action-use.ts';
import { actionNameOf, scriptsOf, stepsOf, type ActionCall } from './action-call.ts';
import { pathOf, segmentsOf, shellWord } from './paths.ts';
import { fetchesHistory } from '../../git-commands.ts';

export const CHECKOUT = 'actions/checkout';

/** The references that name the commit which the workflow runs for. */
const OWN_REF =
  /^\$\{\{(?:\s*github\.(?:ref|ref_name|sha|head_ref|event\.pull_request\.head\.(?:sha|ref))\s*(?:\|\|)?)+\}\}$/;
const OWN_REPOSITORY =
  /^\$\{\{(?:\s*github\.(?:repository|event\.pull_request\.head\.repo\.full_name)\s*(?:\|\|)?)+\}\}$/;

const RUNS_GIT = /(?<![\w./-])(?:git|pre-commit)[\s/]/;
const USES_REMOTE = /(?<![\w./-])git\s(?:[^\n;&|]{0,200}\s)?(?:fetch|pull|push|origin)\b/;

/** Matches the remote's branches that `base: true` provides. A variable usually names the base. */
const BASE_REF = /\borigin\/(?:(?:main|master|HEAD)(?![\w/-])|(?=["']?\$))/g;

export function translateCheckout(call: ActionCall): ActionTranslation {
  const { module, condition, index } = call.use;
  const isOwn = OWN_REPOSITORY.test(call.text('repository') ?? '${{ github.repository }}');
  if (!isOwn) call.refuse('repository', 'names another repository', 'run `git clone` in a step');
  else if (!OWN_REF.test(call.text('ref') ?? '${{ github.ref }}'))
    call.refuse('ref', 'may name another commit', 'submit the run from a checkout of that commit');
  if (condition !== undefined)
    call.mention('uses', 'has a condition', 'the source files are there even if it is false');
  const path = pathOf(segmentsOf(call.resolved('path') ?? '.'));
  // Moving the source files would also move what earlier steps have written.
  if (isOwn && path !== '.' && call.steps.slice(0, index).some(mayWriteFiles))
    call.refuse('path', 'follows steps that may write files', 'make the move the first step');
  readHistory(call);
  if (call.choice('submodules', ['false', 'true', 'recursive']) !== 'false')
    call.mention('submodules', 'fetches nothing', 'check out the submodules before you submit');
  call.finish(
    'token ssh-key ssh-known-hosts ssh-strict ssh-user persist-credentials clean filter show-progress set-safe-directory',
    {
      lfs: unless(/^false$/i, info('fetch the LFS files before you submit')),
      'sparse-checkout': info('the module gets all source files'),
      'sparse-checkout-cone-mode': info('the module gets all source files'),
    },
  );
  module.hasSource = true;
  return {
    commands: isOwn && path !== '.' ? [moveTo(call.template('path', path))] : [],
    outputs: { commit: 'git.commit' },
  };
}

function mayWriteFiles(step: InputNode): boolean {
  return ['', CHECKOUT, 'actions/download-artifact'].includes(actionNameOf(step));
}

/** Gives the job a `.git` if it asks for history or runs git. */
function readHistory(call: ActionCall): void {
  const { module } = call.use;
  const written = call.resolved('fetch-depth') ?? '1';
  const isNumber = /^\d{1,6}$/.test(written);
  if (!isNumber) call.mention('fetch-depth', 'is not a number', 'the whole history is sent');
  const scripts = [scriptsOf(call.steps), ...call.steps.map(actionNameOf)].join('\n');
  const hasBase = !isNumber || Number(written) === 0 || fetchesHistory(scripts);
  const depth = call.flag('fetch-tags') || hasBase ? 0 : Number(written);
  module.gitBase ||= hasBase;
  if (USES_REMOTE.test(hasBase ? scripts.replaceAll(BASE_REF, '') : scripts))
    call.refuse(
      'uses',
      'has no remote here, but the job uses one',
      'add it with `git remote add origin URL` in a step',
    );
  if (depth !== 1 || RUNS_GIT.test(scripts))
    module.gitDepth =
      module.gitDepth === 0 || depth === 0 ? 0 : Math.max(depth, module.gitDepth ?? 1);
}

/** Reports that the source files, which all jobs share, have no `.git`. */
export function reportMissingGit(root: InputNode, jobs: Iterable<InputNode>, notes: Notes): void {
  notes.info(
    [...jobs].flatMap(stepsOf).find((step) => actionNameOf(step) === CHECKOUT) ?? root,
    `\`${CHECKOUT}\` becomes source files without \`.git\``,
    'set `source: { git: true }` if a script or a build tool runs git',
  );
}

function moveTo(path: string): ActionCommand {
  const run = [
    'source=$(mktemp -d)',
    'find . -mindepth 1 -maxdepth 1 -exec mv {} "$source" \\;',
    `mkdir -p "$(dirname ${shellWord(path)})"`,
    `mv "$source" ${shellWord(path)}`,
  ];
  return { name: `Move the source files to ${path}`, run: run.join('\n') };
}

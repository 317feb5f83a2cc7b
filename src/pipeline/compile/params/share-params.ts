/** Turns the share paths in `inputs` and `foreach` into file parameters that modules do not see. */
import { hash } from 'node:crypto';
import { sourceParam } from '../../../core/cell/spec/files/source.ts';
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import { evaluateEnv, evaluateOverParams } from '../../expressions/expressions.ts';
import { namesOf } from '../../expressions/renaming.ts';
import { FilesProblem } from '../../files/params/find-files.ts';
import type { ParamFiles } from '../../files/params/submit-files.ts';
import type { Pipeline, PipelineModule } from '../../model.ts';
import { withWrittenNumbers } from '../../params/number-params.ts';
import type { GivenParams } from '../../params/spec.ts';
import { quote } from '../../text/problems.ts';
import { listShare, listWithDirectories, type Lister } from '../../files/params/share-files.ts';
import type { ShareLiteral } from '../../fields/share-literal.ts';
import { parseTemplate } from '../../expressions/syntax.ts';

type Context = GivenParams & Lister & { readonly numbers: ReadonlyMap<string, string> };

const declaration = {
  type: 'files',
  description: '',
  required: true,
  default: null,
  min: null,
  max: null,
  enum: [],
} as const;

/** @throws SkeinError PARAM_INVALID */
export async function withShareParams(
  pipeline: Pipeline,
  context: Context,
): Promise<{ pipeline: Pipeline; refs: Record<string, FilesRef>; wanted: ParamFiles[] }> {
  const refs: Record<string, FilesRef> = {};
  const wanted: ParamFiles[] = [];
  const params = { ...pipeline.params };
  const paramOf = async (
    module: string,
    share: ShareLiteral,
    type: 'files' | 'any',
  ): Promise<string> => {
    const { checksum } = share;
    try {
      const text = evaluateSharePath(share.path, context);
      const param = sourceParam(
        `/share/${hash('sha256', `${type} ${checksum} ${text ?? share.path}`).slice(0, 32)}`,
      );
      if (Object.hasOwn(refs, param)) return param;
      const ref = await (text === undefined
        ? listShare(share.path, { type: 'file', checksum }, { isOnlySeen: true })
        : (type === 'any' ? listWithDirectories : listShare)(text, { type, checksum }, context));
      refs[param] = ref;
      params[param] = declaration;
      wanted.push({ param, type: 'files', given: { from: 'ref', ref } });
      return param;
    } catch (error) {
      if (!(error instanceof FilesProblem)) throw error;
      throw new SkeinError('PARAM_INVALID', `module ${quote(module)} ${error.message}`);
    }
  };
  const modules: PipelineModule[] = [];
  for (let module of pipeline.modules) {
    const { name, files, foreach } = module;
    for (const [at, input] of files.inputs.entries()) {
      if (!('share' in input)) continue;
      const param = await paramOf(name, input.share, 'any');
      const inputs = module.files.inputs.with(at, { variable: input.variable, param });
      module = { ...module, files: { ...files, inputs } };
    }
    if (foreach?.source.type === 'share') {
      const text = `params['${await paramOf(name, foreach.source.share, 'files')}']`;
      // The path stays in the source, where `listParamsOf` finds its parameters.
      const source = { ...foreach.source, type: 'expression', text } as const;
      module = { ...module, foreach: { ...foreach, source } };
    }
    modules.push(module);
  }
  return { pipeline: { ...pipeline, params, modules }, refs, wanted };
}

/** Returns undefined if the path needs a parameter that a preview does not have. */
export function evaluateSharePath(
  path: string,
  { params, standIns, numbers }: Pick<Context, 'params' | 'standIns' | 'numbers'>,
): string | undefined {
  const names = namesOf(path);
  // The `with` of a reusable pipeline can put any expression here.
  if (names.some(({ context }) => context !== 'params'))
    throw new FilesProblem(`refers to ${quote(path)}, which is not known before the run starts`);
  if (names.some(({ path: [name = ''] }) => Object.hasOwn(standIns, name))) return undefined;
  const text = evaluateEnv(withWrittenNumbers({ path }, numbers), { params, needs: {} })['path']!;
  // An empty value would select the parent directory.
  const bare = parseTemplate(path).map((part) => {
    if (part.kind === 'literal') return part.text;
    return (evaluateOverParams(part.text, params).value ?? '') === '' ? '\0' : 'x';
  });
  if (
    bare
      .join('')
      .split('/')
      .some((name) => name !== '' && name.replaceAll('\0', '') === '')
  )
    throw new FilesProblem(
      `refers to ${quote(path)}, in which a name is empty; pass \`.\` for the directory itself`,
    );
  return text;
}

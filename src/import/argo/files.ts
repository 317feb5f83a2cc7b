/**
 * Translates the artifacts and output parameters of a container. They stay at their own paths in
 * the container, and steps copy them from and to the module's directory.
 */
import { posix } from 'node:path';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { word } from '../shell-text.ts';
import { at, has, type YamlValue } from '../yaml-access.ts';
import { shellWord } from './command.ts';
import { fixedIn, textIn, type Scope } from './scope.ts';
import type { Text } from './text.ts';

export interface Files {
  /** The values of tags such as `outputs.artifacts.NAME.path`. */
  readonly paths: Map<string, Text>;
  /** The commands to run before and after the container's own. */
  readonly before: string[];
  readonly after: string[];
  readonly inputs: Record<string, string>;
  readonly outputs: Record<string, YamlValue>;
  /** The `valueFrom.default` of each output parameter. */
  readonly parameters: Map<string, Text | undefined>;
  /** The path of each artifact within its output. */
  readonly artifacts: Map<string, string>;
}

/** The `WORKDIR` of the image, in which Argo starts a container that has no `workingDir`. */
export const IMAGE_DIRECTORY = '"${SKEIN_IMAGE_DIR:-.}"';

function located(path: string): string {
  return path.startsWith('/') ? word(path) : `${IMAGE_DIRECTORY}/${word(path)}`;
}

/** Converts the name of a parameter or artifact into one that Skein allows. */
export function keyOf(name: string): string {
  return /^[A-Za-z][\w-]*$/.test(name) && !(name in {}) && !['result', 'prototype'].includes(name)
    ? name
    : `_${name.replaceAll(/[^\w-]/g, '_')}`;
}

/** Returns the command that sets an output value to the shell variable `value`. */
export function setOutput(key: string): string {
  return `printf '${key}<<END_OF_VALUE\\n%s\\nEND_OF_VALUE\\n' "$value" >> "$SKEIN_OUTPUT"`;
}

/** @param directory The container's `workingDir`, or ''. */
export function filesOf(template: InputNode, directory: string, scope: Scope): Files {
  const { fields } = scope.workflow;
  const files: Files = {
    paths: new Map(),
    before: [],
    after: [],
    inputs: {},
    outputs: {},
    parameters: new Map(),
    artifacts: new Map(),
  };
  const pathOf = (node: InputNode, tag: string): string => {
    fields.required(node, 'path');
    const path = fixedIn(node, 'path', scope) ?? '';
    files.paths.set(`${tag}.path`, [path]);
    return (path.startsWith('/') ? path : posix.join(directory, path)).replace(/(?<=.)\/$/, '');
  };
  for (const [name, node] of fields.named(fields.map(template, 'inputs'), 'artifacts'))
    placeInput(files, name, node, pathOf(node, `inputs.artifacts.${name}`), scope);
  const outputs = fields.map(template, 'outputs');
  for (const [name, node] of fields.named(outputs, 'parameters')) {
    const from = fields.map(node, 'valueFrom');
    const fallback = textIn(from, 'default', scope);
    const value = from === undefined ? textIn(node, 'value', scope) : undefined;
    const read = value
      ? shellWord(value)
      : `$(cat ${located(pathOf(from ?? node, `outputs.parameters.${name}`))})`;
    files.parameters.set(name, fallback);
    files.after.push(
      `value=${read}${fallback ? ` || value=${shellWord(fallback)}` : ''}`,
      setOutput(keyOf(name)),
    );
  }
  for (const [name, node] of fields.named(outputs, 'artifacts')) {
    const path = pathOf(node, `outputs.artifacts.${name}`);
    const kept = `artifacts/${keyOf(name)}`;
    const copy = `${kept}/${posix.basename(path).replace(/^\.*$/, 'files')}`;
    const optional = fields.flag(node, 'optional') === true;
    const command = `cp -RH ${located(path)} ${word(copy)}`;
    files.after.push(
      `mkdir -p ${kept}`,
      optional ? `test ! -e ${located(path)} || ${command}` : command,
    );
    files.outputs[keyOf(name)] = optional ? { path: kept, optional } : kept;
    files.artifacts.set(name, copy);
  }
  return files;
}

/**
 * Returns a portable `cp -RT`: a directory is merged into the target, and nothing is put below it
 * under its own name.
 */
function copyCommand(source: string, target: string): string {
  return [
    `if test -d ${source}; then cp -R ${source}/. ${target}`,
    `elif test -d ${target}; then echo ${target} is a directory, but its artifact is not >&2; exit 1`,
    `else cp ${source} ${target}; fi`,
  ].join('; ');
}

function placeInput(files: Files, name: string, node: InputNode, path: string, scope: Scope): void {
  const { fields, notes } = scope.workflow;
  const given = scope.artifacts.get(name);
  const raw = textIn(fields.map(node, 'raw'), 'data', scope);
  const optional = fields.flag(node, 'optional') === true;
  const commands = [`mkdir -p ${located(posix.dirname(path))}`];
  let source: string | undefined;
  if (given !== undefined) {
    let variable = `ARTIFACT_${name.toUpperCase().replaceAll(/\W/g, '_')}`;
    while (Object.hasOwn(files.inputs, variable)) variable += '_';
    files.inputs[variable] = `\${{ ${given.output} }}`;
    source = `"$${variable}"/${word(given.path)}`;
    commands.push(copyCommand(source, located(path)));
  } else if (raw !== undefined) commands.push(`printf %s ${shellWord(raw)} > ${located(path)}`);
  else if (!optional)
    notes.attention(
      node,
      `no task supplies the artifact ${quote(name)}`,
      `put it at ${path} in a first step`,
    );
  else return;
  if (has(node, 'mode')) {
    const mode = at(node, 'mode')!;
    // Kubernetes reads YAML 1.1, in which 0755 is octal.
    const digits = mode.kind === 'scalar' ? /^(0o?)?(\d{1,4})$/.exec(mode.source) : null;
    const bits = digits === null ? Number.NaN : Number(`${digits[1] ? '0o' : ''}${digits[2]}`);
    const flag = fields.flag(node, 'recurseMode') === true ? '-R ' : '';
    if (bits <= 0o777) commands.push(`chmod ${flag}${bits.toString(8)} ${located(path)}`);
    else fields.invalid(mode, 'mode', 'a file mode');
  }
  if (optional && source !== undefined)
    files.before.push(`if test -e ${source}; then ${commands.join('; ')}; fi`);
  else files.before.push(...commands);
}

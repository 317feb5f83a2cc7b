/** Parses the values of `--gpu`. */
import { SkeinError, optionError } from '../errors.ts';
import { invalid, parseBytes } from './values.ts';

/** One declared device. What it leaves out is taken from the detected device, if there is one. */
export interface DeclaredGpu {
  readonly name: string;
  readonly memory?: number;
  readonly id?: string;
  readonly vendor?: 'nvidia' | 'amd';
}

const FORM =
  'auto, none, or NAME[:memory=SIZE][:id=INDEX][:vendor=nvidia|amd], such as A100:memory=80GB';
const NAME = /^[^\p{Cc}:=,]{1,64}$/u;
/** An index, or the UUID of a GPU or MIG slice. */
const ID = /^(?:0|[1-9]\d{0,3}|(?:GPU|MIG)-[\w/-]{1,100})$/;

/**
 * Returns a value of `--gpu` unchanged.
 * @throws SkeinError OPTION_INVALID
 */
export function checkGpu(text: string, origin: string): string {
  parseGpu(text, origin);
  return text;
}

function parseGpu(text: string, origin: string): DeclaredGpu {
  const [name = '', ...parts] = text.split(':').map((part) => part.trim());
  if (!NAME.test(name) || !name.isWellFormed()) throw invalid(origin, text, FORM);
  if (/^\d{1,2}$/.test(name))
    throw invalid(origin, text, 'the name of one device, not a number; repeat it for each device');
  let gpu: DeclaredGpu = { name };
  for (const part of parts) {
    const [, key = '', value = ''] = /^(\w+)=(.+)$/.exec(part) ?? [];
    if (isKeyword(name) || Object.hasOwn(gpu, key)) throw invalid(origin, text, FORM);
    if (key === 'memory') gpu = { ...gpu, memory: parseBytes(value, `${origin} memory`) };
    else if (key === 'id' && ID.test(value)) gpu = { ...gpu, id: value };
    else if (key === 'vendor' && (value === 'nvidia' || value === 'amd'))
      gpu = { ...gpu, vendor: value };
    else throw invalid(origin, text, FORM);
  }
  return gpu;
}

/**
 * Parses all values of `--gpu` together.
 * @returns undefined if there are none.
 * @throws SkeinError OPTION_INVALID
 */
export function parseGpus(texts: readonly string[]): readonly DeclaredGpu[] | 'auto' | undefined {
  if (texts.length === 0) return undefined;
  const gpus = texts.map((text) => parseGpu(text, '--gpu'));
  const keyword = gpus.find(({ name }) => isKeyword(name))?.name;
  if (keyword === undefined) return gpus;
  if (gpus.length > 1) throw gpuOptionError(`${keyword} cannot be combined with another --gpu`);
  return keyword === 'auto' ? keyword : [];
}

export function gpuOptionError(problem: string): SkeinError {
  return optionError('gpu', `--gpu ${problem}`);
}

function isKeyword(name: string): boolean {
  return name === 'auto' || name === 'none';
}

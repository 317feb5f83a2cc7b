/** Describes a module's outputs, so that those of two runs can be compared. */
import { jsonText } from '../../lib/json-text.ts';
import { own } from '../../lib/own.ts';
import { contentText } from '../spec/files/files.ts';
import type { ModuleRecord } from './state.ts';

/** Describes the wanted outputs of a succeeded module. It is '' if there are none. */
export function outputsText(
  { phase, outcome }: ModuleRecord,
  wanted: (name: string) => boolean,
): string {
  if (phase !== 'succeeded' || outcome === null) return '';
  const { values, files = {} } = outcome;
  const names = [...Object.keys(values), ...Object.keys(files)].filter(wanted).sort();
  return names
    .map((name) => {
      const ref = own(files, name);
      const file = ref === undefined ? null : [ref.kind, ref.name, contentText(ref)];
      return jsonText([name, own(values, name) ?? null, file]);
    })
    .join();
}

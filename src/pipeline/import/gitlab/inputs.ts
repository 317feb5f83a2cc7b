/**
 * Substitutes GitLab's `$[[ inputs.NAME ]]` placeholders in the text of a file before it is parsed.
 */
import { parseAllDocuments } from 'yaml';
import { chargePipeline } from '../../work-limit.ts';
import { STEPS_PER_CHARACTER } from '../limits.ts';
import type { YamlValue } from '../yaml-access.ts';

interface Header {
  readonly spec?: {
    readonly inputs?: Readonly<Record<string, { readonly default?: YamlValue } | null>>;
  };
}

/**
 * Returns the text with its inputs substituted.
 * @param given The inputs passed by the including file. They override the defaults in the `spec`
 * header.
 */
export function withInputs(text: string, given: Readonly<Record<string, YamlValue>>): string {
  if (!text.includes('$[[')) return text;
  // The parser would print its warnings, which quote the file, directly to stderr.
  const [first] = parseAllDocuments(text, { logLevel: 'error' });
  const header =
    first === undefined || first.errors.length > 0 ? null : (first.toJS() as Header | null);
  const inputs = header?.spec?.inputs ?? {};
  return text.replaceAll(/\$\[\[\s*inputs\.([\w-]+)[^\]]*\]\]/g, (whole, name: string) => {
    const value = Object.hasOwn(given, name) ? given[name] : inputs[name]?.default;
    if (value === undefined) return whole;
    const written = typeof value === 'string' ? value : JSON.stringify(value);
    chargePipeline(STEPS_PER_CHARACTER * written.length, 'substituting its inputs');
    return written;
  });
}

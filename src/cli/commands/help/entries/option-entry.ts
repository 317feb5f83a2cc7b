/** Writes the entry of a node option in Markdown. */
import type { OptionDefinition } from '../../../../options/definitions.ts';
import { detailsUnder, joinBlocks } from './markdown.ts';

/** Returns the flag, or the environment variable of an option that has no flag. */
export function optionName({ flag, env }: OptionDefinition): string {
  return flag === '' ? env : `--${flag}`;
}

export function optionEntry(option: OptionDefinition): string {
  const { flag, env, value, repeatable, meaning, fallback, reference } = option;
  const facts = [
    ...(value === undefined ? [] : [`**Value**: \`${value}\`${repeatable ? ', repeatable' : ''}`]),
    ...(flag === '' ? [] : [`**Environment**: \`${env}\``]),
    ...(fallback === '' ? [] : [`**Default**: ${fallback}`]),
  ];
  const heading = `### \`${optionName(option)}\``;
  return joinBlocks([heading, facts.join(' · '), meaning, detailsUnder('###', reference)]);
}

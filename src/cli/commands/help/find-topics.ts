/** Finds the topics that a word means, or nearly means. */
import { editDistance } from '../../../pipeline/text/suggest.ts';
import { qualifiedName, type Topic } from './topic.ts';

const SUGGESTIONS_MAX = 6;
/** Shorter words are part of too many names. */
const PART_LENGTH_MIN = 3;

export interface Matches {
  /** The topics that fit best. A key that exists at several levels has one for each. */
  readonly best: readonly Topic[];
  /** The nested keys that also have this name. */
  readonly others: readonly Topic[];
}

/**
 * Case, dashes and underscores do not matter, except that a leading dash asks for an option. A
 * nested key is found by the end of its path, unless the word is the whole name of another topic.
 */
export function findTopics(topics: readonly Topic[], word: string): Matches {
  const wanted = normalise(word);
  const candidates = candidatesFor(topics, word);
  const whole = candidates.filter((topic) =>
    [topic.name, qualifiedName(topic), topic.variable ?? topic.name]
      .map(normalise)
      .includes(wanted),
  );
  const nested = candidates.filter(
    (topic) => !isDefault(topic) && normalise(topic.name).endsWith(`.${wanted}`),
  );
  return whole.length > 0 ? { best: whole, others: nested } : { best: nested, others: [] };
}

/** Returns the topics whose name the word misspells, and then those whose name contains it. */
export function nearTopics(topics: readonly Topic[], word: string): Topic[] {
  const wanted = normalise(word);
  const singular = wanted.replace(/ies$/, 'y').replace(/s$/, '');
  const slipsMax = Math.floor(wanted.length / 4);
  const depth = wanted.split('.').length;
  const rankOf = ({ name }: Topic): number => {
    const end = normalise(name).split('.').slice(-depth).join('.');
    if (end === singular) return 0;
    const slips = editDistance(wanted, end, slipsMax + 1);
    if (slips <= slipsMax) return slips;
    return singular.length >= PART_LENGTH_MIN && end.includes(singular) ? slips : Infinity;
  };
  return candidatesFor(topics, word)
    .filter((topic) => !isDefault(topic))
    .map((topic) => ({ topic, rank: rankOf(topic), depth: topic.name.split('.').length }))
    .filter(({ rank }) => rank !== Infinity)
    .toSorted((a, b) => a.rank - b.rank || a.depth - b.depth)
    .slice(0, SUGGESTIONS_MAX)
    .map(({ topic }) => topic);
}

function candidatesFor(topics: readonly Topic[], word: string): readonly Topic[] {
  return word.startsWith('-') ? topics.filter(({ kind }) => kind === 'node option') : topics;
}

/** The keys below `defaults` only repeat those of a module. */
function isDefault({ name }: Topic): boolean {
  return name.startsWith('defaults.');
}

/** Also drops what is copied along with a name, as in `retry:`, `--slots=2` and `params.NAME.type`. */
function normalise(name: string): string {
  return name
    .replaceAll(/[:=].*|\.NAME\b/g, '')
    .replaceAll(/[-_]/g, '')
    .toLowerCase();
}

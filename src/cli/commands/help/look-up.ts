/**
 * Looks up a word among the topics. Only `skein help WORD` loads this file. It imports little of the
 * command line, because the build would move what they share into further files that every command loads.
 */
import { wrap } from '../../output/wrap.ts';
import { findTopics, nearTopics, type Matches } from './find-topics.ts';
import { linkedPage, linkedTopic } from './link-targets.ts';
import { loadTopics } from './load-topics.ts';
import { terminalMarkdown } from './terminal-markdown.ts';
import { qualifiedName, type Topic } from './topic.ts';

/** The maximum width of a topic, in columns. Longer lines of prose are hard to read. */
const WIDTH_MAX = 100;

interface Surroundings {
  readonly columns: number;
  readonly emphasise: (text: string) => string;
  readonly isCommand: (word: string) => boolean;
}

/** For the name of a command, the text only says how to reach the topics of that name. */
type Answer = { readonly text: string } | { readonly suggestions: readonly string[] };

export async function lookUp(word: string, surroundings: Surroundings): Promise<Answer> {
  const { isCommand } = surroundings;
  const topics = await loadTopics();
  const matches = findTopics(topics, word);
  if (matches.best.length === 0)
    return { suggestions: nearTopics(topics, word).map((topic) => wordFor(topic, isCommand)) };
  if (isCommand(word)) return { text: namesakesText(matches.best) };
  return { text: entriesText(topics, matches, surroundings) };
}

function namesakesText(topics: readonly Topic[]): string {
  const rows = topics.map(
    (topic) => `  # The ${topic.kind} \`${topic.name}\`\n  $ skein help ${qualifiedName(topic)}`,
  );
  return `Topics of the same name:\n${rows.join('\n\n')}`;
}

function entriesText(
  topics: readonly Topic[],
  { best, others }: Matches,
  { columns, emphasise, isCommand }: Surroundings,
): string {
  const width = Math.min(columns, WIDTH_MAX);
  const related = new Set(others);
  const pages = new Set<string>();
  const onLink = (target: string): void => {
    const topic = linkedTopic(topics, target);
    const page = linkedPage(target);
    if (topic !== undefined) related.add(topic);
    else if (page !== undefined) pages.add(page);
  };
  const entries = best.map(({ name, kind, markdown }) => {
    const body = markdown.slice(markdown.indexOf('\n'));
    return `${emphasise(`${name} (${kind})`)}\n\n${terminalMarkdown(body, { width, emphasise, onLink })}`;
  });
  const relatedNames = [...related]
    .filter((topic) => !best.includes(topic))
    .map((topic) => wordFor(topic, isCommand));
  const listText = (label: string, items: ReadonlySet<string>): string[] =>
    items.size === 0 ? [] : [wrap(`${label}: ${[...items].join(', ')}`, width).join('\n')];
  return [
    ...entries,
    ...listText('Related topics', new Set(relatedNames)),
    ...listText('Related pages of the manual', pages),
  ].join('\n\n');
}

/** Returns what to type after `skein help` to see a topic. */
function wordFor(topic: Topic, isCommand: Surroundings['isCommand']): string {
  return isCommand(topic.name) ? qualifiedName(topic) : topic.name;
}

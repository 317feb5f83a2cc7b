/** Implements `skein help WORD`, which prints the help of a command or the entry of a topic. */
import { usageError, type SkeinError } from '../../../errors.ts';
import type { DocumentedCommand } from '../../help/documented-command.ts';
import { fullName } from '../../help/help-page.ts';
import { nearestCommand, replacements } from '../../help/unknown-command.ts';
import { hasColour, line, type CliIo } from '../../io.ts';
import { painter } from '../../output/format.ts';
import { wrap } from '../../output/wrap.ts';
import { findTopics, nearTopics, type Matches } from './find-topics.ts';
import { linkedPage, linkedTopic } from './link-targets.ts';
import { loadTopics } from './load-topics.ts';
import { terminalMarkdown } from './terminal-markdown.ts';
import { qualifiedName, type Topic } from './topic.ts';

/** The maximum width of a topic, in columns. Longer lines of prose are hard to read. */
const WIDTH_MAX = 100;
const COMMANDS_SUGGESTED_MAX = 3;

interface HelpContext {
  readonly io: CliIo;
  readonly program: DocumentedCommand;
  readonly topics: readonly Topic[];
}

/** @param words A command, or the path of a topic, such as `retry` and `backoff`. */
export async function printHelp(
  io: CliIo,
  program: DocumentedCommand,
  words: readonly string[],
): Promise<void> {
  const context = { io, program, topics: await loadTopics() };
  const word = words.filter((each) => each !== '--help' && each !== '-h').join('.');
  const matches = findTopics(context.topics, word);
  const command = program.subcommand(word);
  if (command !== undefined) {
    command.outputHelp();
    if (matches.best.length > 0) line(io.stdout, `\n${namesakesText(matches.best)}`);
  } else if (matches.best.length > 0) line(io.stdout, topicsText(context, matches));
  else throw unknownTopic(context, word);
}

function namesakesText(topics: readonly Topic[]): string {
  const rows = topics.map(
    (topic) => `  # The ${topic.kind} \`${topic.name}\`\n  $ skein help ${qualifiedName(topic)}`,
  );
  return `Topics of the same name:\n${rows.join('\n\n')}`;
}

function topicsText({ io, program, topics }: HelpContext, { best, others }: Matches): string {
  const width = Math.min(io.stdout.columns, WIDTH_MAX);
  const paint = painter(hasColour(io, io.stdout));
  const related = new Set(others);
  const pages = new Set<string>();
  const onLink = (target: string): void => {
    const topic = linkedTopic(topics, target);
    const page = linkedPage(target);
    if (topic !== undefined) related.add(topic);
    else if (page !== undefined) pages.add(page);
  };
  const emphasise = (text: string): string => paint('bold', text);
  const entries = best.map(({ name, kind, markdown }) => {
    const body = markdown.slice(markdown.indexOf('\n'));
    return `${emphasise(`${name} (${kind})`)}\n\n${terminalMarkdown(body, { width, emphasise, onLink })}`;
  });
  const relatedNames = [...related]
    .filter((topic) => !best.includes(topic))
    .map((topic) => wordFor(program, topic));
  const listText = (label: string, items: ReadonlySet<string>): string[] =>
    items.size === 0 ? [] : [wrap(`${label}: ${[...items].join(', ')}`, width).join('\n')];
  return [
    ...entries,
    ...listText('Related topics', new Set(relatedNames)),
    ...listText('Related pages of the manual', pages),
  ].join('\n\n');
}

/** Returns what to type after `skein help` to see a topic. */
function wordFor(program: DocumentedCommand, topic: Topic): string {
  return program.subcommand(topic.name) === undefined ? topic.name : qualifiedName(topic);
}

function unknownTopic({ io, program, topics }: HelpContext, word: string): SkeinError {
  const replacement = replacements.get(word);
  if (replacement !== undefined) return usageError(`unknown command '${word}'`, replacement);
  const withFlag = program
    .tree()
    .filter(({ options }) => options.some(({ long, short }) => word === long || word === short))
    .slice(0, COMMANDS_SUGGESTED_MAX)
    .map((command) => `\`${fullName(command)} --help\``);
  if (withFlag.length > 0)
    return usageError(
      `'${word}' is an option of a command, not of a node`,
      `Run ${withFlag.join(' or ')}.`,
    );
  const command = nearestCommand(program, word, io.cwd);
  const meant = new Set([
    ...(command === undefined ? [] : [command]),
    ...nearTopics(topics, word).map((topic) => wordFor(program, topic)),
  ]);
  return usageError(
    `unknown command or topic '${word}'${meant.size === 0 ? '' : ` (did you mean ${[...meant].join(', ')}?)`}`,
    'A topic is a pipeline key, a node option or an error code. Run `skein help` to list the commands and node options.',
  );
}

/**
 * Tunes the search for questions in everyday words. VitePress sends the functions of `miniSearch` to
 * the browser as text, so they cannot use anything outside their own bodies.
 */
import type { MarkdownIt } from './github-markdown.ts';

/** Of the files outside the manual, only these are searched. The others are mostly design notes. */
const SEARCHED_PROJECT_PAGE = /^project\/(?:index|CHANGELOG|CONTRIBUTING|examples\/index)\.md$/;

export const searchOptions = {
  detailedView: true,
  _render(
    source: string,
    env: { readonly relativePath: string },
    md: MarkdownIt & { render(source: string, env: unknown): string },
  ): string {
    const page = env.relativePath;
    // The home page only repeats the titles of the others.
    const isSearched = page.startsWith('project/')
      ? SEARCHED_PROJECT_PAGE.test(page)
      : page !== 'index.md';
    return isSearched ? md.render(source, env) : '';
  },
  miniSearch: {
    options: { processTerm },
    searchOptions: {
      boost: { title: 3, titles: 1, text: 1 },
      boostDocument,
      boostTerm,
      tokenize: wordsOfQuestion,
      // Only the last word may be unfinished.
      prefix: (_term: string, index: number, terms: readonly string[]) =>
        index === terms.length - 1,
      fuzzy: (term: string) => (term.length > 5 ? 1 : false),
      weights: { prefix: 0.3, fuzzy: 0.15 },
    },
  },
};

/** Drops the words that only make a question, and reduces the others to a stem. */
function processTerm(term: string): string | null {
  const fillers =
    /^(?:a|an|and|are|as|at|be|by|can|did|do|does|for|happens|has|have|how|i|in|into|is|it|its|me|my|of|or|s|should|t|that|the|there|this|to|was|we|what|where|which|why|with|you|your)$/;
  const word = term.toLowerCase();
  if (fillers.test(word)) return null;
  const stem = word
    .replace(/(?<=..)ie[sd]$/, 'y')
    .replace(/(?<=..[^su])s$/, '')
    .replace(/(?<=...)(?:ing|ed|e)$/, '')
    .replace(/(?<=..)([^s])\1$/, '$1');
  const synonyms = new Map([
    ['computer', 'nod'],
    ['machin', 'nod'],
    ['step', 'modul'],
    ['argument', 'param'],
    ['parameter', 'param'],
    ['dependency', 'depend'],
    ['ram', 'memory'],
    ['maximum', 'limit'],
    ['folder', 'directory'],
    ['email', 'mail'],
    ['delet', 'remov'],
    ['notification', 'notify'],
    ['failur', 'fail'],
  ]);
  return synonyms.get(stem) ?? stem;
}

/** Splits a question into words, and adds the manual's terms for everyday ones. */
function wordsOfQuestion(question: string): string[] {
  const terms: readonly (readonly [everyday: RegExp, term: string])[] = [
    [
      /\b(?:(?:every|each) (?:minute|hour|day|night|morning|week|month)|(?:hour|dai|night|week|month)ly|cron)/i,
      'schedule',
    ],
    [/\b(?:crash|die[sd]|goes down|outage)/i, 'fails'],
    [/\b(?:e?mail|slack|alert)/i, 'notified'],
    [/\b(?:password|credential|api (?:key|token))/i, 'secret'],
    [/\b(?:stuck|pending|stays? queued)/i, 'not start blocked explain'],
    [/\b(?:later|in \d+ (?:second|minute|hour|day))/i, 'delay'],
    [/\b(?:reboot|maintenance)/i, 'drain'],
    [/\b(?:autoscal|auto-scal)/i, 'elastic machines when work waits'],
    [/\b(?:network drive|nfs|smb|shared (?:folder|drive))/i, 'NAS share'],
    [/\b(?:http request|rest api|curl)/i, 'webhook API'],
    [/\b(?:disable|suspend|temporarily)/i, 'pause'],
    [/\b(?:stdout|stderr|live output|output of a running)/i, 'logs'],
    [/\b(?:decommission|retire|for good|permanently)/i, 'remove'],
    [/\b(?:several|multiple|different) (?:\w+ )?versions/i, 'matrix'],
    [/\b(?:push|pull request|github|gitlab|gitea)\b/i, 'CI repository'],
    [/\bdocker (?:image|container)/i, 'container tools'],
    [/\bnode_modules/i, 'dependencies'],
    [/\b(?:old (?:log|run|file|artifact|result)|retention)/i, 'disk space'],
    [
      /\b(?:(?:disk|drive|storage) (?:\w+ )?fill|(?:out of|no|low on) (?:disk|space|storage))/i,
      'full disk space',
    ],
    // People name their kind of file, or its directory, where the manual says "many files".
    [/\b(?:photo|picture|thumbnail|video|movie|song|pdf)s?\b(?! card| memory)/i, 'exec many files'],
    [
      /\b(?:all|each|every) (?:\w+ ){1,2}in (?:\w+ )?(?:folder|directory)/i,
      'exec each file parallel',
    ],
  ];
  const added = terms.filter(([everyday]) => everyday.test(question)).map(([, term]) => term);
  return [...added, question].join(' ').match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** These stems are in many headings, and say little about the subject of a question. */
function boostTerm(stem: string): number {
  return /^(?:run|job|task|modul|nod|pipelin|skein|use|get|set|see|send|mak|every|when|if|on|from|only|not|without|one|over|out|another|several|all|som|someth|say)$/.test(
    stem,
  )
    ? 0.4
    : 1;
}

/** Ranks the guides first, and the pages about Skein's history and development last. */
function boostDocument(address: string): number {
  // This section only lists other pages.
  if (address.endsWith('#next')) return 0.4;
  if (/^\/(?:start|guides|cluster|behaviour|troubleshooting)\b/.test(address)) return 2;
  if (/^\/(?:contributing|architecture|project\/[A-Z])/.test(address)) return 0.4;
  if (address.startsWith('/reference/pipeline/')) return 1.4;
  return address.startsWith('/reference/api/') ? 0.7 : 1;
}

/**
 * The details that docs/reference gives on a key, command, flag or node option. `skein help TOPIC`
 * also prints those of keys and node options. It is the path of a Markdown file beside the
 * declaration, so the text stays out of the bundles. A note of one short paragraph can be written
 * in place instead.
 */
export type ReferenceText = `src/${string}.md` | readonly [note: string];

/** The warning of the commands that confirm that a node is off. */
export const VOUCH_WARNING =
  'Start a confirmed node again only where it can reach the cluster. On its own, it cannot know that it was replaced, and can repeat effects.';

/** A module that `uses` this name runs a task. A generated entry exports it, not the user's file. */
export const TASK_EXPORT = 'runSkeinTask';
